/** The settings of a queue group. `queue-setting-rows.ts` and `QueueSettings` in queue.proto describe each of them. */

import { QuireError } from "../errors.ts";
import type { Filter } from "../filters/filter.ts";
import { limits } from "../limits.ts";
import { checkTopicName } from "../names.ts";
import { snakeCase } from "../settings/setting-row.ts";
import type { Abandoning } from "./abandonment-rules.ts";
import { QUEUE_NUMBERS } from "./queue-setting-rows.ts";

export interface QueueSettings extends Abandoning {
  readonly orderByKey: boolean;
  readonly holdKeys: boolean;
  readonly failuresMax: number;
  readonly retryDelayMsMin: number;
  readonly retryDelayMsMax: number;
  readonly lostLeasesMax: number;
  readonly deadLetterTopic: string;
  readonly discardExpired: boolean;
  readonly concurrencyMax: number;
  readonly rateMax: number;
  readonly ratePeriodMs: number;
  /** These three are absent until they are set. */
  readonly tenantConcurrencyMax?: number;
  readonly tenantRateMax?: number;
  readonly tenantRatePeriodMs?: number;
  readonly strict: boolean;
  readonly paused: boolean;
  /** Absent means the default. */
  readonly keepFinishedMs?: number;
  readonly keepFinishedBytes?: number;
  /** In normal form; absent if every record is a job. In a change, `{}` stands for no filter. */
  readonly filter?: Filter;
}

/**
 * Committed metadata may have a lower number than a request may ask for. Refusing it during a replay would give later
 * groups other ids.
 */
const STORED_NUMBERS = { ...QUEUE_NUMBERS, lostLeasesMax: { ...QUEUE_NUMBERS.lostLeasesMax, min: 1 } };

const DEAD_LETTER_SUFFIX = ".dead";

export const defaultQueueSettings = (topic: string, group: string): QueueSettings => ({
  orderByKey: false,
  holdKeys: false,
  failuresMax: QUEUE_NUMBERS.failuresMax.value,
  retryDelayMsMin: QUEUE_NUMBERS.retryDelayMsMin.value,
  retryDelayMsMax: QUEUE_NUMBERS.retryDelayMsMax.value,
  lostLeasesMax: QUEUE_NUMBERS.lostLeasesMax.value,
  deadLetterTopic:
    `${topic}.${group}`.slice(0, limits.topicNameLength - DEAD_LETTER_SUFFIX.length) + DEAD_LETTER_SUFFIX,
  discardExpired: false,
  concurrencyMax: QUEUE_NUMBERS.concurrencyMax.value,
  rateMax: QUEUE_NUMBERS.rateMax.value,
  ratePeriodMs: QUEUE_NUMBERS.ratePeriodMs.value,
  strict: false,
  paused: false,
});

/** Whether the group has a limit that counts across all partitions. */
export const isLimited = ({ concurrencyMax, rateMax }: QueueSettings): boolean => concurrencyMax > 0 || rateMax > 0;

export const hasTenantLimits = ({ tenantConcurrencyMax = 0, tenantRateMax = 0 }: Partial<QueueSettings>): boolean =>
  tenantConcurrencyMax > 0 || tenantRateMax > 0;

/**
 * Whether a job is sent only after its lease is committed. Order and limits depend on it, because a new leader must
 * know every running job.
 */
export const isStrict = (settings: QueueSettings): boolean =>
  settings.strict || settings.orderByKey || isLimited(settings) || hasTenantLimits(settings);

/** Returns how long and how many finished jobs a group keeps, with the defaults. */
export const keepingOf = ({
  keepFinishedMs = 0,
  keepFinishedBytes = QUEUE_NUMBERS.keepFinishedBytes.value,
}: Pick<QueueSettings, "keepFinishedMs" | "keepFinishedBytes">) => ({ keepFinishedMs, keepFinishedBytes });

/** Checks the numbers of a request. @throws QuireError INVALID_SETTING */
export function checkQueueNumbers(given: Partial<QueueSettings>): void {
  for (const [name, bounds] of Object.entries(QUEUE_NUMBERS)) if (name in given) checkNumber(given, name, bounds);
}

/** Checks the settings that a metadata command would leave. @throws QuireError INVALID_SETTING, INVALID_NAME */
export function checkQueueSettings(settings: QueueSettings, topic: string): void {
  for (const [name, bounds] of Object.entries(STORED_NUMBERS))
    checkNumber({ [name]: bounds.value, ...settings }, name, bounds);
  const { retryDelayMsMin, retryDelayMsMax, deadLetterTopic, holdKeys, orderByKey } = settings;
  if (retryDelayMsMin > retryDelayMsMax)
    refuse("retryDelayMsMin", `is ${retryDelayMsMin}; it must not exceed the longest delay, ${retryDelayMsMax}`);
  if (holdKeys && !orderByKey) refuse("holdKeys", "is set, but the group is not ordered by key; set both, or neither");
  checkTopicName(deadLetterTopic);
  if (deadLetterTopic === topic)
    refuse(
      "deadLetterTopic",
      `is ${topic}, the topic of the jobs, where dead letters would run again; name another topic`,
    );
}

function checkNumber(
  settings: Partial<QueueSettings>,
  name: string,
  { min, max }: { readonly min: number; readonly max: number },
): void {
  const value = settings[name as keyof typeof QUEUE_NUMBERS] as number;
  if (!Number.isInteger(value) || value < min || value > max)
    refuse(name, `is ${value}; use a whole number from ${min} to ${max}`);
}

function refuse(name: string, problem: string): never {
  const setting = snakeCase(name);
  throw new QuireError("INVALID_SETTING", `${setting} ${problem}`, {
    details: { setting },
    fields: [{ field: `settings.${setting}`, description: problem }],
  });
}
