import { assert } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { ownCopy } from "../../../../base/own-buffer.ts";
import { endOffsetOf, type Frame } from "../../../../base/records/frame.ts";
import { firstPosition } from "../../formats/first-position.ts";
import { decodeJobIndex, type IndexedJob } from "../../formats/job-index.ts";
import { jobIndexOf } from "../../formats/merged-index.ts";
import type { RecordCodec, RecordLayout } from "../../formats/record-codec.ts";
import { type CarriedRecord, decodeCarriedRecords } from "../state/carried-entry.ts";
import type { CarriedPiece } from "../state/carried-pieces.ts";
import { checkOfTenant, hashOfTenant, tenantId, tenantInOptions } from "../tenants/tenant-id.ts";
import type { Cached } from "./batch-cache.ts";

/**
 * Records that are ready to be handed out. A record is found by its position, which `positionOf` returns. The leader
 * decodes the batches, so that a simple worker gets single records and needs no decompression.
 */
export interface JobRecords extends Cached {
  /** Returns -1 if the batch lacks the record. */
  positionOf(offset: number): number;
  /** Says why the record cannot be read; undefined if it can. */
  problem(position: number): string | undefined;
  job(position: number): IndexedJob | undefined;
  /** Like `job`, but may return undefined for a job whose only option is its tenant, and so needs no object for it. */
  options(position: number): IndexedJob | undefined;
  /** Returns the `tenantInOptions`. */
  tenant(position: number): number;
  baseTimestampMs(position: number): number;
  /** The records from `first` through `last` as a `Records` message. More than one record only if `isContiguous`. */
  slice(first: number, last: number): Buffer;
  size(position: number): number;
  readonly isContiguous: boolean;
}

/** A batch, or carried records. */
export interface JobBatch extends JobRecords {
  key(position: number): number;
  acceptedMs(position: number): number;
  /** Set if this broker lacks the compression of the records, which another broker may have. */
  readonly unsupported?: QuireError | undefined;
}

/** Returns the batch if it has the record. */
export const withRecord = (batch: JobBatch | undefined, offset: number): JobBatch | undefined =>
  batch?.positionOf(offset) === -1 ? undefined : batch;

export interface LaidOut {
  readonly body: Buffer;
  readonly layout: RecordLayout;
}

const BATCH_BYTES = 600;
const RECORD_BYTES = 8;
const OBJECT_BYTES = 200;
const NO_BYTES = Buffer.alloc(0);

const jobOfTenant = (position: number, key: number, id: number): IndexedJob => ({
  position,
  priority: 0,
  dueMs: 0,
  expiresMs: 0,
  key,
  tenant: hashOfTenant(id),
  jobId: "",
  uniqueUntilMs: 0,
  isDuplicate: false,
  ...(checkOfTenant(id) !== 0 && { tenantCheck: checkOfTenant(id) }),
});

/**
 * A compressed batch that was read together with another one. It is uncompressed only on demand, because it may grow a
 * thousandfold.
 */
export class CompressedBatch {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  readonly frame: Frame;

  constructor(frame: Frame) {
    const { body, recordIndex } = frame;
    this.from = frame.baseOffset;
    this.to = endOffsetOf(frame);
    this.bytes = BATCH_BYTES + body.length + (recordIndex?.bytes.length ?? 0);
    // Slices would keep the buffer of the whole read alive.
    const copy = recordIndex === undefined ? ownCopy(body) : ownCopy(body, recordIndex.bytes);
    this.frame = {
      ...frame,
      body: copy.subarray(0, body.length),
      recordIndex: recordIndex && { ...recordIndex, bytes: copy.subarray(body.length) },
    };
  }
}

export type CachedBatch = JobBatch | CompressedBatch;

export class AppendedBatch implements JobBatch {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  readonly isContiguous = true;
  readonly unsupported: QuireError | undefined;
  readonly #body: Buffer;
  readonly #layout: RecordLayout | undefined;
  readonly #problem: string | undefined;
  /** By position. */
  readonly #jobs: (IndexedJob | undefined)[] | undefined;
  /** By position, the tenants of the jobs that have no other option. These are not in `#jobs`. */
  #tenants: Float64Array | undefined;
  readonly #baseTimestampMs: number;
  readonly #acceptedMs: number;

