/** What the commands for schedules share. */
import type { ScheduleDescription } from "../../client/index.ts";
import { formatClock, formatDay } from "../../console/web/model/format.ts";
import { formatFromNow } from "../../console/web/model/queues.ts";
import { bytesField } from "../lines/json-record.ts";
import { topicArgument } from "../options/shared-options.ts";

export const scheduleArguments = {
  ...topicArgument,
  name: { type: "string", demandOption: true, describe: "Name of the schedule" },
} as const;

/** Every schedule has the same fields. Keys and values are text or base64, as in `quire consume --json`. */
export function scheduleJson({
  keyBytes,
  valueBytes,
  headers: _headers,
  tenant: _tenant,
  ...schedule
}: ScheduleDescription): object {
  return {
    ...Object.fromEntries(
      Object.entries({ ...schedule, problem: schedule.problem, heldBy: schedule.heldBy }).map(([name, value]) => [
        name,
        value ?? null,
      ]),
    ),
    ...bytesField("key", keyBytes && Buffer.from(keyBytes)),
    ...bytesField("value", valueBytes && Buffer.from(valueBytes)),
  };
}

/** `28 Dec 2026 08:30:00 (in 3 d)`, in local time. */
export function formatNext({ nextMs, problem, heldBy }: ScheduleDescription, nowMs: number): string {
  if (heldBy !== undefined) return "held back";
  if (nextMs === undefined) return problem === undefined ? "never" : "held";
  return `${formatDay(nextMs, "local")} ${formatClock(nextMs, "local")} (${formatFromNow(nextMs, nowMs)})`;
}
