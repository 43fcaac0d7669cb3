import { crc32 } from "../../../base/algorithms/crc32.js";
import { murmur2 } from "../../../base/algorithms/murmur2.js";
import { QuireError } from "../../../base/errors.js";
import { JOB_FEATURES_LEVEL } from "../../../base/feature-level.js";
import { limits, queueLimits } from "../../../base/limits.js";
import {
  type BatchJob,
  checkJobOptions,
  type Duplicate,
  hasJobFeatures,
  type JobOptions,
  NO_JOB_OPTIONS,
  PROTOCOL_NAMES,
} from "../../../base/queues/job-options.js";
import { Compression, type RecordIndex } from "../../../base/records/record-batch.js";
import { jobFeaturesNotEnabled, metadataNotRead } from "../../../base/refusals.js";
import { excessBytesOf } from "../../../base/topics/size-limits.js";
import type { OfferedBatch } from "../../data-plane-port.js";
import { encodeJobIndex, type IndexedJob, type Occurrence } from "../../formats/job-index.js";
import { keyHash } from "../../formats/record-codec.js";
import { timeUnknown } from "../queue-services.js";
import type { KnownJobId } from "../state/job-ids.js";
import type { LedQueuePartition } from "./led-partition.js";

const CLOCK_TOLERANCE_MS = 3_600_000;

const invalidField = (field: string, description: string): QuireError =>
  new QuireError("INVALID_FIELD", `${field} ${description}`, { fields: [{ field, description }] });

/** The record index of a batch that is about to be proposed. */
export interface IndexedBatch {
  readonly recordIndex: RecordIndex;
  readonly duplicates: readonly Duplicate[];
  /** Must be called when the batch gets its position in the log. */
  placed(baseOffset: number): void;
  /** Must be called with the outcome of the proposal. */
  settled(): void;
}

/** Checks the job options of new batches, finds duplicates, and makes the record index. */
export class JobIntake {
  readonly #partition: LedQueuePartition;
  /** The job ids of batches that are in the log, but not applied yet. An entry that depends on one of them cannot commit without it. */
  readonly #placedIds = new Map<string, KnownJobId>();

  constructor(partition: LedQueuePartition) {
    this.#partition = partition;
  }

