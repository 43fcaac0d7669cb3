import { KafkaAttribute } from "../../../../src/base/records/kafka-batch.ts";
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { ProduceClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import type { Sent } from "../../../simulation/checkers/ledger/sent.ts";
import { kafkaBatch, kafkaRecord, type Packing } from "../../../support/kafka-records.ts";
import { historyOf, type Seen } from "./kafka-history.ts";
import { BACKOFF_MS, isRetriable, type SimKafka } from "./sim-kafka.ts";

export interface ProducerId {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface SenderOptions {
  /** Absent without idempotence. */
  readonly id?: ProducerId | undefined;
  readonly transactionalId?: string;
  readonly packing?: Packing;
  readonly produce?: typeof ProduceClient;
  /** Called for each request, with a function that sends it again. */
  readonly sent?: (again: () => Promise<unknown>) => void;
}

export type Outgoing = Pick<Sent, "key" | "value">;

interface Batch {
  readonly records: readonly Outgoing[];
  readonly timestampMs: number;
  readonly expiresMs: number;
  /** Has the sequence number, which the first attempt assigns. */
  bytes?: Buffer;
  done(written: Seen[] | undefined): void;
}

interface Lane {
  readonly partition: number;
  readonly queue: Batch[];
  epoch: number;
  sequence: number;
  last?: Seen;
}

const IN_FLIGHT_MAX = 5;
const DELIVERY_MS = 4_000;

/**
 * Sends batches with `acks=all`, like `Sender` and `TransactionManager` of the Java client. A batch never changes its
 * partition. An idempotent producer that gives a batch up raises its epoch by itself, and begins at sequence 0 again.
 */
export class Sender {
  readonly #kafka: SimKafka;
  readonly #options: SenderOptions;
  readonly #lanes = new Map<number, Lane>();
  #epoch: number;

  constructor(kafka: SimKafka, options: SenderOptions) {
    this.#kafka = kafka;
    this.#options = options;
    this.#epoch = options.id?.producerEpoch ?? -1;
  }

  /** Resolves with undefined if the outcome is unknown. */
  send(partition: number, records: readonly Outgoing[]): Promise<Seen[] | undefined> {
    const { life, nowMs } = this.#kafka;
    const lane = this.#lanes.getOrInsertComputed(partition, () => ({
      partition,
      queue: [],
      epoch: this.#epoch,
      sequence: 0,
    }));
    const timestampMs = Math.floor(life.process.clock.wallMs());
    return new Promise((done) => {
      const length = lane.queue.push({ records, timestampMs, expiresMs: nowMs + DELIVERY_MS, done });
      if (length === 1) void this.#drain(lane).catch(life.stage.onViolation);
    });
  }

  async #drain(lane: Lane): Promise<void> {
    const kafka = this.#kafka;
    const { id, transactionalId } = this.#options;
    while (lane.queue.length > 0) {
      await kafka.refresh();
      const { leaderId } = kafka.leaderOf(lane.partition);
      // Without idempotence, only one batch in flight keeps the order.
      const round = lane.queue.slice(0, id === undefined ? 1 : IN_FLIGHT_MAX);
      if (round.length > 1) kafka.life.stage.count("Kafka batches in flight together");
      let errorCode: number = ErrorCode.NONE;
      for (const answer of await Promise.all(round.map((batch) => this.#transmit(lane, batch, leaderId)))) {
        errorCode ||= answer?.errorCode ?? ErrorCode.NETWORK_EXCEPTION;
        if (errorCode === ErrorCode.NONE) this.#acknowledge(lane, answer?.baseOffset ?? -1);
      }
      if (errorCode === ErrorCode.NONE) continue;
      if (transactionalId === undefined || isRetriable(errorCode)) kafka.expectRetriable("Produce", errorCode);
      kafka.life.stage.count("repeated Kafka batches");
      await kafka.life.pause(BACKOFF_MS);
      if (isRetriable(errorCode) && kafka.nowMs < (lane.queue[0]?.expiresMs ?? 0)) continue;
      for (const { done } of lane.queue.splice(0)) done(undefined);
      if (id === undefined || transactionalId !== undefined) continue;
      lane.epoch = ++this.#epoch;
      lane.sequence = 0;
      kafka.life.stage.count("epochs that a Kafka producer has raised");
    }
  }

  async #transmit(lane: Lane, batch: Batch, leaderId: number) {
    const { id, transactionalId = null, packing = "none", produce = ProduceClient, sent } = this.#options;
    if (batch.bytes === undefined) {
      const records = batch.records.map(({ key, value }) => kafkaRecord(key, value, batch.timestampMs));
      batch.bytes = kafkaBatch(records, {
        packing,
        attributes: transactionalId === null ? 0 : KafkaAttribute.transactional,
        ...(id && { producer: [id.producerId, lane.epoch, lane.sequence] }),
      });
      lane.sequence += records.length;
    }
    const topicData = [{ name: this.#kafka.topic, partitionData: [{ index: lane.partition, records: batch.bytes }] }];
    const request = { transactionalId, acks: -1, timeoutMs: 2_000, topicData };
    const send = () => this.#kafka.toBroker(leaderId, produce, request);
    sent?.(send);
    return (await send())?.responses[0]?.partitionResponses[0];
  }

  #acknowledge(lane: Lane, baseOffset: number): void {
    const { life, topic } = this.#kafka;
    const { records, timestampMs, done } = lane.queue.shift() as Batch;
    const { partition } = lane;
    const written = records.map(({ value }, at) => ({ partition, offset: baseOffset + at, value, timestampMs }));
    for (const record of topic === life.stage.topic ? written : []) {
      historyOf(life.stage).wrote(life.name, record, lane.last);
      lane.last = record;
    }
    done(written);
  }
}
