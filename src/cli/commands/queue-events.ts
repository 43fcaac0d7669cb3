import { once } from "node:events";
import { printable } from "../../base/text/printable.ts";
import type { JobEvent } from "../../client/index.ts";
import { formatInstant, formatShare } from "../../console/web/model/format.ts";
import { formatFromNow, formatPlace } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { untilInterrupted } from "../live/until-interrupted.ts";
import { connectionOptions } from "../options/connection.ts";
import { plural, printMessage } from "../output/print.ts";
import { findQueue, queueArgument, queueTitle, queueTopicOption } from "../queues/find-queue.ts";

const KINDS = [
  "waiting",
  "started",
  "progress",
  "done",
  "failed",
  "lost",
  "dead",
  "expired",
  "cancelled",
  "duplicate",
] as const satisfies JobEvent["kind"][];
const KIND_WIDTH = Math.max(...KINDS.map((kind) => kind.length));

export const queueEventsCommand = command({
  usage: "queue events <group>",
  summary: "Print what happens to the jobs of a queue group from now on, until Ctrl-C",
  positionals: queueArgument,
  options: {
    kind: {
      choices: KINDS,
      array: true,
      requiresArg: true,
      describe: "Only events of this kind; can be given several times",
    },
    id: { type: "string", requiresArg: true, describe: "Only events of jobs with this id" },
    count: { type: "number", alias: "n", requiresArg: true, describe: "Stop after this many events" },
    ...queueTopicOption,
    json: { type: "boolean", default: false, describe: "Print each event as one line of JSON" },
    ...connectionOptions,
  },
  examples: [
    [
      "$0 queue events mailer --kind failed --kind dead",
      "errors as they happen. Events are not stored, so some are missing when a broker fails",
    ],
    ["$0 queue events mailer --id welcome-7 --json", "follow one job"],
  ],
  async run(args) {
    let left = args.count ?? Number.POSITIVE_INFINITY;
    if (left < 1) return;
    const kinds = new Set<string>([args.kind ?? KINDS].flat());
    await untilInterrupted(args, async (quire, signal) => {
      const found = await findQueue(quire, args);
      const { topic, group } = found;
      const events = await quire.topic(topic).queue(group).events({ signal });
      printMessage(`Following the jobs of ${queueTitle(found)}.`);
      let missed = 0;
      for await (const event of events) {
        if (signal.aborted) return;
        if (events.missed > missed)
          printMessage(`quire: ${plural(events.missed - missed, "event")} skipped, because the output is too slow`);
        missed = events.missed;
        if (!kinds.has(event.kind) || (args.id !== undefined && event.id !== args.id)) continue;
        const line = args.json ? JSON.stringify({ ...event, id: event.id ?? null }) : lineOf(event);
        if (!process.stdout.write(`${line}\n`)) await once(process.stdout, "drain", { signal });
        if (--left === 0) return;
      }
    });
  },
});

function lineOf(event: JobEvent): string {
  const { kind, id, timeMs, attempt, progress, error, dueMs } = event;
  const parts = [
    formatInstant(timeMs, "local"),
    kind.padEnd(KIND_WIDTH),
    formatPlace(event),
    id,
    attempt > 0 ? `attempt ${attempt}` : undefined,
    progress === undefined ? undefined : formatShare(progress),
    dueMs === undefined ? undefined : `due ${formatFromNow(dueMs, timeMs)}`,
    error?.replace(/\s+/g, " "),
  ];
  return printable(parts.filter((part) => part !== undefined).join("  "));
}
