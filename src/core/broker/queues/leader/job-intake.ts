import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../../base/errors.ts";
import { limits, queueLimits } from "../../../../base/limits.ts";
import { flowLimits } from "../../../../base/queues/flow-link.ts";
import {
  type BatchJob,
  CLOCK_TOLERANCE_MS,
  checkJobOptions,
  type Duplicate,
  hasJobFeatures,
  IdMode,
  type JobOptions,
  NO_JOB_OPTIONS,
  PROTOCOL_NAMES,
} from "../../../../base/queues/job-options.ts";
import { Compression, type RecordIndex } from "../../../../base/records/record-batch.ts";
import { jobAlreadyExists } from "../../../../base/refusals.ts";
import { excessBytesOf } from "../../../../base/topics/size-limits.ts";
import type { OfferedBatch, PreparedRequest } from "../../data-plane-port.ts";
import { encodeJobIndex, type IndexedJob, type Occurrence } from "../../formats/job-index.ts";
import { keyHash } from "../../formats/record-codec.ts";
import { BatchIds, type IdGroups, type PlacedId } from "../ids/batch-ids.ts";
import type { InheritedIds } from "../ids/inherited-ids.ts";
import { type HasReplaced, InheritedJobs } from "../ids/inherited-jobs.ts";
import { timeUnknown } from "../queue-services.ts";
import { checkOfTenant, hashOfTenant, tenantOfName } from "../tenants/tenant-id.ts";
import type { LedQueuePartition } from "./led-partition.ts";

/** A refusal names this many records, so that it fits into the trailers of a call. */
const NAMED_MAX = 200;

const invalidField = (field: string, description: string): QuireError =>
  new QuireError("INVALID_FIELD", `${field} ${description}`, { fields: [{ field, description }] });

/** The record index of a batch that is about to be proposed. */
export interface IndexedBatch {
  readonly recordIndex: RecordIndex;
  readonly jobs: readonly IndexedJob[];
  /** Their offsets are final after `placed`. */
  readonly duplicates: readonly Duplicate[];
  /** Must be called with true when the batch begins to wait for others, and with false just before it is proposed. */
  waits(isWaiting: boolean): void;
  /** Must be called when the batch gets its position in the log. */
  placed(baseOffset: number): void;
  /** Must be called with the outcome of the proposal. */
  settled(): void;
}

/**
 * A duplicate, and its original that is not applied yet. A duplicate of an ancestor's job names itself, because clients
 * combine `duplicateOf` with the record's partition, where the ancestor's offset would name another job.
 */
type Repetition = readonly [duplicate: { position: number; originalOffset: number }, original: PlacedId | undefined];

/** Checks the job options of new batches, finds duplicates, and makes the record index. */
export class JobIntake {
  readonly #partition: LedQueuePartition;
  /**
   * The job ids of batches that are in the log, but not applied yet. An entry that depends on one of them cannot commit
   * without it.
   */
  readonly #placedIds = new Map<string, PlacedId>();
  /** The jobs that these batches replace. */
  readonly #replacing = new Set<number>();
  /** The job ids of admitted batches that are not in the log yet. */
  readonly #unplacedIds = new Map<string, PlacedId>();
  readonly #unappliedIds = { get: (jobId: string) => this.#waitingId(jobId) ?? this.#placedIds.get(jobId) };
  readonly #groups: IdGroups;
  readonly #hasReplaced: HasReplaced;

  constructor(partition: LedQueuePartition, groups: IdGroups, hasReplaced: HasReplaced) {
    this.#hasReplaced = hasReplaced;
    this.#groups = groups;
    this.#partition = partition;
  }