  /** @param records the uncompressed records, or the reason why they cannot be read */
  constructor(frame: Frame, records: LaidOut | QuireError) {
    const { recordCount, baseTimestampMs, maxTimestampMs } = frame.batch;
    this.from = frame.baseOffset;
    this.to = endOffsetOf(frame);
    this.#baseTimestampMs = baseTimestampMs;
    this.#acceptedMs = frame.acceptedTimeMs || maxTimestampMs;
    this.#body = records instanceof QuireError ? NO_BYTES : records.body;
    this.#layout = records instanceof QuireError ? undefined : records.layout;
    this.#problem = records instanceof QuireError ? records.message : undefined;
    this.unsupported = records instanceof QuireError && records.reason === "UNSUPPORTED" ? records : undefined;
    const index = jobIndexOf(frame);
    const jobs = index === undefined ? [] : this.#readIndex(index, recordCount);
    if (jobs.length > 0) {
      this.#jobs = new Array(recordCount);
      for (const job of jobs) {
        // The producer of a compressed batch may have wrongly claimed that the record has no key.
        const key = job.key || this.key(job.position);
        this.#jobs[job.position] = key === job.key ? job : { ...job, key };
      }
    }
    const objects = jobs.reduce((sum, { flow }) => sum + (flow === undefined ? 1 : 2 + flow.children.length / 2), 0);
    this.bytes = BATCH_BYTES + this.#body.length + recordCount * RECORD_BYTES + objects * OBJECT_BYTES;
    this.bytes += this.#tenants?.byteLength ?? 0;
  }

  positionOf(offset: number): number {
    return offset >= this.from && offset < this.to ? offset - this.from : -1;
  }

  problem(): string | undefined {
    return this.#problem;
  }

  key(position: number): number {
    return this.#layout?.keys[position] ?? 0;
  }

  job(position: number): IndexedJob | undefined {
    const id = this.#tenants?.[position] ?? 0;
    return id === 0 ? this.options(position) : jobOfTenant(position, this.key(position), id);
  }

  options(position: number): IndexedJob | undefined {
    return this.#jobs?.[position];
  }

  tenant(position: number): number {
    return this.#tenants?.[position] || tenantInOptions(this.options(position));
  }

  baseTimestampMs(): number {
    return this.#baseTimestampMs;
  }

  acceptedMs(): number {
    return this.#acceptedMs;
  }

  slice(first: number, last: number): Buffer {
    return this.#body.subarray(this.#end(first - 1), this.#end(last));
  }

  size(position: number): number {
    return this.#end(position) - this.#end(position - 1);
  }

  /** Fills `#tenants`, and returns the other jobs. */
  #readIndex(index: Buffer, recordCount: number): IndexedJob[] {
    const withOtherKeys: IndexedJob[] = [];
    const { jobs } = decodeJobIndex(index, (position, key, hash, check) => {
      this.#tenants ??= new Float64Array(recordCount);
      if (key === 0 || key === this.key(position)) this.#tenants[position] = tenantId(hash, check);
      else withOtherKeys.push(jobOfTenant(position, key, tenantId(hash, check)));
    });
    return withOtherKeys.concat(jobs);
  }

  #end(position: number): number {
    return position < 0 ? 0 : (this.#layout?.ends[position] ?? 0);
  }
}

export function laidOut(body: Buffer, count: number, codec: RecordCodec): LaidOut | QuireError {
  try {
    return { body, layout: codec.layout(body, count, body.length) };
  } catch (thrown) {
    if (thrown instanceof QuireError) return thrown;
    throw thrown;
  }
}

export class CarriedBatch implements JobBatch {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  readonly isContiguous = false;
  readonly #records: readonly CarriedRecord[];
  readonly #codec: RecordCodec;

  constructor({ body }: Frame, { from, to }: CarriedPiece, codec: RecordCodec) {
    this.from = from;
    this.to = to;
    // The entry may have further records. With one of them, `JobFinder` would not get past the end of this batch.
    this.#records = decodeCarriedRecords(body).filter(({ offset }) => offset >= from && offset < to);
    this.#codec = codec;
    this.bytes = BATCH_BYTES + body.length + this.#records.length * 2 * OBJECT_BYTES;
  }

  positionOf(offset: number): number {
    const position = firstPosition(this.#records.length, (at) => this.#record(at).offset >= offset);
    return this.#records[position]?.offset === offset ? position : -1;
  }

  problem(position: number): string | undefined {
    return this.size(position) === 0 ? "its batch could not be read, and retention has deleted the batch" : undefined;
  }

  key(position: number): number {
    return this.size(position) === 0
      ? 0
      : (this.#codec.layout(this.slice(position), 1, this.size(position)).keys[0] ?? 0);
  }

  job(position: number): IndexedJob | undefined {
    return this.#record(position).job;
  }

  options(position: number): IndexedJob | undefined {
    return this.job(position);
  }

  tenant(position: number): number {
    return tenantInOptions(this.job(position));
  }

  baseTimestampMs(position: number): number {
    return this.#record(position).baseTimestampMs;
  }

  acceptedMs(position: number): number {
    return this.#record(position).acceptedMs;
  }

  slice(position: number): Buffer {
    return this.#record(position).bytes;
  }

  size(position: number): number {
    return this.slice(position).length;
  }

  #record(position: number): CarriedRecord {
    const record = this.#records[position];
    assert(record !== undefined, "a carried batch has the record");
    return record;
  }
}
