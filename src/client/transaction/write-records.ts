import { QuireError, type Reason } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import type { Duplicate } from "../../base/queues/job-options.ts";
import { routedByOf } from "../../base/topics/growth.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { TopicRoute } from "../connection/metadata-cache.ts";
import type { Completion } from "../produce/outgoing-batch.ts";
import type { PartitionProducer } from "../produce/partition-producer.ts";
import type { Producer, TransactionOfPartition } from "../produce/producer.ts";
import { batchBytesMaxOf } from "../produce/topic-writer.ts";
import type { CommitRequest } from "./commit-request.ts";
import type { RegisteredProducer } from "./registered-producers.ts";
import type { StagedRecord } from "./staged-record.ts";

const STOP_STEP_MS = 2;
const STOP_MS_MAX = 200;

export interface WriteParts {
  readonly producer: Producer;
  readonly metadata: Metadata;
  readonly clock: Clock;
  /** The size of a full batch. All records are there at once, so none waits for a large batch to fill. */
  readonly batchBytes: number;
}

/** The requests of one attempt, whose records have their partitions. */
export interface PlacedRequests {
  readonly requests: readonly CommitRequest[];
  /** See `RecordPlacer`. */
  readonly keyedRoutes: ReadonlyMap<string, TopicRoute>;
}

/** After these failures, the attempt is repeated at once. */
const STOPS_SENDERS: ReadonlySet<Reason> = new Set(["TRANSACTION_ABORTED", "JOB_ALREADY_EXISTS", "PARTITIONS_ADDED"]);

/** The first failure of a write. */
export interface WriteFailure {
  readonly topic: string;
  readonly partition: number;
  readonly error: QuireError;
}

/**
 * Writes placed records in the present transaction of a producer, sets their offsets, and adds their partitions to
 * `participants`. Resolves when all are acknowledged, or at the first failure, after which nothing more is sent.
 */
export function writeRecords(
  parts: WriteParts,
  { producerId, epoch, timeoutMs }: RegisteredProducer,
  { requests, keyedRoutes }: PlacedRequests,
  participants: Set<number>,
): Promise<WriteFailure | undefined> {
  const epochs = { producerId, firstEpoch: epoch, lastEpoch: epoch };
  const lists = byPartition(requests);
  const senders: PartitionProducer[] = [];
  const attempt = { hasFailed: false };
  let unwritten = lists.length;
  return new Promise((resolve) => {
    const fail = ({ topic, partition }: StagedRecord, error: QuireError): void => {
      if (attempt.hasFailed) return;
      attempt.hasFailed = true;
      if (STOPS_SENDERS.has(error.reason))
        return stopSenders(parts.clock, senders, error, () => resolve({ topic, partition, error }));
      resolve({ topic, partition, error });
      // Not at once, because a partition reports failures in the middle of changing its queue.
      for (const sender of senders.splice(0)) parts.clock.soon(() => sender.rejectWaiting(error));
    };
    if (unwritten === 0) resolve(undefined);
    for (const records of lists) {
      const [first] = records as [StagedRecord];
      const completion = new PartitionCompletion(records, attempt, (error) =>
        error === undefined ? --unwritten === 0 && resolve(undefined) : fail(first, forTransaction(first, error)),
      );
      const transaction: TransactionOfPartition = {
        epochs,
        timeoutMs,
        onAccepted: (id) => participants.add(id),
        onGap: () => fail(first, gap(first)),
      };
      const sender = parts.producer.partitionIn(transaction, first.topic, first.partition);
      const route = keyedRoutes.get(first.topic);
      sender.routedBy =
        route && routedByOf({ partitions: route.partitions.length, growths: route.growths }, first.partition);
      senders.push(sender);
      append(parts, sender, records, completion);
    }
  });
}

/**
 * Briefly waits for the batches in flight, and keeps them from being repeated. The abort then names all participants.
 * An unnamed one would keep its job ids locked until it asks the coordinator.
 */
function stopSenders(
  clock: Clock,
  senders: readonly PartitionProducer[],
  error: QuireError,
  done: () => void,
  leftMs = STOP_MS_MAX,
): void {
  clock.after(STOP_STEP_MS, () => {
    for (const sender of senders) sender.rejectWaiting(error);
    if (leftMs <= 0 || senders.every(({ isEmpty }) => isEmpty)) done();
    else stopSenders(clock, senders, error, done, leftMs - STOP_STEP_MS);
  });
}

function byPartition(requests: readonly CommitRequest[]): StagedRecord[][] {
  const byTopic = Map.groupBy(
    requests.flatMap(({ records }) => records),
    ({ topic }) => topic,
  );
  return [...byTopic.values()].flatMap((records) => [...Map.groupBy(records, ({ partition }) => partition).values()]);
}

function append(
  { metadata, clock, batchBytes }: WriteParts,
  sender: PartitionProducer,
  records: readonly StagedRecord[],
  completion: Completion,
): void {
  const route = metadata.cache.topic(sender.topic);
  const batchBytesMax = route === undefined ? limits.batchBytes : batchBytesMaxOf(metadata.cache, route);
  const sentMs = clock.monotonicMs();
  for (const record of records)
    sender.append(record, completion, { sentMs, bytesAtMost: record.bytes, batchBytesMax, batchBytes, lingerMs: 0 });
  sender.closeBatch();
}

/** Receives the outcomes of the batches of one partition, which are acknowledged in order. */
class PartitionCompletion implements Completion {
  readonly #records: readonly StagedRecord[];
  readonly #attempt: { readonly hasFailed: boolean };
  readonly #done: (error: QuireError | undefined) => void;
  #acknowledged = 0;

  constructor(
    records: readonly StagedRecord[],
    attempt: { readonly hasFailed: boolean },
    done: (error: QuireError | undefined) => void,
  ) {
    this.#records = records;
    this.#attempt = attempt;
    this.#done = done;
  }

  acknowledged(
    _partition: number,
    baseOffset: number,
    count: number,
    duplicate?: Duplicate,
    appendTimeMs?: number,
  ): void {
    // The records may already have their offsets from the next attempt.
    if (this.#attempt.hasFailed) return;
    (this.#records[this.#acknowledged] as StagedRecord).duplicate = duplicate;
    for (let at = 0; at < count; at++) {
      const record = this.#records[this.#acknowledged++] as StagedRecord;
      record.offset = baseOffset + at;
      if (appendTimeMs !== undefined) record.timestampMs = appendTimeMs;
    }
    if (this.#acknowledged === this.#records.length) this.#done(undefined);
  }

  rejected(error: QuireError): void {
    this.#done(error);
  }
}

/**
 * Rewords the error of a producer. The records of a failed attempt never count, and its time limit is not
 * `deliveryTimeoutMs`.
 */
function forTransaction({ topic, partition }: StagedRecord, error: QuireError): QuireError {
  const { reason, details, cause } = error;
  const message =
    reason === "WRITE_OUTCOME_UNKNOWN"
      ? `${topic}/${partition} did not acknowledge the records in time`
      : error.message.replace(/within \d+ ms \(deliveryTimeoutMs\)/, "in time");
  return message === error.message ? error : new QuireError(reason, message, { details, cause });
}

const gap = ({ topic, partition }: StagedRecord): QuireError =>
  new QuireError("TRANSACTION_ABORTED", `${topic}/${partition} did not get the batches of the transaction in order`);
