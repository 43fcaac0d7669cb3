import { QuireError } from "../../../../base/errors.ts";
import { type CopiedBatch, copyLimits } from "../../../../base/records/copied-batch.ts";
import { DUE_ONLY_RACK } from "../../protocol/due-only-rack.ts";
import { ZERO_UUID } from "../../protocol/empty-values.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { committedBatches } from "./committed-batches.ts";
import { FetchClient, type PartitionData } from "./generated/fetch.ts";
import type { KafkaCluster, KafkaPartition } from "./kafka-cluster.ts";
import { succeeded } from "./kafka-error.ts";
import { PartitionOffsets } from "./partition-offsets.ts";
import { toCopiedBatches } from "./to-copied-batches.ts";

export interface ReadPartition extends KafkaPartition {
  /** With an id, a broker from Kafka 3.1 on does not return the records of a later topic with the same name. */
  readonly topicId: string | undefined;
  readonly isCompacted?: boolean;
  /** If present, a Quire broker holds back jobs that are not due, and the read fails with this error. */
  readonly notDue?: ((offset: number) => QuireError) | undefined;
}

/** A stretch of a partition, like the answer to ReadCopy (copy.proto). */
export interface KafkaRange {
  readonly batches: readonly CopiedBatch[];
  readonly nextOffset: number;
  readonly logStartOffset: number;
  /** The last stable offset. */
  readonly endOffset: number;
}

/**
 * Kafka answers a connection's requests in order, so a waiting Fetch would block all other partitions. Idle partitions
 * are therefore polled, with one ListOffsets for each broker.
 */
const POLL_MS = 200;
/**
 * Kafka 3.6 and 3.7 give up a read from tiered storage after the wait of its Fetch. With `minBytes` 0, no broker waits
 * for new records.
 */
const STORAGE_MS_MAX = 30_000;
const THROTTLE_MS_MAX = 30_000;
const FETCH_BY_ID_VERSION = 13;
/** A range ends with the batch that exceeds this size after its conversion. */
const RANGE_BYTES = 2 * copyLimits.readBytes;
/** The memory that a batch takes beside its records. */
const BATCH_BYTES = 300;

/** Reads the committed records of Kafka's partitions as batches of a copy. */
export class PartitionReader {
  readonly offsets: PartitionOffsets;
  readonly #cluster: KafkaCluster;
  /** All idle partitions wake at the same time, so that their questions share requests. */
  #nextPoll: Promise<void> | undefined;

  constructor(cluster: KafkaCluster) {
    this.#cluster = cluster;
    this.offsets = new PartitionOffsets(cluster);
  }

  /**
   * Returns a range without records, after waiting up to `waitMs` for the partition to end after `offset`.
   *
   * @throws QuireError OFFSET_OUT_OF_RANGE if the partition ends before `offset`
   */
  async look(at: KafkaPartition, offset: number, waitMs: number): Promise<KafkaRange> {
    const { clock } = this.#cluster;
    const endMs = clock.monotonicMs() + waitMs;
    let endOffset = await this.offsets.get("stable", at);
    if (endOffset < offset) await this.#checkEnd(at, offset);
    while (endOffset <= offset && clock.monotonicMs() < endMs) {
      await this.#poll();
      endOffset = await this.offsets.get("stable", at);
    }
    const logStartOffset = await this.offsets.get("earliest", at);
    return { batches: [], nextOffset: Math.max(offset, logStartOffset), logStartOffset, endOffset };
  }

