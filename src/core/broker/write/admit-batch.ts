/** The checks that decide whether a leader appends a batch, answers a retry, or refuses the batch. */

import { InvariantError } from "../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { Compression, type RecordBatchHeader } from "../../../base/records/record-batch.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import { compactionOf } from "../../../base/topics/cleanup.ts";
import { filledBatchBytesOf, isLarge, sizeLimitsOf } from "../../../base/topics/size-limits.ts";
import type { TopicSettings } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { checkKeys } from "../compaction/check-keys.ts";
import type { OfferedBatch, PreparedRequest, ProduceRequest } from "../data-plane-port.ts";
import { largestTimestampMs } from "../formats/record-times.ts";
import { fenceRefusal } from "../growth/fence-refusal.ts";
import type { BatchMerger } from "../merge/batch-merger.ts";
import type { PacedRounds } from "../merge/paced-rounds.ts";
import { Part } from "../merge/part.ts";
import { type Admission, SequenceCheck } from "../producers/sequence-check.ts";
import type { IndexedBatch, JobIntake } from "../queues/leader/job-intake.ts";
import type { Reservation } from "../queues/queues-port.ts";
import { checkNoFlows, checkTransactional } from "../transactions/check-transactional.ts";
import type { AdmittedTransaction } from "../transactions/transactions-port.ts";
import { checkBatch, checkOnlyValuesLarge, omitsLargestTimestamp } from "./check-batch.ts";
import { checkRoom } from "./check-room.ts";
import type { ProduceOptions } from "./produce-options.ts";
import { changesOrder } from "./subscribers.ts";

type RuledRequest = PreparedRequest & { readonly refusalIfNew?: QuireError };

export interface Admitted {
  readonly replica: Replica;
  readonly batch: RecordBatchHeader;
  /** The check of the producer's sequences; undefined for a batch without a producer id. */
  readonly sequences: SequenceCheck | undefined;
  readonly admission: Admission | Refused;
  /** Undefined unless the batch has options for queue groups. */
  readonly intake: JobIntake | undefined;
  /** Undefined unless the batch is new and has options for queue groups. */
  readonly indexed: IndexedBatch | undefined;
  /** Undefined unless the batch is new, and its topic is an AMQP queue with a length limit. */
  readonly reservation: Reservation | undefined;
  readonly merger: BatchMerger;
  /** Set if the batch may share an entry with others. */
  readonly part: Part | undefined;
  /** Set if the batch waits for the next round. */
  readonly rounds: PacedRounds | undefined;
}

/** A permanent refusal: this leader would also refuse a retry of the batch. */
interface Refused {
  readonly kind: "refused";
  readonly why: QuireError;
}

/**
 * A refusal waits for the check of the sequence, because the batch may have been written before its topic was mapped.
 */
export function withSubscriberRules(options: ProduceOptions, request: PreparedRequest): RuledRequest {
  const { subscribers } = options.parts;
  if (subscribers?.reads(request.topic) !== true) return request;
  const nowMs = options.time.now().latestMs;
  if (!request.jobs?.some((job) => job.options !== null && changesOrder(job.options, nowMs))) return request;
  checkForTopic(options, request.batch, options.partitions.serving(request).topic.settings);
  const refusalIfNew = subscribers.batchRefusal(request, nowMs);
  return refusalIfNew === undefined ? request : { ...request, refusalIfNew };
}

export function admit(
  options: ProduceOptions,
  request: RuledRequest,
  transaction: AdmittedTransaction | undefined,
): Admitted {
  const { partitions } = options;
  if (request.isTransactional === true) checkTransactional(request);
  else checkNoFlows(request);
  // Sequences, job ids and fences can be checked only after all entries of earlier leaders are applied.
  const { routedBy } = request;
  const served =
    request.batch.producerId === 0 && request.jobs === undefined && routedBy === undefined
      ? partitions.leading(request)
      : partitions.serving(request);
  const { topic, replica } = served;
  if (request.topicId !== undefined && request.topicId !== topic.topicId) throw otherTopic(request, topic.topicId);
  if (request.ifTerm !== undefined && request.ifTerm !== replica.term) {
    throw new QuireError(
      "STALE_TERM",
      `${request.topic}/${request.partition} has had an election since the previous batch: ` +
        `its term is ${replica.term}, not ${request.ifTerm}`,
      {
        details: { topic: request.topic, partition: request.partition, term: replica.term },
      },
    );
  }
  const bytes = request.batch.body.length;
  const batch = checkForTopic(options, request.batch, topic.settings);
  if (omitsLargestTimestamp(request.batch))
    Object.assign(batch, {
      maxTimestampMs: largestTimestampMs(batch.baseTimestampMs, options.records.cursor(request.batch.body)),
    });
  const merger = options.mergers.of(replica);
  const intake = request.jobs && options.queues.intake(replica);
  let part = Part.of(request, batch);
  if (part !== undefined && request.jobs !== undefined && !intake?.mayWait(request.jobs)) part = undefined;
  // A batch with acks=none must not wait for a disk.
  const rounds =
    part === undefined || request.acks === "none" ? undefined : options.mergers.rounds[topic.settings.flush];
  const refusal = merger.makeWay(part, filledBatchBytesOf(options, topic.settings));
  if (refusal !== undefined) throw partitions.explain(request, refusal);
  if (request.isTransactional === true) options.transactions.participant(request, replica);
  const firstEpoch = transaction?.firstEpoch ?? batch.producerEpoch;
  if (transaction !== undefined) Object.assign(batch, { producerEpoch: transaction.epoch });
  const sequences = batch.producerId === 0 ? undefined : options.leaderships.of(replica, SequenceCheck);
  let admission: Admission | Refused =
    sequences === undefined
      ? ({ kind: "next" } as const)
      : admissionOf(options, request, { sequences, batch, firstEpoch });
  const moved = routedBy !== undefined && isUnwritten(admission) && fenceRefusal(options, served, request, routedBy);
  if (moved) admission = { kind: "refused", why: moved };
  if (admission.kind !== "next")
    return {
      replica,
      batch,
      sequences,
      admission,
      intake,
      indexed: undefined,
      reservation: undefined,
      merger,
      part,
      rounds,
    };
  if (compactionOf(topic.settings) !== undefined) checkCompacted(options, request);
  if (request.refusalIfNew !== undefined) throw request.refusalIfNew;
  checkPriority(options, request);
  const indexed = request.jobs && intake?.index(request.batch, request.jobs, undefined, request);
  checkRoom(options, request, bytes, replica);
  return {
    replica,
    batch,
    sequences,
    admission,
    intake,
    indexed,
    reservation: options.queues.reserve(request),
    merger,
    part,
    rounds,
  };
}

