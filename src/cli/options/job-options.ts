/** Options whose values belong to jobs: priorities, durations, and the places of single jobs. */
import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import { formatDuration } from "../../base/text/exact-units.ts";
import type { JobPlace } from "../../client/index.ts";
import { durationOf } from "./unit-options.ts";

interface Bounds {
  readonly min: number;
  readonly max: number;
}

export const priorityOption = {
  priority: {
    type: "number",
    requiresArg: true,
    describe: "Priority for queue groups, from 0 (default) to 9, which is delivered first",
  },
} as const;

/** @throws QuireError INVALID_FIELD */
export function numberWithin(flag: string, value: number | undefined, { min, max }: Bounds): number | undefined {
  if (value === undefined || (value >= min && value <= max)) return value;
  throw new QuireError(
    "INVALID_FIELD",
    `--${flag} ${value} is not a number from ${min} to ${max.toLocaleString("en")}`,
  );
}

/** @throws QuireError INVALID_FIELD */
export const priorityOf = (given: number | undefined): number | undefined =>
  numberWithin("priority", given, { min: 0, max: queueLimits.priority });

/**
 * Returns a duration in milliseconds. It needs a unit, because a plain number would count as milliseconds, and many
 * people mean seconds.
 *
 * @throws QuireError INVALID_FIELD
 */
export function durationWithin(flag: string, text: string | undefined, { min, max }: Bounds): number | undefined {
  if (text === undefined) return undefined;
  const ms = durationOf(flag, text);
  if (ms !== undefined && ms > 0 && !/[a-z]/i.test(text)) {
    throw new QuireError(
      "INVALID_FIELD",
      `--${flag} ${text} has no unit; write it as ${text}s, ${text}min or ${text}ms`,
    );
  }
  if (ms !== undefined && ms >= min && ms <= max) return ms;
  const range = [min, max].map((bound) => formatDuration(bound).replace(" ", "")).join(" to ");
  throw new QuireError("INVALID_FIELD", `--${flag} ${text} is not a duration from ${range}`);
}

/** Parses `3:1200`. @throws QuireError INVALID_FIELD */
export function parsePlace(text: string): JobPlace {
  const [, partition, offset] = /^(\d{1,9}):(\d{1,15})$/.exec(text) ?? [];
  if (partition !== undefined) return { partition: Number(partition), offset: Number(offset) };
  throw new QuireError(
    "INVALID_FIELD",
    `--job ${text} is not a partition and an offset, such as 3:1200; quire queue jobs shows them in the column JOB`,
  );
}

export const whichJobOptions = {
  id: { type: "string", requiresArg: true, conflicts: "job", describe: "The job id that the producer has given" },
  job: { type: "string", requiresArg: true, describe: "The partition and offset of the job, such as 3:1200" },
} as const;

/** @throws QuireError INVALID_FIELD */
export function jobOf({
  id,
  job,
}: {
  readonly id: string | undefined;
  readonly job: string | undefined;
}): string | JobPlace {
  if (job !== undefined) return parsePlace(job);
  if (id !== undefined && id !== "") return id;
  throw new QuireError("INVALID_FIELD", "no job is named; give --id JOB_ID or --job PARTITION:OFFSET");
}
