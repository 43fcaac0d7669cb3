import { KafkaAttribute, KafkaBatchAt, kafkaAttributesOf } from "../../../../src/base/records/kafka-batch.ts";
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { FetchClient, type PartitionData } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ListOffsetsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/list-offsets.ts";
import { recordsOfKafkaBatch } from "../../../support/kafka-records.ts";
import { historyOf, type Seen } from "./kafka-history.ts";
import { BACKOFF_MS, type SimKafka } from "./sim-kafka.ts";

export interface FetchOptions {
  /**
   * When the next fetch of a partition is sent. KafkaJS waits until the records are handled (consumer/fetcher.js). Java
   * sends it just before `poll` returns them (`ClassicKafkaConsumer.poll`). librdkafka fetches in the background.
   */
  readonly readAhead: "none" | "one fetch" | "all";
  readonly isCommitted: boolean;
  readonly rack?: string | undefined;
}

/** A seek replaces the object, which voids its fetched records. */
export interface Position {
  readonly partition: number;
  fetched: number;
  /** The offset after the records that the program has got. */
  consumed: number;
  isFetching: boolean;
  buffered: number;
  follower: number | undefined;
}

export interface Polled {
  readonly position: Position;
  readonly records: readonly Seen[];
  readonly to: number;
}

export const LATEST = -1;
export const EARLIEST = -2;
const WAIT_MS = 500;

/** Fetches partitions from their brokers side by side, and hands out the responses in the order of their arrival. */
export class Fetcher {
  readonly positions = new Map<number, Position>();
  readonly #kafka: SimKafka;
  readonly #options: FetchOptions;
  readonly #queue: Polled[] = [];
  readonly #busy = new Set<number>();
  /** Small responses divide the backlog before a fence. */
  readonly #partitionMaxBytes: number;
  #wake: (() => void) | undefined;

  constructor(kafka: SimKafka, options: FetchOptions) {
    this.#kafka = kafka;
    this.#options = options;
    this.#partitionMaxBytes = kafka.life.random.oneIn(2) ? 1_000 : 1_048_576;
  }

  seek(partition: number, offset: number): void {
    const idle = { isFetching: false, buffered: 0, follower: undefined };
    this.positions.set(partition, { partition, fetched: offset, consumed: offset, ...idle });
  }