/** A batch after a gap follows one that the fence has refused. */
const isUnwritten = (admission: Admission | Refused): boolean =>
  admission.kind === "next" || (admission.kind === "refused" && admission.why.reason === "OUT_OF_ORDER_SEQUENCE");

/** Not a permanent refusal, because this broker may be the one that has missed the new topic. */
const otherTopic = ({ topic, partition }: ProduceRequest, knownId: string): QuireError =>
  new QuireError(
    "NOT_READY",
    `topic ${topic} was deleted and created again, and has the id ${knownId} on this broker; ` +
      "refresh the metadata, and try again",
    {
      details: { topic, partition },
      retryAfterMs: 20,
    },
  );

/** Until the view is ready, the topic's settings come from an old snapshot, and must not cause a permanent refusal. */
export function checkForTopic(
  options: ProduceOptions,
  offered: OfferedBatch,
  settings: TopicSettings,
): RecordBatchHeader {
  const { view, records } = options;
  const { body, kafka } = offered;
  let batch: RecordBatchHeader;
  try {
    batch = checkBatch(offered, sizeLimitsOf(options, settings));
  } catch (thrown) {
    const isSize =
      thrown instanceof QuireError && (thrown.reason === "RECORD_TOO_LARGE" || thrown.reason === "BATCH_TOO_LARGE");
    throw isSize && !view.ready && body.length <= limits.largeBatchBytes ? metadataNotRead(view.self) : thrown;
  }
  if (isLarge(body.length) && batch.compression === Compression.none && kafka === undefined)
    checkOnlyValuesLarge(records.cursor(body));
  return batch;
}

/**
 * Like `checkKeys`, but refuses with NOT_READY until the view is ready, because the topic may no longer be compacted.
 */
function checkCompacted({ view, records }: ProduceOptions, request: ProduceRequest): void {
  try {
    checkKeys(request, records);
  } catch (thrown) {
    throw thrown instanceof QuireError && thrown.reason === "INVALID_FIELD" && !view.ready
      ? metadataNotRead(view.self)
      : thrown;
  }
}

/**
 * Under overload, refuses the lowest priorities first: priority 0 when half of the memory for batches is used, and each
 * higher one a twentieth later. Only in topics with queue groups, so that other producers are slowed down as before,
 * without errors.
 */
function checkPriority({ inflight, queues }: ProduceOptions, { topic, jobs = [] }: ProduceRequest): void {
  if (inflight.bytes * 2 < inflight.max || !queues.hasGroups(topic)) return;
  const priority = jobs.reduce((highest, { options }) => Math.max(highest, options?.priority ?? 0), 0);
  const limit = Math.floor(inflight.max * (0.5 + priority / 20));
  if (inflight.bytes < limit) return;
  throw new QuireError(
    "THROTTLED",
    `${inflight.bytes} bytes wait to be written on this broker; ` +
      `the limit for priority ${priority} is ${limit} (a part of produce.inflightBytesMax); try again in a moment`,
    { details: { bytes: inflight.bytes, limit, priority }, retryAfterMs: 100 - 10 * priority },
  );
}

/** @throws QuireError NOT_READY */
function admissionOf(
  { refusedBatches }: ProduceOptions,
  request: ProduceRequest,
  { sequences, batch, firstEpoch }: { sequences: SequenceCheck; batch: RecordBatchHeader; firstEpoch: number },
): Admission | Refused {
  try {
    return request.batch.kafka === undefined
      ? sequences.admit(batch)
      : sequences.admitKafka(batch, firstEpoch, () => refusedBatches.before(request));
  } catch (thrown) {
    if (thrown instanceof QuireError && thrown.retry === "never") return { kind: "refused", why: thrown };
    throw thrown;
  }
}

export function refuseBatch(
  options: ProduceOptions,
  request: ProduceRequest,
  thrown: unknown,
  done: (error: QuireError) => void,
): void {
  if (thrown instanceof InvariantError) throw thrown;
  done(noteRefusal(options, request, thrown));
}

export function noteRefusal({ refusedBatches }: ProduceOptions, request: ProduceRequest, thrown: unknown): QuireError {
  const error = toQuireError(thrown);
  refusedBatches.add(request, error);
  return error;
}