  /**
   * Returns committed records from `offset` on, or from the log start offset if that is higher. Fetches up to
   * `bytesMax`, or one batch if that is larger.
   *
   * @throws QuireError OFFSET_OUT_OF_RANGE if the partition ends before `offset`; CORRUPT_BATCH, UNSUPPORTED
   */
  read(at: ReadPartition, offset: number, bytesMax: number = copyLimits.readBytes): Promise<KafkaRange> {
    return this.#cluster.retrying(async () => {
      const fetched = await this.#fetch(at, offset, bytesMax);
      if (at.notDue !== undefined && fetched?.errorCode === ErrorCode.POLICY_VIOLATION) throw at.notDue(offset);
      if (
        at.isCompacted === true &&
        fetched !== undefined &&
        isEmptyBeforeEnd(fetched, offset) &&
        (await this.#staysEmpty(at, offset))
      ) {
        const { lastStableOffset: endOffset, logStartOffset } = fetched;
        return {
          batches: [],
          nextOffset: endOffset,
          logStartOffset: Math.min(Math.max(0, logStartOffset), offset),
          endOffset,
        };
      }
      if (fetched?.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE)
        return await this.#rangeOf(succeeded(readingOf(at), fetched), offset);
      const logStartOffset = await this.offsets.get("earliest", at);
      // The next read begins there.
      if (logStartOffset > offset)
        return { batches: [], nextOffset: logStartOffset, logStartOffset, endOffset: logStartOffset };
      await this.#checkEnd(at, offset);
      throw new QuireError(
        "NOT_READY",
        `${readingOf(at)} failed, because the leader does not serve offset ${offset} yet`,
      );
    });
  }

  /** Returns undefined if the broker has throttled the request. */
  async #fetch(at: ReadPartition, fetchOffset: number, bytesMax: number): Promise<PartitionData | undefined> {
    const { topic, topicId, partition } = at;
    const bytes = Math.min(bytesMax, copyLimits.readBytes);
    const topics = [
      { topic, topicId: topicId ?? ZERO_UUID, partitions: [{ partition, fetchOffset, partitionMaxBytes: bytes }] },
    ];
    const rackId = at.notDue === undefined ? "" : DUE_ONLY_RACK;
    const request = {
      replicaId: -1,
      maxWaitMs: STORAGE_MS_MAX,
      minBytes: 0,
      maxBytes: bytes,
      isolationLevel: 1,
      topics,
      rackId,
    };
    const options = {
      isBulk: true,
      minVersion: 4,
      maxVersion: topicId === undefined ? FETCH_BY_ID_VERSION - 1 : FETCH_BY_ID_VERSION,
    };
    const response = succeeded(
      readingOf(at),
      await this.#cluster.brokers.send(this.#cluster.leaderOf(at), FetchClient, request, options),
    );
    if (response.throttleTimeMs > 0) await this.#cluster.pause(Math.min(response.throttleTimeMs, THROTTLE_MS_MAX));
    return response.responses[0]?.partitions[0];
  }

  /**
   * Compaction can remove all batches from an offset to the end (KAFKA-17076), and only an empty response shows that.
   * Records would be lost if such a response had another cause, so it must come a second time, and before the broker's
   * wait for its storage has ended.
   */
  async #staysEmpty(at: ReadPartition, offset: number): Promise<boolean> {
    const { clock } = this.#cluster;
    await this.#poll();
    const endMs = clock.monotonicMs() + STORAGE_MS_MAX;
    return isEmptyBeforeEnd(await this.#fetch(at, offset, 1), offset) && clock.monotonicMs() < endMs;
  }

  async #rangeOf(fetched: PartitionData, from: number): Promise<KafkaRange> {
    const batches: CopiedBatch[] = [];
    let nextOffset = from;
    let bytes = 0;
    try {
      for (const batch of committedBatches(fetched.records ?? Buffer.alloc(0), fetched.abortedTransactions ?? [])) {
        if (batch.nextOffset <= nextOffset) continue;
        for (const copied of batch.bytes === undefined ? [] : await toCopiedBatches(batch.bytes, nextOffset)) {
          batches.push(copied);
          bytes += copied.records.length + BATCH_BYTES;
        }
        nextOffset = batch.nextOffset;
        if (bytes > RANGE_BYTES) break;
      }
    } catch (thrown) {
      // The records before a bad batch are returned. The next read begins with that batch, and fails.
      if (!(thrown instanceof QuireError) || nextOffset === from) throw thrown;
    }
    // The caller would ask again at once.
    if (nextOffset === from) await this.#poll();
    // The log start offset may have moved past `from` after the broker has read the records.
    const logStartOffset = Math.min(Math.max(0, fetched.logStartOffset), from);
    return { batches, nextOffset, logStartOffset, endOffset: Math.max(nextOffset, fetched.lastStableOffset) };
  }

  async #checkEnd(at: KafkaPartition, offset: number): Promise<void> {
    const { topic, partition } = at;
    const latest = await this.offsets.get("latest", at);
    if (latest >= offset) return;
    throw new QuireError("OFFSET_OUT_OF_RANGE", `${topic}/${partition} ends at offset ${latest}, before ${offset}`, {
      details: { partition, offset, latest },
    });
  }

  #poll(): Promise<void> {
    this.#nextPoll ??= this.#cluster.pause(POLL_MS).then(() => {
      this.#nextPoll = undefined;
    });
    return this.#nextPoll;
  }
}

/** A broker that names another replica returns no records either. */
const isEmptyBeforeEnd = (fetched: PartitionData | undefined, offset: number): boolean =>
  fetched?.errorCode === ErrorCode.NONE &&
  (fetched.records?.length ?? 0) === 0 &&
  fetched.preferredReadReplica < 0 &&
  fetched.lastStableOffset > offset;

const readingOf = ({ topic, partition }: KafkaPartition): string => `reading ${topic}/${partition}`;
