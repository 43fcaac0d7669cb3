/** The settings of a queue group as options of commands. */

import type { InferredOptionTypes } from "yargs";
import { unreachable } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import {
  asOptions,
  type NamedQueueSetting,
  type QueueSettingTable,
  queueSettingRows,
} from "../../base/queues/queue-setting-rows.ts";
import type { SettingFlag } from "../../base/settings/setting-row.ts";
import { formatBytes, formatDuration } from "../../base/text/exact-units.ts";
import type { NumberBounds } from "../../base/topics/number-bounds.ts";
import type { QueueOptions, QueueSummary } from "../../client/index.ts";
import { filterOf, filterOptions } from "./filter-options.ts";
import { durationWithin, numberWithin } from "./job-options.ts";
import { flagOptions } from "./setting-flags.ts";
import { sizeOf } from "./unit-options.ts";

/** The help begins with retries and limits. */
const isFirst = ({ option: [name] }: NamedQueueSetting): boolean =>
  ["retries", "limits", "tenantLimits"].includes(name);

export const queueSettingOptions = {
  ...flagOptions<QueueSettingTable>([...queueSettingRows.filter(isFirst), ...queueSettingRows]),
  ...filterOptions,
  "remove-filter": { type: "boolean", describe: "Make every record a job again" },
} as const;

/**
 * Returns the filter that the flags ask for. `--key` and `--where` replace the whole filter. @throws QuireError
 * INVALID_FIELD
 */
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

/** Returns the value of an option as the client takes it. @throws QuireError INVALID_FIELD */
function parsed(row: NamedQueueSetting, { name, choices }: SettingFlag, given: unknown): unknown {
  switch (row.kind) {
    case "count":
      return numberWithin(name, Number(given), row.bounds);
    case "duration":
      return durationWithin(name, String(given), row.bounds);
    case "size":
      return sizeWithin(name, String(given), row.bounds);
    case "choice":
      return row.choices[(choices ?? row.choices).indexOf(String(given))];
    case "boolean":
      return given === choices?.[0];
    case "text":
      return given;
    default:
      return unreachable(row);
  }
}

function sizeWithin(flag: string, text: string, { min, max }: NumberBounds): number {
  const bytes = sizeOf(flag, text) ?? 0;
  if (bytes >= min && bytes <= max) return bytes;
  throw new QuireError(
    "INVALID_FIELD",
    `--${flag} ${text} is not a size from ${formatBytes(min)} to ${formatBytes(max)}`,
  );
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
  const named = asOptions((row) => {
    const given: unknown = row.flag && Reflect.get(args, row.flag.name);
    return row.flag === undefined || given === undefined ? undefined : parsed(row, row.flag, given);
  });
  return { ...named, ...filterChange(args) };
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
