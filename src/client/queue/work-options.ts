import { QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import { limits, queueLimits } from "../../base/limits.ts";
import { checkQueueGroupName } from "../../base/names.ts";
import {
  asOptions,
  type NamedQueueSetting,
  optionIn,
  QUEUE_OPTION_NAMES,
  queueSettingRows,
} from "../../base/queues/queue-setting-rows.ts";
import type { QueueSettings } from "../../base/queues/queue-settings.ts";
import { isNumeric } from "../../base/settings/setting-row.ts";
import { checkFilter } from "../options/filter-option.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import type { Job } from "./job.ts";

/**
 * The settings of a queue group. They are stored in the cluster, and apply to all of its workers. Settings that are
 * left out keep their values.
 */
export interface QueueOptions {
  /**
   * `key`: the jobs of a key run one after the other, in the order in which they were sent. A delayed job joins this
   * order when it is due. The order of a group cannot change. Default: `none`.
   */
  readonly order?: "none" | "key";
  /**
   * With `order: "key"`, whether the later jobs of a key `pass` a dead letter (default), or are on `hold` until it is
   * retried or discarded.
   */
  readonly afterDeadLetter?: "pass" | "hold";
  readonly retries?: QueueRetries;
  /** Keeps finished jobs with what their handlers have returned, for `Queue.job` and `Queue.result`. Off by default. */
  readonly keepFinished?: KeepFinished;
  /** The topic for dead letters, which is created when it is first needed. Default: `TOPIC.GROUP.dead`. */
  readonly deadLetterTopic?: string;
  /** What happens to a job that nobody has taken by its `expiresAt`. Default: `deadLetter`. */
  readonly onExpiry?: "deadLetter" | "discard";
  /** Limits for all workers together. */
  readonly limits?: QueueLimits;
  /**
   * Limits for each tenant, across all workers. The tenant of a job is its `tenant` or else its key. All jobs with
   * neither count as one tenant.
   */
  readonly tenantLimits?: QueueLimits;
  /**
   * Whether a job is sent only after its lease is on the disks of W replicas. No attempt is then uncounted when a
   * broker fails, and each job begins one commit later. Always so with an order or a limit. Default: false.
   */
  readonly strict?: boolean;
  /**
   * The time in milliseconds for which jobs may wait without a worker, at most 366 days. After it, retention discards
   * the group's jobs. 0: never. Setting it needs `alter` on the topic. Default: 0 if the creator of the group has that
   * permission, otherwise 35 days.
   */
  readonly abandonAfterMs?: number;
  /**
   * Only records that match are jobs; the brokers finish the others as `skipped`. `null`: no filter, the default. Only
   * `Queue.update` changes the filter of a group. Elsewhere, another filter than that of the group fails with
   * INCONSISTENT_GROUP.
   */
  readonly filter?: Filter | null;
}

export interface KeepFinished {
  /** The time in milliseconds for which a finished job is kept, at most 366 days. 0, the default, keeps none. */
  readonly ms?: number;
  /** The maximum size in each partition, from 256 KiB to 32 MiB. The oldest jobs are dropped first. Default: 8 MiB. */
  readonly bytes?: number;
}

export interface QueueRetries {
  /** The number of times that the handler may throw before the job is a dead letter. 1 to 1,000,000; default 3. */
  readonly attempts?: number;
  /**
   * The pause in milliseconds after the first failure. It doubles with each further one, and half of it is random.
   * Default: 1,000.
   */
  readonly delayMsMin?: number;
  /** The longest pause in milliseconds, at most 366 days. Default: one hour. */
  readonly delayMsMax?: number;
  /**
   * The number of times that a worker may die with the job before it is a dead letter. These do not count as
   * `attempts`. 2 to 1,000,000; default 10.
   */
  readonly lostLeases?: number;
}

export interface QueueLimits {
  /** The maximum number of jobs that run at the same time. 0, the default, for no limit. */
  readonly concurrency?: number;
  /** The maximum number of jobs that begin in `ratePeriodMs`, evenly spread. 0, the default, for no limit. */
  readonly rate?: number;
  /** 1 to 86,400,000; default 1,000. */
  readonly ratePeriodMs?: number;
}

export interface WorkOptions extends QueueOptions {
  /**
   * Whether the records that the handler sends through `job.tx` are committed together with the job's success. They are
   * then written exactly once, however often the job runs. Default: false.
   */
  readonly transactional?: boolean;
  /** The maximum number of handler calls that this worker runs at the same time. 1 to 100,000; default 1. */
  readonly concurrency?: number;
  /**
   * The time in milliseconds after which the jobs of a dead worker run elsewhere. It does not limit a handler. 500 to
   * 43,200,000; default 10,000.
   */
  readonly leaseMs?: number;
  /**
   * The time in milliseconds after which a job's signal is aborted and the attempt has failed. Default: 0, no limit.
   */
  readonly timeoutMs?: number;
  /** The time in milliseconds for which leases are renewed while the event loop is blocked. Default: 300,000. */
  readonly blockedMsMax?: number;
  /** Where a new group begins: at the oldest record (default), or with the records that are sent from now on. */
  readonly from?: "earliest" | "latest";
  /** Describes the worker to operators. Default: host name and process id. */
  readonly clientId?: string;
  /** If this signal is aborted, the worker closes. */
  readonly signal?: AbortSignal;
}

/** @internal */
export interface ResolvedWorkOptions {
  readonly topic: string;
  readonly group: string;
  readonly concurrency: number;
  readonly leaseMs: number;
  readonly timeoutMs: number;
  readonly blockedMsMax: number;
  readonly fromLatest: boolean;
  readonly isTransactional: boolean;
  /**
   * Whether the handler gets no value and reads `job.value` itself, so that it can catch the error of the serializer.
   */
  readonly defersValue?: true;
  /**
   * Whether nobody waits for a job any more. It is then done without a check of its schema, which would return a newer
   * version again and again.
   */
  readonly isObsolete?: (job: Job<unknown>) => boolean;
  /** Called for a job that does not fit the schema, before `onInvalid` applies. */
  readonly reportInvalid?: (job: Job<unknown>, error: QuireError) => Promise<void>;
  /** Undefined for the default, which is `ClientPorts.processName`. */
  readonly clientId: string | undefined;
  readonly signal: AbortSignal | undefined;
  readonly settings: Partial<QueueSettings>;
}

const TIMER_MS_MAX = 2 ** 31 - 1;
/** @internal */
export const CONCURRENCY_MAX = 100_000;
const NUMBERS = {
  concurrency: { value: 1, min: 1, max: CONCURRENCY_MAX },
  leaseMs: { value: queueLimits.leaseMs, min: queueLimits.leaseMsMin, max: queueLimits.leaseMsMax },
  timeoutMs: { value: 0, min: 0, max: TIMER_MS_MAX },
  blockedMsMax: { value: 300_000, min: 0, max: TIMER_MS_MAX },
} as const;
/** @internal */
export const WORK_NAMES = [
  ...QUEUE_OPTION_NAMES,
  ...Object.keys(NUMBERS),
  "from",
  "transactional",
  "clientId",
  "signal",
];

/** @throws QuireError INVALID_NAME, INVALID_SETTING @internal */
export function resolveWorkOptions(topic: string, group: string, given: WorkOptions): ResolvedWorkOptions {
  checkQueueName(group);
  checkNames("work", given, WORK_NAMES);
  const numberFor = (name: keyof typeof NUMBERS): number =>
    checkNumber(name, given[name] ?? NUMBERS[name].value, NUMBERS[name]);
  const { clientId, signal, transactional = false } = given;
  if (typeof transactional !== "boolean")
    refuse("transactional", `transactional is ${JSON.stringify(transactional)}; use true or false`);
  if (signal !== undefined && typeof signal?.addEventListener !== "function")
    refuse("signal", "signal must be an AbortSignal, such as controller.signal");
  if (clientId !== undefined && (typeof clientId !== "string" || clientId.length > limits.topicNameLength))
    refuse("clientId", `clientId must be a text of at most ${limits.topicNameLength} characters`);
  return {
    topic,
    group,
    concurrency: numberFor("concurrency"),
    leaseMs: numberFor("leaseMs"),
    timeoutMs: numberFor("timeoutMs"),
    blockedMsMax: numberFor("blockedMsMax"),
    fromLatest: isSecond("from", given.from, ["earliest", "latest"]) ?? false,
    isTransactional: transactional,
    clientId,
    signal,
    settings: settingsOf(given),
  };
}

/** @throws QuireError INVALID_NAME @internal */
export function checkQueueName(group: string): void {
  if (typeof group !== "string")
    throw new QuireError("INVALID_NAME", `the name of a group must be a string, not ${typeof group}`);
  checkQueueGroupName(group);
}

/** Returns the settings that the options name. @throws QuireError INVALID_SETTING @internal */
export function settingsOf(options: QueueOptions): Partial<QueueSettings> {
  for (const [name, parts] of Object.entries(PARTS_OF_OPTIONS)) {
    const given: unknown = Reflect.get(options, name);
    if (typeof parts === "object" && given !== undefined) checkNames(name, given as object, Object.keys(parts));
  }
  const entries = queueSettingRows.flatMap((row) => {
    const given = optionIn(options, row);
    return given === undefined ? [] : [[row.name, checkedSetting(row, given)]];
  });
  if (options.afterDeadLetter === "hold" && options.order === "none")
    refuse("afterDeadLetter", 'afterDeadLetter "hold" needs order "key"');
  const filter = options.filter === null ? {} : checkFilter(options.filter);
  return { ...Object.fromEntries(entries), ...(filter !== undefined && { filter }) };
}

const PARTS_OF_OPTIONS = asOptions(() => true);

function checkedSetting(row: NamedQueueSetting, given: unknown): unknown {
  const name = row.option.join(".");
  if (isNumeric(row)) return checkNumber(name, given, row.bounds);
  if (row.kind === "choice") return isSecond(name, given as string, row.choices as readonly [string, string]);
  if (row.kind === "text" && typeof given !== "string") refuse(name, `${name} must be the name of a topic`);
  if (row.kind === "boolean" && typeof given !== "boolean")
    refuse(name, `${name} is ${JSON.stringify(given)}; use true or false`);
  return given;
}

/**
 * The settings that only the cluster can check, because they depend on stored ones: their names in the protocol, and as
 * options.
 */
const OPTION_BY_SETTING: Readonly<Record<string, readonly [option: string, shown: string]>> = {
  hold_keys: ["afterDeadLetter", 'afterDeadLetter "hold"'],
  retry_delay_ms_min: ["retries.delayMsMin", "retries.delayMsMin"],
  dead_letter_topic: ["deadLetterTopic", "deadLetterTopic"],
};

/** Throws an error of `ConfigureQueue` again, with the name of the option instead of that in the protocol. @internal */
export function rethrowWithOptionName(thrown: unknown): never {
  if (!(thrown instanceof QuireError)) throw thrown;
  const setting = String(thrown.details["setting"]);
  const [option, shown] = OPTION_BY_SETTING[setting] ?? [];
  if (option === undefined || shown === undefined) throw thrown;
  return refuse(option, thrown.message.replace(setting, shown));
}

/** Returns whether `value` is the second of two choices; undefined if it is not given. @internal */
export function isSecond(
  name: string,
  value: string | undefined,
  [first, second]: readonly [string, string],
): boolean | undefined {
  if (value === undefined) return undefined;
  if (value !== first && value !== second)
    refuse(name, `${name} is ${JSON.stringify(value)}; use "${first}" or "${second}"`);
  return value === second;
}
