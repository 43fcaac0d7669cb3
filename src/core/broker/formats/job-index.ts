/**
 * The record index of a batch: the options of its records for queue groups, as the leader has resolved them. Replicas
 * apply it without reading the body.
 *
 * Format (`bytes.ts`): the version 1, the id of a schedule or 0, the time of its occurrence if there is an id, then the
 * jobs until the end. A job has its position, the priority and flags as one number, and the fields that the flags name.
 * `merged-index.ts` and `half-index.ts` take the numbers 2 to 4.
 */

import { QuireError } from "../../../base/errors.ts";
import { DEMOTION_MAX } from "../../../base/queues/fine-priority.ts";
import type { FlowLink } from "../../../base/queues/flow-link.ts";
import { IdMode } from "../../../base/queues/job-options.ts";
import { ByteReader, ByteWriter } from "./bytes.ts";
import { corruptEntry } from "./corrupt-entry.ts";
import { readLink, writeLink } from "./flow-link-bytes.ts";

/** 0 and the empty text mean that a field is not set. */
export interface IndexedJob {
  readonly position: number;
  readonly priority: number;
  readonly dueMs: number;
  readonly expiresMs: number;
  /** The hash of the record's key. */
  readonly key: number;
  /** The hash of the tenant. */
  readonly tenant: number;
  readonly jobId: string;
  /** The time until which the job id makes later records duplicates. */
  readonly uniqueUntilMs: number;
  /** Whether queue groups skip the record, because an earlier one has its job id. */
  readonly isDuplicate: boolean;
  /** A value of `IdMode`. */
  readonly idMode?: number | undefined;
  /** 0 stands for the setting of the group. */
  readonly retries?:
    | { readonly failuresMax: number; readonly retryDelayMsMin: number; readonly retryDelayMsMax: number }
    | undefined;
  readonly flow?: FlowLink | undefined;
  /** The offsets of the earlier jobs that this one replaces. */
  readonly replaces?: readonly number[] | undefined;
  /** The ids of the groups that skip this unique job, while others run it. */
  readonly skippedBy?: readonly number[] | undefined;
  /**
   * The offsets of earlier records with this unique id that a filter had not examined. Its group skips this job if one
   * of them is an unfinished job.
   */
  readonly rivals?: readonly number[] | undefined;
  /** The jobs of ancestors that this one replaces: a partition and an offset for each. */
  readonly replacesInherited?: readonly number[] | undefined;
  /** 20 further bits of a hash of the tenant. */
  readonly tenantCheck?: number | undefined;
  /** See fine-priority.ts. */
  readonly demotion?: number | undefined;
}

/** One of the times at which a schedule appends a record. */
export interface Occurrence {
  readonly scheduleId: number;
  /**
   * The schedule continues after this time: that of the occurrence, or a later one if the leader skips missed
   * occurrences.
   */
  readonly timeMs: number;
}

export interface JobIndex {
  readonly occurrence: Occurrence | undefined;
  /** Sorted by position. */
  readonly jobs: readonly IndexedJob[];
}

const VERSION = 1;
const PRIORITY = 15;
/** `tenantCheck` is stored above the flags. */
const TENANT_CHECK_UNIT = 2 ** 22;
/** `demotion` takes the five bits below it. */
const DEMOTION_SHIFT = 17;
const Flag = {
  due: 16,
  key: 32,
  jobId: 64,
  expires: 128,
  tenant: 256,
  duplicate: 512,
  unique: 1_024,
  replace: 2_048,
  retries: 4_096,
  flow: 8_192,
} as const;
/** The fields that are lists of numbers, with their flags. */
const UNIQUE_LISTS = [
  ["replaces", 16_384],
  ["skippedBy", 32_768],
  ["rivals", 65_536],
] as const;
/** `replacesInherited` has the flag of `rivals`. */
const REPLACE_LISTS = [
  ["replaces", 16_384],
  ["skippedBy", 32_768],
  ["replacesInherited", 65_536],
] as const;

const listsOf = ({ idMode }: IndexedJob) => (idMode === IdMode.unique ? UNIQUE_LISTS : REPLACE_LISTS);

export function encodeJobIndex({ occurrence, jobs }: JobIndex): Buffer {
  const writer = new ByteWriter();
  writer.number(VERSION);
  writer.number(occurrence?.scheduleId ?? 0);
  if (occurrence !== undefined) writer.number(occurrence.timeMs);
  for (const job of jobs) writeJob(writer, job, 0);
  return writer.written;
}

/** Returns the index of a batch that consists of these batches. */
export function joinJobIndexes(
  batches: readonly { readonly recordCount: number; readonly jobs: readonly IndexedJob[] }[],
): Buffer {
  const writer = new ByteWriter();
  writer.number(VERSION);
  writer.number(0);
  let recordsBefore = 0;
  for (const { recordCount, jobs } of batches) {
    for (const job of jobs) writeJob(writer, job, recordsBefore);
    recordsBefore += recordCount;
  }
  return writer.written;
}