  /**
   * @throws QuireError INVALID_FIELD, CORRUPT_BATCH, BATCH_TOO_LARGE, QUOTA_EXCEEDED, NOT_READY, JOB_ALREADY_EXISTS,
   *   TRANSACTION_ABORTED
   */
  index(
    batch: OfferedBatch,
    given: readonly BatchJob[],
    occurrence?: Occurrence,
    { isTransactional = false, inherited }: Pick<PreparedRequest, "isTransactional" | "inherited"> = {},
  ): IndexedBatch {
    const { services } = this.#partition;
    const nowMs = services.nowMs();
    this.#check(batch, given, nowMs);
    const keys =
      batch.compression === Compression.none
        ? services.records.layout(batch.body, batch.recordCount, batch.body.length).keys
        : undefined;
    const owner = isTransactional ? { producerId: batch.producerId, epoch: batch.producerEpoch } : undefined;
    const ids = new BatchIds(this.#partition, this.#groups, this.#unappliedIds, owner);
    const duplicates: Duplicate[] = [];
    const repetitions: Repetition[] = [];
    const jobs = given.map(({ position, keyHash: hash, options }): IndexedJob => {
      const { priority, delayMs, deliverAtMs, expiresAtMs, jobId, deduplicateMs, tenant, ttlMs } =
        options ?? NO_JOB_OPTIONS;
      const dueMs = delayMs > 0 ? nowMs + delayMs : deliverAtMs > nowMs ? deliverAtMs : 0;
      const tenantId = tenantOfName(tenant);
      const job = {
        position,
        priority,
        dueMs,
        expiresMs:
          ttlMs === undefined
            ? expiresAtMs
            : Math.min((dueMs || nowMs) + ttlMs, expiresAtMs || Number.POSITIVE_INFINITY),
        key: keys?.[position] ?? (hash ? keyHash(hash) : 0),
        tenant: hashOfTenant(tenantId),
        tenantCheck: checkOfTenant(tenantId),
        jobId,
        uniqueUntilMs: options?.idMode ? 0 : nowMs + (deduplicateMs || queueLimits.deduplicateMs),
        isDuplicate: false,
      };
      if (options !== null && hasJobFeatures(options)) Object.assign(job, this.#featuresOf(options));
      if (options?.demotion) Object.assign(job, { demotion: options.demotion });
      if (jobId === "") return job;
      const older = this.#inheritedJobs(inherited, jobId);
      if (options?.idMode === IdMode.recall) return ids.recall(job, older);
      const { originalOffset, original, inheritedOriginal, replaces, skippedBy, rivals, replacesInherited } = ids.judge(
        job,
        older,
      );
      job.isDuplicate = (originalOffset ?? inheritedOriginal) !== undefined;
      if (inheritedOriginal !== undefined) {
        const duplicate = { position, originalOffset: 0, original: inheritedOriginal };
        duplicates.push(duplicate);
        repetitions.push([duplicate, undefined]);
      } else if (originalOffset !== undefined) {
        const duplicate = { position, originalOffset };
        duplicates.push(duplicate);
        if (original !== undefined) repetitions.push([duplicate, original]);
      }
      return options?.idMode ? Object.assign(job, { replaces, skippedBy, rivals, replacesInherited }) : job;
    });
    this.#checkFlows(batch, jobs);
    this.#checkRoom(jobs, ids.added.length);
    // A worker has the job already, so the lingering grant must precede this batch in the log.
    if (ids.added.some(({ replaces }) => replaces?.some((offset) => this.#isGranting(offset))))
      this.#partition.writer.flush();
    return {
      recordIndex: this.#encode(batch, jobs, occurrence),
      jobs,
      duplicates,
      ...this.#tracking(ids, repetitions),
    };
  }

  /**
   * Whether the index of these jobs stays right if other entries overtake their batch. That is not so for a unique,
   * replacing or recalling job with an earlier namesake: its index names offsets, and depends on the steps before it in
   * the log.
   */
  mayWait(given: readonly BatchJob[]): boolean {
    return given.every(({ options }, at) => {
      if (!options?.idMode) return true;
      const { jobId } = options;
      if (
        this.#unplacedIds.has(jobId) ||
        this.#placedIds.has(jobId) ||
        this.#partition.state.jobIds.find(jobId) !== undefined
      )
        return false;
      return given.findIndex((other) => other.options?.jobId === jobId) === at;
    });
  }

  /**
   * Whether a job may be replaced before a grant that is proposed now. A worker must then get it only after that grant
   * is applied.
   */
  mayReplace(offset: number): boolean {
    return this.#replacing.size > 0 && this.#replacing.has(offset);
  }

  /** Replaces jobs whose successors are in a descendant. Resolves when that is applied. */
  async replace(offsets: readonly number[]): Promise<void> {
    for (const offset of offsets) this.#replacing.add(offset);
    try {
      await this.#partition.writer.write({ kind: "replace", offsets });
    } finally {
      for (const offset of offsets) this.#replacing.delete(offset);
    }
  }

  /** Returns the duplicates of a batch that is applied already, as far as their originals are still known. */
  duplicatesOf(given: readonly BatchJob[], baseOffset: number, inherited?: InheritedIds): Duplicate[] {
    const { state, services } = this.#partition;
    return given.flatMap(({ position, options }): Duplicate | [] => {
      if (!options?.jobId || (options.idMode ?? 0) >= IdMode.replace) return [];
      const offset = baseOffset + position;
      const own = state.jobIds.find(options.jobId);
      if (own !== undefined) return own.offset < offset ? { position, originalOffset: own.offset } : [];
      const older = this.#inheritedJobs(inherited, options.jobId);
      const original = options.idMode ? older?.commonHolder() : older?.originalAt(services.nowMs());
      return original === undefined ? [] : { position, originalOffset: offset, original };
    });
  }

  #inheritedJobs(inherited: InheritedIds | undefined, jobId: string): InheritedJobs | undefined {
    const answers = inherited?.get(jobId);
    return answers && new InheritedJobs(answers, this.#hasReplaced);
  }

  #featuresOf({
    idMode,
    failuresMax = 0,
    retryDelayMsMin = 0,
    retryDelayMsMax = 0,
    flow,
  }: JobOptions): Partial<IndexedJob> {
    const retries =
      failuresMax + retryDelayMsMin + retryDelayMsMax === 0
        ? undefined
        : { failuresMax, retryDelayMsMin, retryDelayMsMax };
    return { idMode, retries, flow: flow ?? undefined };
  }

  #isGranting(offset: number): boolean {
    for (const { leases } of this.#groups.values()) if (leases.granting.has(offset)) return true;
    return false;
  }

  /**
   * A new batch shares the entry of the waiting ones. A proposal without a place may still be refused alone, and no
   * group would then run the job.
   */
  #waitingId(jobId: string): PlacedId | undefined {
    const id = this.#unplacedIds.get(jobId);
    if (id === undefined || id.isWaiting) return id;
    const { topic, partition } = this.#partition;
    const message =
      `an earlier job with the id ${JSON.stringify(jobId)} is not in the log of ${topic}/${partition} yet; ` +
      "try again in a moment";
    throw new QuireError("NOT_READY", message, { details: { topic, partition }, retryAfterMs: 5 });
  }

  #tracking(
    { added, recalled }: BatchIds,
    repetitions: readonly Repetition[],
  ): Pick<IndexedBatch, "waits" | "placed" | "settled"> {
    return {
      waits: (isWaiting) => {
        for (const id of added) {
          id.isWaiting = isWaiting;
          this.#unplacedIds.set(id.jobId, id);
        }
      },
      placed: (baseOffset) => {
        for (const offset of recalled) this.#replacing.add(offset);
        for (const id of added) {
          id.offset = baseOffset + id.position;
          if (this.#unplacedIds.get(id.jobId) === id) this.#unplacedIds.delete(id.jobId);
          this.#placedIds.set(id.jobId, id);
          if (id.replaces !== undefined) for (const offset of id.replaces) this.#replacing.add(offset);
        }
        for (const [duplicate, original] of repetitions)
          duplicate.originalOffset = original?.offset ?? baseOffset + duplicate.position;
      },
      settled: () => {
        for (const offset of recalled) this.#replacing.delete(offset);
        for (const id of added) {
          id.isApplied = true;
          id.previous = undefined;
          if (this.#unplacedIds.get(id.jobId) === id) this.#unplacedIds.delete(id.jobId);
          if (this.#placedIds.get(id.jobId) === id) this.#placedIds.delete(id.jobId);
          if (id.replaces !== undefined) for (const offset of id.replaces) this.#replacing.delete(offset);
        }
      },
    };
  }

  /** A flow with a skipped job would be incomplete. */
  #checkFlows({ baseSequence }: OfferedBatch, jobs: readonly IndexedJob[]): void {
    const taken = jobs.filter(
      ({ flow, isDuplicate, skippedBy, rivals }) =>
        flow !== undefined && (isDuplicate || (skippedBy ?? rivals) !== undefined),
    );
    if (taken[0] === undefined) return;
    const sequences = taken.slice(0, NAMED_MAX).map(({ position }) => baseSequence + position);
    throw jobAlreadyExists(this.#partition, taken[0].jobId, sequences);
  }

  #check({ recordCount, compression }: OfferedBatch, given: readonly BatchJob[], nowMs: number): void {
    if (nowMs === 0) throw timeUnknown();
    let first = 0;
    for (const { position, keyHash: hash, options } of given) {
      if (position < first || position >= recordCount) {
        throw invalidField(
          "jobs.position",
          `is ${position}; positions must rise, and be below the ${recordCount} records of the batch`,
        );
      }
      // Without its key, a marked job would run outside the order of that key.
      if (hash === undefined && compression !== Compression.none) {
        throw invalidField(
          "jobs.key_hash",
          `is missing at position ${position} of a compressed batch; ` +
            "set it to the murmur2 of the key, or to 0 without a key",
        );
      }
      first = position + 1;
      // The client has checked the time by its own clock, which may be somewhat ahead.
      if (options !== null) checkJobOptions(options, nowMs + CLOCK_TOLERANCE_MS, PROTOCOL_NAMES);
    }
  }

  #checkRoom(jobs: readonly IndexedJob[], newIds: number): void {
    const { state, topic, partition } = this.#partition;
    const refuse = (what: string, limit: number, remedy: string): never => {
      const message = `${topic}/${partition} has reached its limit of ${limit} ${what}; ${remedy}, or add partitions`;
      throw new QuireError("QUOTA_EXCEEDED", message, { details: { limit }, retryAfterMs: 1_000 });
    };
    if (
      ((state.flows?.bytes ?? 0) >= flowLimits.admittedBytes || state.flowEntries.hasBacklog) &&
      jobs.some(({ flow }) => flow !== undefined)
    ) {
      refuse("bytes for flows", flowLimits.admittedBytes, "wait until some are finished, discard their dead letters");
    }
    if (
      state.marks.offsets.size - state.flowEntries.backloggedJobs >= queueLimits.marksPerPartition &&
      jobs.some(({ dueMs }) => dueMs !== 0)
    ) {
      refuse("delayed records", queueLimits.marksPerPartition, "wait until some are finished");
    }
    if (
      newIds > 0 &&
      state.jobIds.size + this.#placedIds.size + this.#unplacedIds.size >= queueLimits.jobIdsPerPartition
    ) {
      refuse(
        "job ids",
        queueLimits.jobIdsPerPartition,
        "wait until some jobs are finished, shorten the time for deduplication",
      );
    }
  }

  #encode({ body }: OfferedBatch, jobs: readonly IndexedJob[], occurrence: Occurrence | undefined): RecordIndex {
    const bytes = encodeJobIndex({ occurrence, jobs });
    const total = body.length + bytes.length;
    const limit = limits.requestBytes + excessBytesOf(body);
    if (total <= limit) return { bytes, crc32: crc32(bytes) };
    throw new QuireError(
      "BATCH_TOO_LARGE",
      `the batch and the options of its jobs take ${total} bytes; the limit is ${limit}; send smaller batches`,
      {
        details: { bytes: total, limit },
      },
    );
  }
}