  /** @throws QuireError INVALID_FIELD, CORRUPT_BATCH, BATCH_TOO_LARGE, QUOTA_EXCEEDED, NOT_READY */
  index(batch: OfferedBatch, given: readonly BatchJob[], occurrence?: Occurrence): IndexedBatch {
    const { services, replica } = this.#partition;
    const nowMs = services.nowMs();
    this.#check(batch, given, nowMs);
    const keys = batch.compression === Compression.none ? services.records.layout(batch.body, batch.recordCount, batch.body.length).keys : undefined;
    const newIds = new Map<string, IndexedJob>();
    const duplicates: Duplicate[] = [];
    const jobs = given.map(({ position, keyHash: hash, options }): IndexedJob => {
      const { priority, delayMs, deliverAtMs, expiresAtMs, jobId, deduplicateMs, tenant, ttlMs } = options ?? NO_JOB_OPTIONS;
      const inBatch = jobId === "" ? undefined : newIds.get(jobId);
      const originalOffset = inBatch === undefined ? this.#originalOf(jobId, nowMs) : replica.log.endOffset + inBatch.position;
      const dueMs = delayMs > 0 ? nowMs + delayMs : deliverAtMs > nowMs ? deliverAtMs : 0;
      const job = {
        position,
        priority,
        dueMs,
        expiresMs: ttlMs === undefined ? expiresAtMs : Math.min((dueMs || nowMs) + ttlMs, expiresAtMs || Number.POSITIVE_INFINITY),
        key: keys?.[position] ?? (hash ? keyHash(hash) : 0),
        tenant: tenant === "" ? 0 : keyHash(murmur2(Buffer.from(tenant))),
        jobId,
        uniqueUntilMs: nowMs + (deduplicateMs || queueLimits.deduplicateMs),
        isDuplicate: originalOffset !== undefined,
      };
      if (options !== null && hasJobFeatures(options)) Object.assign(job, this.#featuresOf(options));
      if (originalOffset !== undefined) duplicates.push({ position, originalOffset });
      else if (jobId !== "") newIds.set(jobId, job);
      return job;
    });
    this.#checkRoom(jobs, newIds.size);
    return { recordIndex: this.#encode(batch, jobs, occurrence), duplicates, ...this.#tracking(newIds) };
  }

  /** Returns the duplicates of a batch that is applied already, as far as their originals are still known. */
  duplicatesOf(given: readonly BatchJob[], baseOffset: number): Duplicate[] {
    return given.flatMap(({ position, options }) => {
      const original = options?.jobId ? this.#partition.state.jobIds.find(options.jobId) : undefined;
      return original !== undefined && original.offset < baseOffset + position ? { position, originalOffset: original.offset } : [];
    });
  }

  #featuresOf({ idMode, failuresMax = 0, retryDelayMsMin = 0, retryDelayMsMax = 0, flow }: JobOptions): Partial<IndexedJob> {
    const { featureLevel, ready, self } = this.#partition.services.view;
    if (featureLevel < JOB_FEATURES_LEVEL) throw ready ? jobFeaturesNotEnabled(featureLevel) : metadataNotRead(self);
    const retries = failuresMax + retryDelayMsMin + retryDelayMsMax === 0 ? undefined : { failuresMax, retryDelayMsMin, retryDelayMsMax };
    return { idMode, retries, flow: flow ?? undefined };
  }

  #originalOf(jobId: string, nowMs: number): number | undefined {
    const known = jobId === "" ? undefined : (this.#placedIds.get(jobId) ?? this.#partition.state.jobIds.find(jobId));
    return known !== undefined && known.uniqueUntilMs > nowMs ? known.offset : undefined;
  }

  #tracking(newIds: ReadonlyMap<string, IndexedJob>): Pick<IndexedBatch, "placed" | "settled"> {
    let base = Number.NaN;
    return {
      placed: (baseOffset) => {
        base = baseOffset;
        for (const [jobId, { position, uniqueUntilMs }] of newIds) this.#placedIds.set(jobId, { offset: base + position, uniqueUntilMs });
      },
      settled: () => {
        for (const [jobId, { position }] of newIds) if (this.#placedIds.get(jobId)?.offset === base + position) this.#placedIds.delete(jobId);
      },
    };
  }

  #check({ recordCount, compression }: OfferedBatch, given: readonly BatchJob[], nowMs: number): void {
    if (nowMs === 0) throw timeUnknown();
    let first = 0;
    for (const { position, keyHash: hash, options } of given) {
      if (position < first || position >= recordCount) {
        throw invalidField("jobs.position", `is ${position}; positions must rise, and be below the ${recordCount} records of the batch`);
      }
      // Without its key, a marked job would run outside the order of that key.
      if (hash === undefined && compression !== Compression.none) {
        throw invalidField(
          "jobs.key_hash",
          `is missing at position ${position} of a compressed batch; set it to the murmur2 of the key, or to 0 without a key`,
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
    if (state.marks.offsets.size >= queueLimits.marksPerPartition && jobs.some(({ dueMs }) => dueMs !== 0)) {
      refuse("delayed records", queueLimits.marksPerPartition, "wait until some are finished");
    }
    if (newIds > 0 && state.jobIds.size + this.#placedIds.size >= queueLimits.jobIdsPerPartition) {
      refuse("job ids", queueLimits.jobIdsPerPartition, "wait until some jobs are finished, shorten the time for deduplication");
    }
  }

  #encode({ body }: OfferedBatch, jobs: readonly IndexedJob[], occurrence: Occurrence | undefined): RecordIndex {
    const bytes = encodeJobIndex({ occurrence, jobs });
    const total = body.length + bytes.length;
    const limit = limits.requestBytes + excessBytesOf(body);
    if (total <= limit) return { bytes, crc32: crc32(bytes) };
    throw new QuireError("BATCH_TOO_LARGE", `the batch and the options of its jobs take ${total} bytes; the limit is ${limit}; send smaller batches`, {
      details: { bytes: total, limit },
    });
  }
}
