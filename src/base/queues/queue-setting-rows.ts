import { KIB, MIB, queueLimits } from "../limits.ts";
import { isNumeric, namedRows, type SettingRow } from "../settings/setting-row.ts";
import { resultLimits } from "./job-results.ts";

/** The field in the console's form. */
export interface SettingField {
  /** The title of its part of the form. */
  readonly part: string;
  readonly label: string;
  /** The meaning of an empty field, which stands for 0 in a number. */
  readonly placeholder?: string;
  /** The texts of the choices, or of false and true. */
  readonly options?: readonly [string, string];
  readonly isLast?: true;
}

/** A choice is stored as a boolean, which is true for the second one. */
export type QueueSettingRow = SettingRow & {
  /** The place in `QueueOptions`. */
  readonly option: readonly [string] | readonly [group: string, part: string];
  /** The default of a number. */
  readonly value?: number;
  /** Present if a group lacks the setting until it is set. */
  readonly isOptional?: true;
  readonly form?: SettingField;
};

const UP_TO_A_YEAR = { kind: "duration", bounds: { min: 0, max: queueLimits.delayMs } } as const;
const RETRY_DELAY = { kind: "duration", bounds: { min: 1, max: queueLimits.delayMs } } as const;
const CONCURRENCY = { kind: "count", bounds: { min: 0, max: 1_000_000 }, value: 0 } as const;
const RATE = { kind: "count", bounds: { min: 0, max: 1_000_000_000 }, value: 0 } as const;
const RATE_PERIOD = { kind: "duration", bounds: { min: 1, max: 86_400_000 }, value: 1_000 } as const;

/** In the order of a cluster file. */
const table = {
  orderByKey: {
    option: ["order"],
    kind: "choice",
    choices: ["none", "key"],
    doc: "Whether the jobs of a key run one after another. It cannot change.",
  },
  holdKeys: {
    option: ["afterDeadLetter"],
    kind: "choice",
    choices: ["pass", "hold"],
    doc: "Whether the later jobs of a key pass a dead letter, or wait.",
    flag: {
      name: "after-dead-letter",
      help: "In a group that is ordered by key: whether the later jobs of a key pass a dead letter, or wait",
    },
    form: { part: "Dead letters", label: "Later jobs of the key", options: ["pass", "wait"], isLast: true },
  },
  failuresMax: {
    option: ["retries", "attempts"],
    kind: "count",
    bounds: { min: 1, max: 1_000_000 },
    value: 3,
    doc: "The failures after which a job is a dead letter.",
    flag: { name: "attempts", help: "Number of failures after which a job is a dead letter" },
    form: { part: "Retries", label: "Attempts" },
  },
  retryDelayMsMin: {
    option: ["retries", "delayMsMin"],
    ...RETRY_DELAY,
    value: 1_000,
    doc: "The pause after the first failure.",
    flag: {
      name: "retry-delay-min",
      help: "Pause after the first failure, such as 1s. It doubles with each further one",
    },
    form: { part: "Retries", label: "First delay" },
  },
  retryDelayMsMax: {
    option: ["retries", "delayMsMax"],
    ...RETRY_DELAY,
    value: 3_600_000,
    doc: "The longest pause after a failure.",
    flag: { name: "retry-delay-max", help: "Longest pause after a failure, such as 1h" },
    form: { part: "Retries", label: "Longest delay" },
  },
  lostLeasesMax: {
    option: ["retries", "lostLeases"],
    kind: "count",
    // With 1, no job would run alone before its last attempt, and one crash would make dead letters of all jobs that
    // the worker has fetched.
    bounds: { min: 2, max: 1_000_000 },
    value: 10,
    doc: "The workers that may die with a job before it is a dead letter.",
    flag: { name: "lost-leases", help: "Number of workers that may die with a job before it is a dead letter" },
    form: { part: "Retries", label: "Lost leases" },
  },
  deadLetterTopic: {
    option: ["deadLetterTopic"],
    kind: "text",
    doc: "The topic to which dead letters are written.",
    flag: { name: "dead-letter-topic", help: "Topic to which dead letters are written" },
    form: { part: "Dead letters", label: "Topic" },
  },
  discardExpired: {
    option: ["onExpiry"],
    kind: "choice",
    choices: ["deadLetter", "discard"],
    doc: "What happens to a job that expires.",
    flag: { name: "on-expiry", choices: ["dead-letter", "discard"], help: "What happens to a job that expires" },
    form: { part: "Dead letters", label: "Expired jobs", options: ["become dead letters", "are discarded"] },
  },
  concurrencyMax: {
    option: ["limits", "concurrency"],
    ...CONCURRENCY,
    doc: "The maximum number of running jobs of the group. 0: no limit.",
    flag: { name: "concurrency", help: "Maximum number of jobs that all workers together run. 0: no limit" },
    form: { part: "Limits of the group", label: "Jobs at once", placeholder: "no limit" },
  },
  rateMax: {
    option: ["limits", "rate"],
    ...RATE,
    doc: "The maximum number of jobs of the group that begin in a period. 0: no limit.",
    flag: { name: "rate", help: "Maximum number of jobs that begin in --rate-period. 0: no limit" },
    form: { part: "Limits of the group", label: "Starts per period", placeholder: "no limit" },
  },
  ratePeriodMs: {
    option: ["limits", "ratePeriodMs"],
    ...RATE_PERIOD,
    doc: "The period of rate.",
    flag: { name: "rate-period", help: "The period of --rate, such as 1min" },
    form: { part: "Limits of the group", label: "Period" },
  },
  tenantConcurrencyMax: {
    option: ["tenantLimits", "concurrency"],
    ...CONCURRENCY,
    isOptional: true,
    doc: "The maximum number of running jobs of each tenant. 0: no limit.",
    flag: { name: "tenant-concurrency", help: "Like --concurrency, for each tenant or key" },
    form: { part: "Limits of each tenant", label: "Jobs at once", placeholder: "no limit" },
  },
  tenantRateMax: {
    option: ["tenantLimits", "rate"],
    ...RATE,
    isOptional: true,
    doc: "The maximum number of jobs of each tenant that begin in a period. 0: no limit.",
    flag: { name: "tenant-rate", help: "Like --rate, for each tenant or key" },
    form: { part: "Limits of each tenant", label: "Starts per period", placeholder: "no limit" },
  },
  tenantRatePeriodMs: {
    option: ["tenantLimits", "ratePeriodMs"],
    ...RATE_PERIOD,
    isOptional: true,
    doc: "The period of rate.",
    flag: { name: "tenant-rate-period", help: "The period of --tenant-rate, such as 1min" },
    form: { part: "Limits of each tenant", label: "Period" },
  },
  strict: {
    option: ["strict"],
    kind: "boolean",
    doc: "Whether a job is sent only after its lease is committed.",
    flag: { name: "strict", choices: ["yes", "no"], help: "Whether a job is sent only after its lease is committed" },
    form: {
      part: "Workers",
      label: "Commit each lease first (strict)",
      options: ["only with an order or a limit", "always"],
      isLast: true,
    },
  },
  abandonAfterMs: {
    option: ["abandonAfterMs"],
    ...UP_TO_A_YEAR,
    value: 0,
    isOptional: true,
    doc: "How long jobs may wait without a worker before retention discards them. 0: forever.",
    flag: {
      name: "abandon-after",
      help: "Time for which jobs may wait without a worker before retention discards them, such as 35d. 0: never",
    },
    form: { part: "Workers", label: "Abandon without a worker after", placeholder: "never" },
  },
  keepFinishedMs: {
    option: ["keepFinished", "ms"],
    ...UP_TO_A_YEAR,
    value: 0,
    isOptional: true,
    doc: "How long finished jobs and their results are kept.",
    flag: {
      name: "keep-finished",
      help: "Time for which finished jobs and their results are kept, such as 1h. 0: none are kept",
    },
    form: { part: "Finished jobs and their results", label: "Keep for", placeholder: "not kept" },
  },
  keepFinishedBytes: {
    option: ["keepFinished", "bytes"],
    kind: "size",
    bounds: { min: 256 * KIB, max: resultLimits.finishedBytesPerPartition },
    value: 8 * MIB,
    isOptional: true,
    doc: "Their maximum size in each partition.",
    flag: { name: "keep-finished-size", help: "Maximum size of these jobs in each partition, such as 16MiB" },
    form: { part: "Finished jobs and their results", label: "Size per partition" },
  },
} as const satisfies Readonly<Record<string, QueueSettingRow>>;

