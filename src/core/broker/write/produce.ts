import { InvariantError } from "../../../base/assert.js";
import { QuireError, toQuireError } from "../../../base/errors.js";
import { type Offset, offset, type Term } from "../../../base/ids.js";
import { limits } from "../../../base/limits.js";
import type { Clock, ClusterTime } from "../../../base/ports.js";
import type { Duplicate } from "../../../base/queues/job-options.js";
import { BodyFormat } from "../../../base/records/frame.js";
import { Compression, type RecordBatchHeader } from "../../../base/records/record-batch.js";
import { metadataNotRead } from "../../../base/refusals.js";
import { compactionOf } from "../../../base/topics/cleanup.js";
import { filledBatchBytesOf, isLarge, sizeLimitsOf } from "../../../base/topics/size-limits.js";
import type { ClusterView, TopicSettings } from "../../cluster/view.js";
import { type Committed, EntryKind, type Replica } from "../../replica/replica-ports.js";
import { checkKeys } from "../compaction/check-keys.js";
import type { OfferedBatch, PreparedRequest, ProduceRequest, ProduceResult } from "../data-plane-port.js";
import type { RecordCodec } from "../formats/record-codec.js";
import { largestTimestampMs } from "../formats/record-times.js";
import type { AdmittedBatch, BatchMerger, BatchMergers } from "../merge/batch-merger.js";
import { Part } from "../merge/part.js";
import type { Rounds } from "../merge/rounds.js";
import { type ConfirmOptions, confirm } from "../partition/confirm-read.js";
import type { Expiring, Slot } from "../partition/deadlines.js";
import type { LeaderParts } from "../partition/leader-parts.js";
import type { ModuleLeaderships } from "../partition/module-leaderships.js";
import type { TrafficCounters } from "../partition/partition-traffic.js";
import type { RefusedBatches } from "../producers/refused-batches.js";
import { type Admission, type PendingBatch, SequenceCheck } from "../producers/sequence-check.js";
import type { IndexedBatch, JobIntake } from "../queues/leader/job-intake.js";
import type { LocalQueues } from "../queues/local-queues.js";
import type { Reservation } from "../queues/queues-port.js";
import { checkNoFlows, checkTransactional } from "../transactions/check-transactional.js";
import type { LocalTransactions } from "../transactions/local-transactions.js";
import type { AdmittedTransaction } from "../transactions/transactions-port.js";
import { checkBatch, checkOnlyValuesLarge, omitsLargestTimestamp } from "./check-batch.js";
import { checkRoom, type RoomOptions } from "./check-room.js";
import type { InflightBytes } from "./inflight-bytes.js";
import { changesOrder } from "./subscribers.js";

export interface ProduceOptions extends ConfirmOptions, RoomOptions {
  readonly view: Pick<ClusterView, "featureLevel" | "ready" | "self" | "topic">;
  readonly mergers: BatchMergers;
  readonly inflight: InflightBytes;
  readonly clock: Clock;
  readonly traffic: TrafficCounters;
  readonly leaderships: ModuleLeaderships;
  readonly queues: Pick<LocalQueues, "hasGroups" | "intake" | "reserve" | "batchProposed">;
  readonly transactions: Pick<LocalTransactions, "participant">;
  readonly refusedBatches: RefusedBatches;
  readonly records: RecordCodec;
  readonly time: ClusterTime;
  readonly parts: Pick<LeaderParts, "subscribers">;
  /** Called for each committed batch, with the time from its admission to its commit. */
  readonly onCommitted: (bytes: number, tookMs: number) => void;
  readonly recordBytesMax: number;
  readonly batchBytesMax: number;
}

export type Done = (outcome: ProduceResult | Error) => void;

type RuledRequest = PreparedRequest & { readonly refusalIfNew?: QuireError };

interface Admitted {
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
  readonly rounds: Rounds | undefined;
}

/** A permanent refusal: this leader would also refuse a retry of the batch. */
interface Refused {
  readonly kind: "refused";
  readonly why: QuireError;
}

/**
 * Checks the leadership, the batch, its sequence, disk space and memory, and then proposes the batch. If an idempotent
 * producer repeats a recent batch, the batch is not appended again, and the answer is the outcome of the original.
 *
 * @param transaction the transaction of a Kafka batch. The frame gets its epoch in place of the producer's.
 */