  /** Returns undefined after an error, and the end if no record is as late as the time. */
  async lookUp(partition: number, timestamp: number): Promise<number | undefined> {
    const kafka = this.#kafka;
    const { life, topic } = kafka;
    const { isCommitted } = this.#options;
    const history = historyOf(life.stage);
    const knownEnd = history.endOf(partition);
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }];
    const request = { replicaId: -1, isolationLevel: Number(isCommitted), topics };
    const response = await kafka.toBroker(kafka.leaderOf(partition).leaderId, ListOffsetsClient, request);
    const { errorCode = ErrorCode.NETWORK_EXCEPTION, offset = -1 } = response?.topics[0]?.partitions[0] ?? {};
    if (errorCode !== ErrorCode.NONE) return void kafka.expectRetriable("ListOffsets", errorCode);
    if (timestamp === LATEST && !isCommitted && offset < knownEnd)
      history.complain("the latest offset is not outdated", life.name, `${partition}:${offset} after ${knownEnd}`);
    if (timestamp < 0) return offset;
    if (offset < 0) return await this.lookUp(partition, LATEST);
    history.lookups.push({ reader: life.name, partition, offset, timestampMs: timestamp });
    life.stage.count("Kafka searches by time");
    return offset;
  }

  /** Returns the next response for a partition, or undefined after a short wait. */
  async poll(): Promise<Polled | undefined> {
    void this.#kafka.refresh();
    this.#sendFetches();
    if (this.#queue.length === 0)
      await new Promise<void>((wake) => {
        this.#wake = wake;
        void this.#kafka.life.pause(2 * BACKOFF_MS).then(wake);
      });
    const polled = this.#queue.shift();
    if (polled === undefined || !this.#isCurrent(polled.position)) return undefined;
    polled.position.buffered -= 1;
    polled.position.consumed = polled.to;
    if (this.#options.readAhead !== "none") this.#sendFetches();
    return polled;
  }

  #isCurrent(position: Position): boolean {
    return this.positions.get(position.partition) === position;
  }

  #sendFetches(): void {
    const kafka = this.#kafka;
    const due = [...this.positions.values()].filter(
      ({ isFetching, buffered }) => !isFetching && (buffered === 0 || this.#options.readAhead === "all"),
    );
    for (const [nodeId, some] of Map.groupBy(due, (each) => each.follower ?? kafka.leaderOf(each.partition).leaderId))
      if (kafka.isOpen && nodeId >= 0 && !this.#busy.has(nodeId))
        void this.#fetch(nodeId, some).catch(kafka.life.stage.onViolation);
  }

  async #fetch(nodeId: number, positions: readonly Position[]): Promise<void> {
    const kafka = this.#kafka;
    const { isCommitted, rack = "", readAhead } = this.#options;
    this.#busy.add(nodeId);
    for (const position of positions) position.isFetching = true;
    const partitions = positions.map(({ partition, fetched }) => ({
      partition,
      fetchOffset: fetched,
      currentLeaderEpoch: kafka.leaderOf(partition).leaderEpoch,
      partitionMaxBytes: this.#partitionMaxBytes,
    }));
    const limits = { maxWaitMs: WAIT_MS, minBytes: 1, maxBytes: 1_048_576 };
    const request = { replicaId: -1, ...limits, isolationLevel: Number(isCommitted), rackId: rack };
    const response = await kafka.toBroker(nodeId, FetchClient, {
      ...request,
      topics: [{ topic: kafka.topic, partitions }],
    });
    let hasFailed = false;
    for (const position of positions) {
      const data = response?.responses[0]?.partitions.find(
        ({ partitionIndex }) => partitionIndex === position.partition,
      );
      position.isFetching = false;
      if (data?.errorCode === ErrorCode.NONE) this.#receive(position, data);
      else {
        kafka.expectRetriable("Fetch", data?.errorCode ?? ErrorCode.NETWORK_EXCEPTION);
        position.follower = undefined;
        hasFailed = true;
      }
    }
    if (hasFailed) await kafka.life.pause(BACKOFF_MS);
    this.#busy.delete(nodeId);
    if (readAhead === "all") this.#sendFetches();
    this.#wake?.();
  }

  #receive(position: Position, data: PartitionData): void {
    const { life, topic } = this.#kafka;
    const { partition, fetched: from } = position;
    if (data.preferredReadReplica >= 0) position.follower = data.preferredReadReplica;
    const { records, to } = decode(data.records, partition, from);
    if (to <= from) return;
    const { isCommitted } = this.#options;
    if (topic === life.stage.topic)
      historyOf(life.stage).polled({ reader: life.name, partition, from, to, isCommitted, records });
    if (position.follower !== undefined) life.stage.count("Kafka fetches from followers");
    if (records.length === 0) life.stage.count("Kafka fetches of a gap");
    position.fetched = to;
    position.buffered += 1;
    this.#queue.push({ position, records, to });
  }
}

/** Returns the records of some batches, and the offset after them. The first batch may begin before `from`. */
export function decode(batches: Buffer | null, partition: number, from = 0): Pick<Polled, "records" | "to"> {
  const records: Seen[] = [];
  let to = from;
  for (let rest = batches ?? Buffer.alloc(0); rest.length > 0;) {
    const batch = rest.subarray(0, KafkaBatchAt.leaderEpoch + rest.readInt32BE(KafkaBatchAt.length));
    const baseOffset = Number(batch.readBigInt64BE(KafkaBatchAt.baseOffset));
    const isControl = (kafkaAttributesOf(batch) & KafkaAttribute.control) !== 0;
    for (const [at, { value, timestampMs }] of isControl ? [] : recordsOfKafkaBatch(batch).entries())
      if (baseOffset + at >= from || to > from)
        records.push({ partition, offset: baseOffset + at, value: String(value), timestampMs });
    to = baseOffset + batch.readInt32BE(KafkaBatchAt.lastOffsetDelta) + 1;
    rest = rest.subarray(batch.length);
  }
  return { records, to };
}
