/** The settings of a queue group as options of commands. */

import type { InferredOptionTypes } from "yargs";
import { QuireError } from "../../base/errors.js";
import { ifGiven } from "../../base/if-given.js";
import { QUEUE_NUMBERS } from "../../base/queues/queue-settings.js";
import { formatBytes, formatDuration } from "../../base/text/exact-units.js";
import type { QueueOptions, QueueSummary } from "../../client/index.js";
import { filterOf, filterOptions } from "./filter-options.js";
import { durationWithin, numberWithin } from "./job-options.js";
import { sizeOf } from "./unit-options.js";

const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const;
const number = (describe: string) => ({ type: "number", requiresArg: true, describe }) as const;

export const queueSettingOptions = {
  attempts: number("Number of failures after which a job is a dead letter"),
  "retry-delay-min": text("Pause after the first failure, such as 1s. It doubles with each further one"),
  "retry-delay-max": text("Longest pause after a failure, such as 1h"),
  "lost-leases": number("Number of workers that may die with a job before it is a dead letter"),
  concurrency: number("Maximum number of jobs that all workers together run. 0: no limit"),
  rate: number("Maximum number of jobs that begin in --rate-period. 0: no limit"),
  "rate-period": text("The period of --rate, such as 1min"),
  "tenant-concurrency": number("Like --concurrency, for each tenant or key"),
  "tenant-rate": number("Like --rate, for each tenant or key"),
  "tenant-rate-period": text("The period of --tenant-rate, such as 1min"),
  "after-dead-letter": {
    choices: ["pass", "hold"],
    requiresArg: true,
    describe: "In a group that is ordered by key: whether the later jobs of a key pass a dead letter, or wait",
  },
  "dead-letter-topic": text("Topic to which dead letters are written"),
  "on-expiry": {
    choices: ["dead-letter", "discard"],
    requiresArg: true,
    describe: "What happens to a job that expires",
  },
  strict: {
    choices: ["yes", "no"],
    requiresArg: true,
    describe: "Whether a job is sent only after its lease is committed",
  },
  "abandon-after": text(
    "Time for which jobs may wait without a worker before retention discards them, such as 35d. 0: never",
  ),
  "keep-finished": text("Time for which finished jobs and their results are kept, such as 1h. 0: none are kept"),
  "keep-finished-size": text("Maximum size of these jobs in each partition, such as 16MiB"),
  ...filterOptions,
  "remove-filter": { type: "boolean", describe: "Make every record a job again" },
} as const;

/** `--key` and `--where` replace the whole filter. @throws QuireError INVALID_FIELD */
function filterChange(args: InferredOptionTypes<typeof queueSettingOptions>): Pick<QueueOptions, "filter"> {
  const named = filterOf(args);
  if (args["remove-filter"] !== true) return named;
  if (named.filter !== undefined)
    throw new QuireError(
      "INVALID_FIELD",
      "--remove-filter excludes --key and --where; a new filter replaces the old one",
    );
  return { filter: null };
}

/** @throws QuireError INVALID_FIELD */
function keepingChange({
  "keep-finished": time,
  "keep-finished-size": size,
}: InferredOptionTypes<typeof queueSettingOptions>): QueueOptions {
  if (time === undefined && size === undefined) return {};
  const { min, max } = QUEUE_NUMBERS.keepFinishedBytes;
  const bytes = size === undefined ? undefined : (sizeOf("keep-finished-size", size) ?? 0);
  if (bytes !== undefined && (bytes < min || bytes > max)) {
    throw new QuireError(
      "INVALID_FIELD",
      `--keep-finished-size ${size} is not a size from ${formatBytes(min)} to ${formatBytes(max)}`,
    );
  }
  return {
    keepFinished: {
      ...ifGiven("ms", durationWithin("keep-finished", time, QUEUE_NUMBERS.keepFinishedMs)),
      ...ifGiven("bytes", bytes),
    },
  };
}

