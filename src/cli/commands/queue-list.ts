import { ifGiven } from "../../base/if-given.ts";
import { JOB_STATES } from "../../base/queues/job-states.ts";
import { shownKind } from "../../base/topics/display-name.ts";
import type { QueueDescription } from "../../client/index.ts";
import { formatOldest, formatReported, formatWorkers, queueCondition } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption, prefixOption } from "../options/shared-options.ts";
import { isForPerson, table } from "../output/print.ts";
import { servedQueueCell, servedQueueHead } from "../output/served-queue-text.ts";
import { sortedByName } from "../output/sorted-by-name.ts";
import { typedName } from "../queues/find-queue.ts";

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
          (queue) =>
            queue.group.startsWith(args.prefix) ||
            (!args.json && isForPerson() && typedName(queue).startsWith(args.prefix)),
        ),
      json: (queues) => queues,
      text: (queues) =>
        queues.length > 0
          ? (isForPerson() ? tableForPeople : tableForScripts)(queues)
          : args.topic === undefined && args.prefix === ""
            ? NONE
            : "No such queue groups.",
    }),
});

const NONE = 'No queue groups. The first worker creates one: topic.work("NAME", handler)';

const STATE_HEAD = ["STATE", ...JOB_STATES.map((state) => state.toUpperCase()), "OLDEST", "WORKERS"];

function stateCells(queue: QueueDescription): string[] {
  const condition = queueCondition({ ...queue, workers: queue.workers.length });
  return [
    typeof condition === "string" ? condition : condition.text,
    ...JOB_STATES.map((state) => formatReported(queue[state], queue)),
    formatOldest(queue),
    formatWorkers(queue),
  ];
}

/** The name of an AMQP queue can contain spaces, so it comes last. */
const tableForScripts = (queues: readonly QueueDescription[]): string =>
  table(
    ["GROUP", "TOPIC", ...STATE_HEAD, ...servedQueueHead(queues)],
    queues.map((queue) => [queue.group, queue.topic, ...stateCells(queue), ...servedQueueCell(queue.amqpQueue)]),
  );

/** An AMQP queue shows a topic only if it has adopted one. */
const tableForPeople = (queues: readonly QueueDescription[]): string =>
  table(
    ["GROUP", "TOPIC", ...STATE_HEAD, ...(queues.some(({ display }) => display) ? ["KIND"] : [])],
    sortedByName(queues, typedName).map((queue) => [
      typedName(queue),
      queue.display?.vhost && queue.display.ownerTopic === "" ? "–" : queue.topic,
      ...stateCells(queue),
      ...(queue.display ? [queue.display.role || shownKind(queue.display)] : []),
    ]),
  );
