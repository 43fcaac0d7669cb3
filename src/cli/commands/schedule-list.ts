import { ifGiven } from "../../base/if-given.ts";
import { describeHolder } from "../../base/queues/schedule-rules.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatFromNow, formatRecurrence } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";
import { bytesCell } from "../queues/previews.ts";
import { formatNext, scheduleJson } from "../queues/schedule-output.ts";

const CELL_WIDTH = 40;

export const scheduleListCommand = command({
  usage: "schedule list",
  summary: "List schedules with their next occurrences",
  options: {
    topic: { type: "string", requiresArg: true, describe: "Only the schedules of this topic" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 schedule list --topic emails", "NEXT is in the time zone of this computer"]],
  async run(args) {
    const schedules = await withQuire(args, (quire) => quire.schedules(ifGiven("topic", args.topic)));
    if (args.json) return printJson(schedules.map(scheduleJson));
    if (schedules.length === 0)
      return print(
        `No schedules. To set one: quire schedule set ${args.topic ?? "TOPIC"} NAME --every 1h --value TEXT`,
      );
    const nowMs = systemClock.wallMs();
    print(
      table(
        ["TOPIC", "SCHEDULE", "WHEN", "NEXT", "OVERLAP", "MISSED", "PRIORITY", "KEY", "VALUE"],
        schedules.map((schedule) => [
          schedule.topic,
          schedule.name,
          formatRecurrence(schedule),
          formatNext(schedule, nowMs),
          schedule.overlap,
          schedule.missed,
          schedule.priority,
          bytesCell(schedule.keyBytes, CELL_WIDTH),
          bytesCell(schedule.valueBytes, CELL_WIDTH),
        ]),
      ),
    );
    for (const { topic, name, problem, heldBy } of schedules) {
      const subject = `Schedule ${name} of topic ${topic}`;
      if (problem !== undefined) print(`${subject} is ${problem}.`);
      if (heldBy !== undefined)
        print(
          `${subject} is held back (since ${formatFromNow(heldBy.sinceMs, nowMs)}), because ${describeHolder(heldBy)}.`,
        );
    }
  },
});
