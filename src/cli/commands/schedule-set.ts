import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { queueLimits } from "../../base/limits.ts";
import { MISSED_OCCURRENCES, SCHEDULE_OVERLAPS } from "../../base/queues/schedule-rules.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { ScheduleOptions } from "../../client/index.ts";
import { formatRecurrence } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { durationWithin, priorityOf, priorityOption } from "../options/job-options.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { formatNext, scheduleArguments, scheduleJson } from "../queues/schedule-output.ts";

const INTERVAL_MS = { min: queueLimits.scheduleIntervalMsMin, max: queueLimits.delayMs };

export const scheduleSetCommand = command({
  usage: "schedule set <topic> <name>",
  summary: "Let the cluster append a record again and again. Replaces a schedule with the same name",
  positionals: scheduleArguments,
  options: {
    cron: {
      type: "string",
      requiresArg: true,
      conflicts: "every",
      describe: "Minute, hour, day of the month, month and day of the week, in quotes",
    },
    "time-zone": {
      type: "string",
      requiresArg: true,
      conflicts: "every",
      describe: "Time zone of --cron, such as Europe/Berlin. Default: UTC",
    },
    every: { type: "string", requiresArg: true, describe: "Interval, such as 5min. It counts from now" },
    overlap: {
      choices: SCHEDULE_OVERLAPS,
      default: "allow" as const,
      describe: "What an occurrence does while the previous job is unfinished",
    },
    missed: {
      choices: MISSED_OCCURRENCES,
      default: "recent" as const,
      describe: "Occurrences to append late after an outage",
    },
    value: { type: "string", requiresArg: true, demandOption: true, describe: "Value of the record" },
    key: { type: "string", requiresArg: true, describe: "Key of the record" },
    header: {
      type: "string",
      array: true,
      requiresArg: true,
      describe: "A header of the record as NAME=VALUE; can be given several times",
    },
    ...priorityOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    [
      `$0 schedule set emails digest --cron "30 8 * * mon-fri" --time-zone Europe/Berlin --value '{"kind":"digest"}'`,
      "on workdays at 8:30",
    ],
    ["$0 schedule set checks ping --every 1min --value ping", "setting the same schedule again changes nothing"],
    ["$0 schedule set imports sync --every 5min --overlap skip --value sync", "never two at a time"],
  ],
  async run(args) {
    if (args.cron === undefined && args.every === undefined)
      throw new QuireError("INVALID_FIELD", "the schedule has no time; give --cron or --every");
    const options: ScheduleOptions = {
      ...ifGiven("cron", args.cron),
      ...ifGiven("timeZone", args["time-zone"]),
      ...ifGiven("everyMs", durationWithin("every", args.every, INTERVAL_MS)),
      overlap: args.overlap,
      missed: args.missed,
      ...ifGiven("key", args.key),
      ...ifGiven("headers", args.header?.map(parseHeader)),
      ...ifGiven("priority", priorityOf(args.priority)),
    };
    // As a string, a value that is JSON would be written in quotes.
    const value = Buffer.from(args.value);
    const schedule = await withQuire(args, (quire) => quire.topic(args.topic).schedule(args.name, value, options));
    if (args.json) return printJson(scheduleJson(schedule));
    print(
      `Schedule ${schedule.name} of topic ${schedule.topic} is set: ${formatRecurrence(schedule)}. ` +
        `Next: ${formatNext(schedule, systemClock.wallMs())}.`,
    );
  },
});

/** @throws QuireError INVALID_FIELD */
function parseHeader(text: string): { readonly key: string; readonly value: string } {
  const at = text.indexOf("=");
  if (at < 1) throw new QuireError("INVALID_FIELD", `--header ${text} is not a name and a value, such as source=cron`);
  return { key: text.slice(0, at), value: text.slice(at + 1) };
}