export type QueueSettingTable = typeof table;
export type QueueSettingName = keyof QueueSettingTable;
type NumericName = {
  [Name in QueueSettingName]: QueueSettingTable[Name] extends { readonly value: number } ? Name : never;
}[QueueSettingName];

export const queueSettingRows = namedRows<QueueSettingName, QueueSettingRow>(table);
export type NamedQueueSetting = (typeof queueSettingRows)[number];

/** The names in `QueueOptions`. */
export const QUEUE_OPTION_NAMES: readonly string[] = [
  ...new Set(queueSettingRows.map(({ option }) => option[0])),
  "filter",
];

/** The defaults and bounds of the settings that are numbers. */
export const QUEUE_NUMBERS = Object.fromEntries(
  queueSettingRows.filter(isNumeric).map(({ name, value, bounds }) => [name, { value, ...bounds }]),
) as Readonly<Record<NumericName, { readonly value: number; readonly min: number; readonly max: number }>>;

/** The defaults of the settings that a group lacks until they are set. */
export const UNSET_QUEUE_NUMBERS: Readonly<Partial<Record<NumericName, number>>> = Object.fromEntries(
  queueSettingRows.flatMap(({ name, isOptional, value }) => (isOptional ? [[name, value]] : [])),
);

/** Returns an object like `QueueOptions` with a value for each row. It leaves out undefined values. */
export function asOptions<Value>(
  valueFor: (row: NamedQueueSetting) => Value | undefined,
): Record<string, Value | Record<string, Value>> {
  const options: Record<string, Value | Record<string, Value>> = {};
  for (const row of queueSettingRows) {
    const value = valueFor(row);
    const [name, part] = row.option;
    if (value === undefined) continue;
    options[name] = part === undefined ? value : { ...(options[name] as object | undefined), [part]: value };
  }
  return options;
}

/** Returns the value of a row in an object like `QueueOptions`. */
export function optionIn(options: object, { option: [name, part] }: Pick<QueueSettingRow, "option">): unknown {
  const value: unknown = Reflect.get(options, name);
  return part === undefined ? value : (value as Record<string, unknown> | undefined)?.[part];
}
