/**
 * The options with which a record is delivered to queue groups. docs/build/protocols.md says what they mean for other
 * readers.
 */

import { QuireError } from "../errors.ts";
import { limits, queueLimits } from "../limits.ts";
import { shown } from "../shown.ts";
import { DEMOTION_MAX } from "./fine-priority.ts";
import { checkFlowLink, type FlowLink, flowLinkBytes } from "./flow-link.ts";
import { QUEUE_NUMBERS } from "./queue-setting-rows.ts";

/** The numbers of `JobIdMode` in the protocol. */
export const IdMode = { window: 0, unique: 1, replace: 2, recall: 3 } as const;

/** 0 and the empty text mean that an option is not set. */
export interface JobOptions {
  readonly priority: number;
  /** Counts from the time at which the leader accepts the record. */
  readonly delayMs: number;
  readonly deliverAtMs: number;
  readonly expiresAtMs: number;
  readonly jobId: string;
  readonly deduplicateMs: number;
  readonly tenant: string;
  /** Counts from the time at which the job is accepted or due, and may be 0. */
  readonly ttlMs?: number;
  /** See fine-priority.ts. */
  readonly demotion?: number;
  /** A value of `IdMode`. */
  readonly idMode?: number;
  readonly failuresMax?: number;
  readonly retryDelayMsMin?: number;
  readonly retryDelayMsMax?: number;
  readonly flow?: FlowLink | null;
}

/** Whether the options have an id mode, retries of their own or a flow. */
export const hasJobFeatures = ({ idMode, failuresMax, retryDelayMsMin, retryDelayMsMax, flow }: JobOptions): boolean =>
  Boolean(idMode || failuresMax || retryDelayMsMin || retryDelayMsMax || flow);

/** How far the clock of a client may be ahead when a broker checks a due time. */
export const CLOCK_TOLERANCE_MS = 3_600_000;

const FEATURE_NUMBERS_BYTES = 24;

/** Returns an upper bound for the size of the options that `hasJobFeatures` looks for. */
export const jobFeaturesBytes = (options: JobOptions): number =>
  hasJobFeatures(options) ? FEATURE_NUMBERS_BYTES + (options.flow == null ? 0 : flowLinkBytes(options.flow)) : 0;

export const NO_JOB_OPTIONS: JobOptions = {
  priority: 0,
  delayMs: 0,
  deliverAtMs: 0,
  expiresAtMs: 0,
  jobId: "",
  deduplicateMs: 0,
  tenant: "",
};

/** The options of one record in a batch. */
export interface BatchJob {
  /** The position of the record in the batch, from 0. */
  readonly position: number;
  /**
   * The `murmur2` of the record's key, with 1 in place of 0, or 0 without a key. Required in a compressed batch, whose
   * keys the leader does not read.
   */
  readonly keyHash?: number | undefined;
  readonly options: JobOptions | null;
}

export interface OriginalPlace {
  readonly partition: number;
  readonly offset: number;
}

/** A record of a batch whose job id an earlier record has. */
export interface Duplicate {
  readonly position: number;
  /** With `original`, the offset of the duplicate itself, so that clients are not led to another job. */
  readonly originalOffset: number;
  /** Set if the earlier record is in an ancestor of the partition. */
  readonly original?: OriginalPlace | null | undefined;
}

/** The names of the options in error messages, which differ between the client and the protocol. */
export type JobOptionNames = Readonly<Record<Exclude<keyof JobOptions, "ttlMs" | "demotion" | "flow">, string>>;

export const PROTOCOL_NAMES: JobOptionNames = {
  priority: "priority",
  delayMs: "delay_ms",
  deliverAtMs: "deliver_at_ms",
  expiresAtMs: "expires_at_ms",
  jobId: "job_id",
  deduplicateMs: "deduplicate_ms",
  tenant: "tenant",
  idMode: "id_mode",
  failuresMax: "failures_max",
  retryDelayMsMin: "retry_delay_ms_min",
  retryDelayMsMax: "retry_delay_ms_max",
};

/** @throws QuireError INVALID_FIELD */
export function checkJobOptions(options: JobOptions, nowMs: number, names: JobOptionNames): void {
  const { priority, delayMs, deliverAtMs, expiresAtMs, jobId, deduplicateMs, tenant } = options;
  checkRange(names.priority, priority, queueLimits.priority);
  checkRange(names.delayMs, delayMs, queueLimits.delayMs);
  checkRange(names.deliverAtMs, deliverAtMs, limits.timestampMsMax);
  checkRange(names.expiresAtMs, expiresAtMs, limits.timestampMsMax);
  checkRange(names.deduplicateMs, deduplicateMs, queueLimits.delayMs);
  if (options.ttlMs !== undefined) checkRange("ttl_ms", options.ttlMs, queueLimits.ttlMs);
  if (options.demotion !== undefined) checkRange("demotion", options.demotion, priority === 0 ? 0 : DEMOTION_MAX);
  checkText(names.jobId, jobId);
  checkText(names.tenant, tenant);
  if (delayMs > 0 && deliverAtMs > 0) refuse(names.delayMs, `and ${names.deliverAtMs} are both set; set one of them`);
  if (deliverAtMs > nowMs + queueLimits.delayMs)
    refuse(names.deliverAtMs, `is ${new Date(deliverAtMs).toISOString()}; it must be at most 366 days from now`);
  if (deduplicateMs > 0 && jobId === "") refuse(names.deduplicateMs, `is set without ${names.jobId}; set both`);
  if (hasJobFeatures(options)) checkFeatures(options, names);
}

function checkFeatures(options: JobOptions, names: JobOptionNames): void {
  const { jobId, deduplicateMs, idMode = 0, retryDelayMsMin = 0, retryDelayMsMax = 0, flow } = options;
  checkRange(names.idMode, idMode, IdMode.recall);
  for (const name of ["failuresMax", "retryDelayMsMin", "retryDelayMsMax"] as const)
    checkRange(names[name], options[name] ?? 0, QUEUE_NUMBERS[name].max);
  if (idMode !== IdMode.window && jobId === "") refuse(names.idMode, `is set without ${names.jobId}; set both`);
  if (idMode !== IdMode.window && deduplicateMs > 0)
    refuse(names.deduplicateMs, `and ${names.idMode} are both set; set one of them`);
  if (retryDelayMsMax > 0 && retryDelayMsMin > retryDelayMsMax)
    refuse(names.retryDelayMsMin, `is ${retryDelayMsMin}; it must not exceed the longest delay, ${retryDelayMsMax}`);
  if (flow == null) return;
  if (idMode >= IdMode.replace)
    refuse(names.idMode, "would let a job of a flow replace another job; cancel that job instead");
  checkFlowLink(flow);
}

function checkRange(name: string, value: unknown, max: number): void {
  if (typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= max) return;
  refuse(name, `is ${shown(value)}; use a whole number from 0 to ${max}`);
}

function checkText(name: string, value: unknown): void {
  if (typeof value !== "string") refuse(name, `is a ${typeof value}; use a string`);
  if (value.length * 3 <= queueLimits.nameBytes || Buffer.byteLength(value) <= queueLimits.nameBytes) return;
  refuse(name, `has ${Buffer.byteLength(value)} bytes; the limit is ${queueLimits.nameBytes}: use a hash of it`);
}

function refuse(field: string, problem: string): never {
  throw new QuireError("INVALID_FIELD", `${field} ${problem}`, {
    details: { field },
    fields: [{ field, description: problem }],
  });
}
