import { abandonTimeOf, isAbandonable } from "../../base/queues/abandonment-rules.ts";
import { JOB_STATES } from "../../base/queues/job-states.ts";
import { formatDuration } from "../../base/text/exact-units.ts";
import type { QueueDescription } from "../../client/index.ts";
import {
  formatOldest,
  formatReported,
  formatWorkers,
  queueCondition,
  queueSettingRows,
  queueTotalRows,
  queueWaitNotes,
} from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, properties, table } from "../output/print.ts";
import { servedQueueRows } from "../output/served-queue-text.ts";
import { findQueue, queueArgument, queueTopicOption, queueWords } from "../queues/find-queue.ts";
import { blockedReaderLines } from "../status/security-warnings.ts";

export const queueDescribeCommand = command({
  usage: "queue describe <group>",
  summary: "Show the jobs of a queue group by state and priority, its workers and settings",
  positionals: queueArgument,
  options: { ...queueTopicOption, ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [
    [
      "$0 queue describe mailer",
      "WAITING: due. DELAYED: not due yet. RUNNING: held by a worker.\n" +
        "# RETRYING: failed, and waits for its next attempt. DEAD: given up.",
    ],
    ["$0 queue describe mailer --watch", "see whether the workers catch up"],
  ],
  run: (args) =>
    showReport(args, {
      title: `quire queue describe ${queueWords(args)}`,
      async get(quire) {
        const queue = await findQueue(quire, args);
        return { queue, warnings: args.json ? [] : await blockedReaderLines(quire, [queue]) };
      },
      json: ({ queue }) => queue,
      text: ({ queue, warnings }) => [textOf(queue, queueWords(args, queue)), ...warnings].join("\n\n"),
    }),
});

function textOf(queue: QueueDescription, words: string): string {
  const condition = queueCondition({ ...queue, workers: queue.workers.length });
  const parts = [
    properties([
      ...servedQueueRows(queue.amqpQueue),
      ["group", queue.group],
      ["topic", queue.topic],
      ["state", typeof condition === "string" ? condition : condition.text],
      ["oldest waiting", formatOldest(queue)],
      ["workers", formatWorkers(queue)],
      ...(queue.prefetched
        ? [["prefetched", `${formatReported(queue.prefetched, queue)} of the running jobs`] as const]
        : []),
    ]),
    notesOf(queue, words).join("\n"),
    table(
      JOB_STATES.map((state) => state.toUpperCase()),
      [JOB_STATES.map((state) => formatReported(queue[state], queue))],
    ),
    queue.waiting > 0 ? priorityTable(queue) : "",
    queue.workers.length > 0 ? workerTable(queue) : "",
    table(["SINCE CREATION", "COUNT"], queueTotalRows(queue)),
    table(["SETTING", "VALUE"], queueSettingRows(queue)),
  ];
  return parts.filter((part) => part !== "").join("\n\n");
}

const priorityTable = (queue: QueueDescription): string =>
  table(
    ["PRIORITY", "WAITING"],
    queue.waitingByPriority
      .flatMap((count, priority) => (count > 0 ? [[priority, formatReported(count, queue)]] : []))
      .reverse(),
  );

const workerTable = ({ workers }: QueueDescription): string =>
  table(
    ["WORKER", "CLIENT", "RUNNING"],
    workers.map(({ id, description, running }) => [id, description || "-", running]),
  );

/** Returns what keeps jobs from running, each with its remedy. */
function notesOf(queue: QueueDescription, words: string): string[] {
  const {
    unreportedPartitions,
    paused,
    waiting,
    workers,
    fullPartitions,
    heldKeys,
    unwrittenDeadLetters,
    deadLetterTopic,
  } = queue;
  const abandonment = isAbandonable(queue)
    ? ` After ${formatDuration(abandonTimeOf(queue))} without one, retention discards them.`
    : "";
  const hasRefusedLetters = queue.amqpQueue !== undefined && fullPartitions > 0 && unwrittenDeadLetters > 0;
  const letters = plural(unwrittenDeadLetters, "dead letter");
  const notes: readonly (readonly [applies: boolean, text: string])[] = [
    [
      unreportedPartitions > 0,
      `Unknown: the numbers lack the jobs of ${plural(unreportedPartitions, "partition")}, ` +
        "whose leader does not answer. See quire cluster status",
    ],
    [paused, `Paused: no jobs begin until quire queue resume ${words}`],
    [
      !paused && unreportedPartitions === 0 && waiting > 0 && workers.length === 0,
      `No worker: jobs wait until a worker connects.${abandonment}`,
    ],
    [
      fullPartitions > 0 && !hasRefusedLetters,
      `Full: too many jobs run or have failed in ${plural(fullPartitions, "partition")}, ` +
        `where no new jobs begin. See quire queue jobs ${words} --state retrying`,
    ],
    [
      queue.unfiltered > 0,
      `Unfiltered: the numbers lack ${plural(queue.unfiltered, "record")} that the filter has not decided on yet.`,
    ],
    [
      queue.blocked > 0,
      `Blocked: children hold back ${plural(queue.blocked, "delayed job")}. ` +
        `See quire queue jobs ${words} --state blocked`,
    ],
    [
      heldKeys > 0,
      `Held: the jobs of ${plural(heldKeys, "key")} wait behind a dead letter. See quire queue dead list ${words}`,
    ],
    [hasRefusedLetters, `Refused: a full target or an access rule holds back ${letters}. See quire cluster status`],
    [
      unwrittenDeadLetters > 0 && !hasRefusedLetters,
      `Unwritten: topic ${deadLetterTopic} has not acknowledged ${letters} yet.`,
    ],
  ];
  return [...notes.flatMap(([applies, text]) => (applies ? text : [])), ...queueWaitNotes(queue)];
}