/** Like `namedQueueSettings`, but requires at least one. @throws QuireError INVALID_FIELD */
export function queueSettingsFrom(args: InferredOptionTypes<typeof queueSettingOptions>): QueueOptions {
  if (Object.keys(queueSettingOptions).every((name) => args[name as keyof typeof args] === undefined)) {
    throw new QuireError("INVALID_FIELD", "nothing to change; name a setting, such as --attempts 5");
  }
  return namedQueueSettings(args);
}

/** Returns the settings that the options name. @throws QuireError INVALID_FIELD */
export function namedQueueSettings(args: InferredOptionTypes<typeof queueSettingOptions>): QueueOptions {
  return {
    retries: {
      ...ifGiven("attempts", numberWithin("attempts", args.attempts, QUEUE_NUMBERS.failuresMax)),
      ...ifGiven(
        "delayMsMin",
        durationWithin("retry-delay-min", args["retry-delay-min"], QUEUE_NUMBERS.retryDelayMsMin),
      ),
      ...ifGiven(
        "delayMsMax",
        durationWithin("retry-delay-max", args["retry-delay-max"], QUEUE_NUMBERS.retryDelayMsMax),
      ),
      ...ifGiven("lostLeases", numberWithin("lost-leases", args["lost-leases"], QUEUE_NUMBERS.lostLeasesMax)),
    },
    limits: {
      ...ifGiven("concurrency", numberWithin("concurrency", args.concurrency, QUEUE_NUMBERS.concurrencyMax)),
      ...ifGiven("rate", numberWithin("rate", args.rate, QUEUE_NUMBERS.rateMax)),
      ...ifGiven("ratePeriodMs", durationWithin("rate-period", args["rate-period"], QUEUE_NUMBERS.ratePeriodMs)),
    },
    tenantLimits: {
      ...ifGiven(
        "concurrency",
        numberWithin("tenant-concurrency", args["tenant-concurrency"], QUEUE_NUMBERS.tenantConcurrencyMax),
      ),
      ...ifGiven("rate", numberWithin("tenant-rate", args["tenant-rate"], QUEUE_NUMBERS.tenantRateMax)),
      ...ifGiven(
        "ratePeriodMs",
        durationWithin("tenant-rate-period", args["tenant-rate-period"], QUEUE_NUMBERS.tenantRatePeriodMs),
      ),
    },
    ...ifGiven("afterDeadLetter", args["after-dead-letter"]),
    ...ifGiven("deadLetterTopic", args["dead-letter-topic"]),
    ...ifGiven("onExpiry", args["on-expiry"] === "dead-letter" ? ("deadLetter" as const) : args["on-expiry"]),
    ...ifGiven("strict", args.strict && args.strict === "yes"),
    ...ifGiven("abandonAfterMs", durationWithin("abandon-after", args["abandon-after"], QUEUE_NUMBERS.abandonAfterMs)),
    ...keepingChange(args),
    ...filterChange(args),
  };
}

/**
 * Refuses a change that contradicts the other settings. The cluster refuses it too, but with the names of the protocol
 * instead of those of the options.
 *
 * @throws QuireError INVALID_FIELD
 */
export function checkQueueChange(
  queue: Pick<QueueSummary, "group" | "order"> & { retries: { delayMsMin: number; delayMsMax: number } },
  change: QueueOptions,
): void {
  const { delayMsMin, delayMsMax } = { ...queue.retries, ...change.retries };
  if (delayMsMin > delayMsMax) {
    const problem =
      `the first retry delay (${formatDuration(delayMsMin)}) would ` +
      `exceed the longest (${formatDuration(delayMsMax)})`;
    throw new QuireError("INVALID_FIELD", `${problem}; give both --retry-delay-min and --retry-delay-max`);
  }
  if (change.afterDeadLetter === "hold" && queue.order !== "key") {
    throw new QuireError(
      "INVALID_FIELD",
      `--after-dead-letter hold needs a group that is ordered by key, and ${queue.group} has no order`,
    );
  }
}
