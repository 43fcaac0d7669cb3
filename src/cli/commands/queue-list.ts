import { ifGiven } from "../../base/if-given.js";
import { JOB_STATES } from "../../base/queues/job-states.js";
import { shownKind } from "../../base/topics/display-name.js";
import type { QueueDescription } from "../../client/index.js";
import { formatOldest, formatReported, formatWorkers, queueCondition } from "../../console/web/model/queues.js";
import { command } from "../command-line/command.js";
import { showReport, watchOption } from "../live/show-report.js";
import { connectionOptions } from "../options/connection.js";
import { jsonOption, prefixOption } from "../options/shared-options.js";
import { table } from "../output/print.js";
import { typedName } from "../queues/find-queue.js";

export const queueListCommand = command({
  usage: "queue list",
  summary: "List queue groups with the numbers of their jobs",
  options: {
    topic: { type: "string", requiresArg: true, describe: "Only the groups of this topic" },
    ...prefixOption,
    ...watchOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 queue list --topic emails", "OLDEST: how long the oldest waiting job has been due"]],
  run: (args) =>
    showReport(args, {
      title: "quire queue list",
      get: async (quire) =>
        (await quire.queues(ifGiven("topic", args.topic))).filter(
          (queue) => queue.group.startsWith(args.prefix) || (!args.json && typedName(queue).startsWith(args.prefix)),
        ),
      json: (queues) => queues,
      text: (queues) =>
        queues.length > 0
          ? tableOf(queues)
          : args.topic === undefined && args.prefix === ""
            ? NONE
            : "No such queue groups.",
    }),
});

const NONE = 'No queue groups. The first worker creates one: topic.work("NAME", handler)';

const tableOf = (queues: readonly QueueDescription[]): string =>
  table(
    [
      "GROUP",
      "TOPIC",
      "STATE",
      ...JOB_STATES.map((state) => state.toUpperCase()),
      "OLDEST",
      "WORKERS",
      ...(queues.some(({ display }) => display) ? ["KIND"] : []),
    ],
    queues.map((queue) => {
      const condition = queueCondition({ ...queue, workers: queue.workers.length });
      return [
        typedName(queue),
        queue.topic,
        typeof condition === "string" ? condition : condition.text,
        ...JOB_STATES.map((state) => formatReported(queue[state], queue)),
        formatOldest(queue),
        formatWorkers(queue),
        ...(queue.display ? [queue.display.role || shownKind(queue.display)] : []),
      ];
    }),
  );