export function produce(
  options: ProduceOptions,
  given: PreparedRequest,
  answer: Done,
  transaction?: AdmittedTransaction,
): Term | undefined {
  let request = given;
  let admitted: Admitted;
  try {
    if (given.jobs !== undefined) request = withSubscriberRules(options, given);
    admitted = admit(options, request, transaction);
  } catch (thrown) {
    if (thrown instanceof InvariantError) throw thrown;
    answer(noteRefusal(options, request, thrown));
    return undefined;
  }
  const { replica, admission, intake } = admitted;
  const done = request.isTransactional === true ? withParticipant(answer, replica) : answer;
  if (admission.kind === "written") {
    const { term, configuration } = replica;
    // The original is committed, so at least W replicas have it on disk.
    const { baseOffset } = admission.original;
    const duplicates = request.jobs && intake?.duplicatesOf(request.jobs, baseOffset);
    done(
      request.acks === "none"
        ? unconfirmed(term)
        : withDuplicates({ baseOffset, term, replicasOnDisk: configuration.w }, duplicates),
    );
    return term;
  }
  if (transaction === undefined && request.hasWaited !== true) takeMemory(options, request);
  else options.inflight.takeAgain(request.batch.body.length);
  if (admission.kind === "refused") {
    refuse(options, request, { replica, why: admission.why }, done);
    return undefined;
  }
  if (admission.kind === "next") request.onStampUsed?.(admitted.batch.maxTimestampMs);
  const pending = new PendingProduce(options, request, admitted, done);
  if (admission.kind === "next") pending.propose();
  else pending.follow(admission.original);
  return pending.placedIn;
}

/**
 * Refuses a batch after R replicas have confirmed that this broker still leads. A leader that was paused and replaced
 * does not know the producer's latest batches, and would refuse the next one because of a gap. The producer would then
 * begin a new epoch, in which the partition does not recognise retries of earlier batches and could write them twice.
 */
function refuse(
  options: ProduceOptions,
  request: ProduceRequest,
  { replica, why }: { replica: Replica; why: QuireError },
  done: Done,
): void {
  const confirmMsMax = Math.min(options.confirmMsMax, request.timeoutMs);
  const answer = (error: QuireError): void => {
    options.inflight.give(request.batch.body.length);
    done(error);
  };
  confirm({ ...options, confirmMsMax }, request, replica).then(
    () => answer(why),
    (thrown: unknown) => answer(toQuireError(thrown)),
  );
}

/** @throws QuireError THROTTLED */
function takeMemory(options: ProduceOptions, request: ProduceRequest): void {
  try {
    options.inflight.take(request.batch.body.length);
  } catch (thrown) {
    noteRefusal(options, request, thrown);
    throw thrown;
  }
}

export function noteRefusal({ refusedBatches }: ProduceOptions, request: ProduceRequest, thrown: unknown): QuireError {
  const error = toQuireError(thrown);
  refusedBatches.add(request, error);
  return error;
}

const withParticipant =
  (done: Done, { replicaSetId }: Replica): Done =>
  (outcome) =>
    done(
      outcome instanceof Error
        ? outcome
        : withDuplicates(
            {
              baseOffset: outcome.baseOffset,
              term: outcome.term,
              replicasOnDisk: outcome.replicasOnDisk,
              participant: replicaSetId,
            },
            outcome.duplicates,
          ),
    );

/** The answer for acks=none. */
const unconfirmed = (term: Term): ProduceResult => ({ baseOffset: offset(-1), term, replicasOnDisk: 0 });

const withDuplicates = (result: ProduceResult, duplicates: readonly Duplicate[] | undefined): ProduceResult =>
  duplicates === undefined || duplicates.length === 0 ? result : { ...result, duplicates };

/**
 * A refusal waits for the check of the sequence, because the batch may have been written before its topic was mapped.
 */
function withSubscriberRules(options: ProduceOptions, request: PreparedRequest): RuledRequest {
  const { subscribers } = options.parts;
  if (subscribers?.guards(request.topic) !== true) return request;
  const nowMs = options.time.now().latestMs;
  if (!request.jobs?.some((job) => job.options !== null && changesOrder(job.options, nowMs))) return request;
  checkForTopic(options, request.batch, options.partitions.serving(request).topic.settings);
  const refusalIfNew = subscribers.batchRefusal(request, nowMs);
  return refusalIfNew === undefined ? request : { ...request, refusalIfNew };
}

