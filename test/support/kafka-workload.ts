import assert from "node:assert/strict";
import { QuireError } from "../../src/base/errors.ts";
import { FetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { InitProducerIdClient } from "../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ProduceClient } from "../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { commitGroupOffsets, fetchGroupOffsets } from "../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import type { KafkaAccess } from "../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import { KafkaCluster, type KafkaPartition } from "../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { succeeded } from "../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import { kafkaBatch, kafkaRecord, recordsOfKafkaBatch } from "./kafka-records.ts";

const TIMEOUT_MS = 2_000;
const BATCHES_IN_FLIGHT = 3;
const BATCH_RECORDS = 2;
/** The last version that names topics. */
const BY_NAME = { maxVersion: 12 };

/**
 * An idempotent producer and a consumer of one partition, which repeat each request until it succeeds. The value of
 * each record is its sequence number.
 */
export class KafkaWorkload {
  /** The number of acknowledged records. */
  sent = 0;
  /** The number of records that the consumer has read. */
  read = 0;
  /** The rounds of batches that were sent again. */
  repeats = 0;
  readonly #cluster: KafkaCluster;
  readonly #at: KafkaPartition;
  /**
   * The acknowledged offsets. Each has a group of its own, because a commit that the client has given up may overwrite
   * a later one, as in Kafka.
   */
  readonly #commits: number[] = [];
  #producer: { readonly producerId: number; readonly producerEpoch: number } | undefined;

  constructor(access: Pick<KafkaAccess, "brokers" | "clock" | "connectSocket">, at: KafkaPartition) {
    this.#cluster = new KafkaCluster({
      ...access,
      tls: undefined,
      login: undefined,
      clientId: "workload",
      timeoutMs: TIMEOUT_MS,
    });
    this.#at = at;
  }

  /** Sends several batches at once, and checks their offsets. */
  async produce(): Promise<void> {
    const cluster = this.#cluster;
    const ask = async (address: string) =>
      succeeded(
        "asking for an id",
        await cluster.brokers.send(address, InitProducerIdClient, {
          transactionalId: null,
          producerId: -1,
          producerEpoch: -1,
        }),
      );
    this.#producer ??= await this.#persist(() => cluster.askAny(ask));
    const sequences = Array.from({ length: BATCHES_IN_FLIGHT }, (_, at) => this.sent + at * BATCH_RECORDS);
    const offsets = await this.#persist(async () => {
      const outcomes = await Promise.allSettled(sequences.map((sequence) => this.#send(sequence)));
      // The batches behind a failed one are out of order, so only the first error counts.
      return outcomes.map((outcome) => {
        if (outcome.status === "fulfilled") return outcome.value;
        this.repeats += 1;
        throw outcome.reason;
      });
    });
    assert.deepEqual(offsets, sequences, "the offsets of acknowledged batches");
    this.sent += BATCHES_IN_FLIGHT * BATCH_RECORDS;
  }

  /** Fetches the next records, checks them, and commits their end. */
  async consume(): Promise<void> {
    const from = this.read;
    for (const batch of await this.#persist(() => this.#fetch(from))) {
      for (const [at, { value }] of recordsOfKafkaBatch(batch).entries()) {
        const offset = Number(batch.readBigInt64BE(0)) + at;
        assert.equal(Number(value), offset, "the sequence number of a record is its offset");
        if (offset >= this.read) assert.equal(offset, this.read++, "the offsets have no gap");
      }
    }
    if (this.read === from) return;
    await this.#persist(() =>
      commitGroupOffsets(this.#cluster, this.#groupOf(this.read), [{ ...this.#at, offset: this.read }]),
    );
    this.#commits.push(this.read);
  }

  /** Reads the partition again from its start, and checks every acknowledged commit. */
  async verify(): Promise<void> {
    for (const offset of this.#commits) {
      const found = await this.#persist(() => fetchGroupOffsets(this.#cluster, this.#groupOf(offset)));
      assert.deepEqual(found, [{ ...this.#at, offset, metadata: "" }]);
    }
    for (this.read = 0; this.read < this.sent;) await this.consume();
    await this.consume();
    assert.equal(this.read, this.sent, "the partition has only the acknowledged records");
    this.#cluster.close();
  }

  async #send(sequence: number): Promise<number> {
    const { producerId, producerEpoch } = this.#producer ?? assert.fail();
    const values = Array.from({ length: BATCH_RECORDS }, (_, at) => kafkaRecord(null, String(sequence + at)));
    const partitionData = [
      { index: this.#at.partition, records: kafkaBatch(values, { producer: [producerId, producerEpoch, sequence] }) },
    ];
    const request = { acks: -1, timeoutMs: TIMEOUT_MS / 2, topicData: [{ name: this.#at.topic, partitionData }] };
    const { responses } = await this.#cluster.brokers.send(
      this.#cluster.leaderOf(this.#at),
      ProduceClient,
      request,
      BY_NAME,
    );
    return succeeded("producing", responses[0]?.partitionResponses[0]).baseOffset;
  }

  async #fetch(fetchOffset: number): Promise<Buffer[]> {
    const { topic, partition } = this.#at;
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 65_536 }] }];
    const request = { replicaId: -1, maxWaitMs: 100, minBytes: 1, maxBytes: 65_536, topics };
    const response = succeeded(
      "fetching",
      await this.#cluster.brokers.send(this.#cluster.leaderOf(this.#at), FetchClient, request, BY_NAME),
    );
    let rest = succeeded("fetching", response.responses[0]?.partitions[0]).records ?? Buffer.alloc(0);
    const batches: Buffer[] = [];
    for (; rest.length > 0; rest = rest.subarray(12 + rest.readInt32BE(8)))
      batches.push(rest.subarray(0, 12 + rest.readInt32BE(8)));
    return batches;
  }

  async #persist<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await this.#cluster.retrying(attempt);
      } catch (thrown) {
        if (!(thrown instanceof QuireError) || thrown.retry === "never") throw thrown;
      }
    }
  }

  #groupOf(offset: number): string {
    return `${this.#at.partition}-at-${offset}`;
  }
}