function writeJob(writer: ByteWriter, job: IndexedJob, recordsBefore: number): void {
  const { position, priority, dueMs, expiresMs, key, tenant, jobId, uniqueUntilMs, isDuplicate } = job;
  const times = (dueMs === 0 ? 0 : Flag.due) | (expiresMs === 0 ? 0 : Flag.expires);
  const names = (key === 0 ? 0 : Flag.key) | (tenant === 0 ? 0 : Flag.tenant) | (jobId === "" ? 0 : Flag.jobId);
  writer.number(recordsBefore + position);
  writer.number(
    (job.tenantCheck ?? 0) * TENANT_CHECK_UNIT +
      ((job.demotion ?? 0) << DEMOTION_SHIFT) +
      (priority | times | names | (isDuplicate ? Flag.duplicate : 0) | featureFlags(job) | listFlags(job)),
  );
  if (dueMs !== 0) writer.number(dueMs);
  if (expiresMs !== 0) writer.number(expiresMs);
  if (key !== 0) writer.hash(key);
  if (tenant !== 0) writer.hash(tenant);
  if (jobId !== "") {
    writer.text(jobId);
    writer.number(uniqueUntilMs);
  }
  if (job.idMode) for (const [name] of listsOf(job)) writeList(writer, job[name]);
  writeFeatures(writer, job);
}

const listFlags = (job: IndexedJob): number =>
  job.idMode ? listsOf(job).reduce((flags, [name, flag]) => (job[name] ? flags | flag : flags), 0) : 0;

function writeList(writer: ByteWriter, list: readonly number[] | undefined): void {
  if (list !== undefined) for (const value of [list.length, ...list]) writer.number(value);
}

function readList(reader: ByteReader): number[] {
  const list: number[] = [];
  for (let left = reader.number(); left > 0; left--) list.push(reader.number());
  return list;
}

const featureFlags = ({ idMode, retries, flow }: IndexedJob): number =>
  (idMode === IdMode.unique ? Flag.unique : 0) |
  (idMode === IdMode.replace ? Flag.replace : 0) |
  (retries ? Flag.retries : 0) |
  (flow ? Flag.flow : 0);

function writeFeatures(writer: ByteWriter, { retries, flow }: IndexedJob): void {
  if (retries !== undefined)
    for (const value of [retries.failuresMax, retries.retryDelayMsMin, retries.retryDelayMsMax]) writer.number(value);
  if (flow !== undefined) writeLink(writer, flow);
}

/** Receives the fields of a job whose only option is its tenant. */
type TenantVisitor = (position: number, key: number, tenant: number, tenantCheck: number) => void;

/**
 * With `visitTenant`, the result lacks the jobs whose only option is their tenant. They change no replicated state, and
 * an object for each of them would be most of the garbage of a busy topic.
 *
 * @throws QuireError UNSUPPORTED for the index of a newer release; LOG_CORRUPT
 */
export function decodeJobIndex(bytes: Buffer, visitTenant?: TenantVisitor): JobIndex {
  const reader = new ByteReader(bytes);
  checkVersion("a record index", reader.number(), VERSION);
  const scheduleId = reader.number();
  const occurrence = scheduleId === 0 ? undefined : { scheduleId, timeMs: reader.number() };
  const jobs: IndexedJob[] = [];
  for (let previous = -1; reader.hasMore;) {
    const position = reader.number();
    if (position <= previous) throw corruptEntry("the positions in a record index do not rise");
    previous = position;
    const flags = reader.number();
    if (visitTenant !== undefined && (flags & (TENANT_CHECK_UNIT - 1) & ~Flag.key) === Flag.tenant)
      visitTenant(position, flags & Flag.key ? reader.hash() : 0, reader.hash(), tenantCheckIn(flags));
    else jobs.push(readJob(reader, position, flags));
  }
  return { occurrence, jobs };
}

const tenantCheckIn = (flags: number): number => (flags / TENANT_CHECK_UNIT) & 0xfffff;

function readJob(reader: ByteReader, position: number, flags: number): IndexedJob {
  const job: { -readonly [Name in keyof IndexedJob]: IndexedJob[Name] } = {
    position,
    priority: flags & PRIORITY,
    dueMs: flags & Flag.due ? reader.number() : 0,
    expiresMs: flags & Flag.expires ? reader.number() : 0,
    key: flags & Flag.key ? reader.hash() : 0,
    tenant: flags & Flag.tenant ? reader.hash() : 0,
    jobId: flags & Flag.jobId ? reader.text() : "",
    uniqueUntilMs: flags & Flag.jobId ? reader.number() : 0,
    isDuplicate: (flags & Flag.duplicate) !== 0,
  };
  if (flags & (Flag.unique | Flag.replace)) job.idMode = flags & Flag.unique ? IdMode.unique : IdMode.replace;
  if (job.idMode) for (const [name, flag] of listsOf(job)) if (flags & flag) job[name] = readList(reader);
  if (flags & Flag.retries)
    job.retries = { failuresMax: reader.number(), retryDelayMsMin: reader.number(), retryDelayMsMax: reader.number() };
  if (flags & Flag.flow) job.flow = readLink(reader);
  if (flags >= TENANT_CHECK_UNIT) job.tenantCheck = tenantCheckIn(flags);
  const demotion = (flags >> DEMOTION_SHIFT) & DEMOTION_MAX;
  if (demotion !== 0) job.demotion = demotion;
  return job;
}

/** @throws QuireError UNSUPPORTED */
export function checkVersion(what: string, version: number, known: number): void {
  if (version !== known)
    throw new QuireError(
      "UNSUPPORTED",
      `${what} has version ${version}, and this broker knows ${known}; run the version that wrote it`,
    );
}