function admit(options: ProduceOptions, request: RuledRequest, transaction: AdmittedTransaction | undefined): Admitted {
  const { partitions } = options;
  if (request.isTransactional === true) checkTransactional(request);
  else checkNoFlows(request);
  // Sequences and job ids can be checked only after all entries of earlier leaders are applied.
  const { topic, replica } =
    request.batch.producerId === 0 && request.jobs === undefined
      ? partitions.leading(request)
      : partitions.serving(request);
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
  let part = Part.of(request, batch, options.view.featureLevel);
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
  const admission =
    sequences === undefined
      ? ({ kind: "next" } as const)
      : admissionOf(options, request, { sequences, batch, firstEpoch });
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
  const indexed = request.jobs && intake?.index(request.batch, request.jobs, undefined, request.isTransactional);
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

/**
 * An admitted batch, with the callback for its outcome. The callback is called once: when the batch meets the condition
 * of `acks`, when it has failed, or at the deadline.
 */
class PendingProduce implements Expiring, AdmittedBatch {
  readonly proposal: AdmittedBatch["proposal"];
  readonly part: Part | undefined;
  readonly jobs: AdmittedBatch["jobs"];
  readonly #options: ProduceOptions;
  readonly #request: ProduceRequest;
  readonly #admitted: Admitted;
  readonly #admittedMs: number;
  readonly #slot: Slot;
  #begun: PendingBatch | undefined;
  #done: Done | undefined;
  /** The term in which the leader has accepted the batch; undefined until then. */
  placedIn: Term | undefined;

  constructor(options: ProduceOptions, request: ProduceRequest, admitted: Admitted, done: Done) {
    const { batch, indexed } = admitted;
    const { body, kafka } = request.batch;
    const bodyFormat = kafka && BodyFormat.kafkaBatch;
    this.proposal = {
      kind: EntryKind.records,
      batch,
      recordIndex: indexed?.recordIndex,
      isTransactional: request.isTransactional,
      bodyFormat,
      body,
    };
    this.part = admitted.part;
    this.jobs = indexed?.jobs;
    this.#admitted = admitted;
    this.#admittedMs = options.clock.monotonicMs();
    this.#options = options;
    this.#request = request;
    this.#done = done;
    this.#slot = options.deadlines.add(this, request.timeoutMs);
  }

  propose(): void {
    const { replica, batch, sequences, reservation, merger, rounds } = this.#admitted;
    this.#begun = sequences?.begin(batch);
    reservation?.proposed();
    merger.add(this, rounds, this.#request.lane);
    this.#options.queues.batchProposed(replica);
  }

  waits(isWaiting: boolean): void {
    if (isWaiting) this.placedIn = this.#admitted.merger.term;
    this.#admitted.indexed?.waits(isWaiting);
    if (this.#begun !== undefined) this.#begun.mayBeFollowed = isWaiting;
  }

  placed(term: Term, baseOffset: Offset): void {
    this.placedIn = term;
    this.#admitted.indexed?.placed(baseOffset);
    if (this.#begun !== undefined) this.#begun.mayBeFollowed = true;
    if (this.#request.acks === "none") this.#answer(unconfirmed(term));
  }

  onDisk(term: Term, baseOffset: Offset): void {
    const { acks } = this.#request;
    if (acks === "leader")
      this.#answer(withDuplicates({ baseOffset, term, replicasOnDisk: 1 }, this.#admitted.indexed?.duplicates));
  }

  settle(outcome: Committed | Error): void {
    const { replica, batch, sequences, indexed, reservation } = this.#admitted;
    const { clock, onCommitted, traffic, refusedBatches } = this.#options;
    if (this.#begun !== undefined) sequences?.settle(this.#begun, outcome);
    if (outcome instanceof Error) noteRefusal(this.#options, this.#request, outcome);
    else {
      refusedBatches.committed(this.#request);
      const bytes = this.#request.batch.body.length;
      onCommitted(bytes, clock.monotonicMs() - this.#admittedMs);
      traffic.written(replica.replicaSetId, batch.recordCount, bytes);
    }
    indexed?.settled();
    reservation?.settled(outcome instanceof Error ? undefined : outcome.baseOffset);
    this.#settle(outcome instanceof Error ? outcome : withDuplicates(outcome, indexed?.duplicates));
  }

  /**
   * Answers a retry of a batch that is not committed yet: immediately for acks=none, otherwise with the outcome of the
   * original.
   */
  follow(original: PendingBatch): void {
    const { replica, intake } = this.#admitted;
    const { term } = replica;
    const { jobs } = this.#request;
    this.placedIn = term;
    if (this.#request.acks === "none") this.#answer(unconfirmed(term));
    original.followers.push((outcome) => {
      this.#settle(
        outcome instanceof Error
          ? outcome
          : withDuplicates(outcome, jobs && intake?.duplicatesOf(jobs, outcome.baseOffset)),
      );
    });
  }

  expire(): void {
    const { topic, partition, timeoutMs, batch } = this.#request;
    const remedy =
      batch.producerId === 0
        ? "so send it again only if duplicates do no harm"
        : "so send the same batch again; it is written only once";
    this.#answer(
      new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `the batch for ${topic}/${partition} was not confirmed within ${timeoutMs} ms; ` +
          `the batch may or may not have been written, ${remedy}`,
        {
          details: { topic, partition, timeoutMs },
        },
      ),
    );
  }

  #settle(outcome: ProduceResult | Error): void {
    this.#options.inflight.give(this.#request.batch.body.length);
    this.#answer(outcome instanceof Error ? this.#options.partitions.explain(this.#request, outcome) : outcome);
  }

  #answer(outcome: ProduceResult | Error): void {
    const done = this.#done;
    if (done === undefined) return;
    this.#done = undefined;
    this.#slot.delete(this);
    done(outcome);
  }
}
