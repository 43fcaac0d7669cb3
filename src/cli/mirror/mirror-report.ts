/** The state of a mirror, for programs and for people. */

import type { ScopedName } from "../../base/queues/served-queue.ts";
import {
  formatByteRate,
  formatBytes,
  formatCount,
  formatDuration,
  formatRate,
  plural,
} from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import type { Mirror } from "../../tools/mirror/mirror.ts";
import { table } from "../output/print.ts";
import { servedQueueCell, servedQueueHead } from "../output/served-queue-text.ts";

export interface TopicReport {
  readonly topic: string;
  readonly copy: string;
  readonly partitions: number;
  readonly running: boolean;
  /** The offsets that are not copied yet, including those without records. */
  readonly lag: number;
  readonly lagMs: number;
  /** The offsets that the source has deleted before they were copied. */
  readonly missed: number;
  /** The AMQP queue or stream that owns the topic in the source. */
  readonly amqpQueue?: ScopedName;
}

/** The output of `--json`. Counts begin with the process. */
export interface MirrorReport {
  readonly timeMs: number;
  readonly copiedRecords: number;
  readonly copiedBytes: number;
  readonly lag: number;
  readonly lagMs: number;
  readonly groups: number;
  /** Present while topics lack their copies or their groups, so that `lag` may be too low. */
  readonly preparing?: true;
  readonly topics: readonly TopicReport[];
  readonly problems: readonly { readonly subject: string; readonly reason: string; readonly message: string }[];
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);
const highest = (numbers: readonly number[]): number => numbers.reduce((max, number) => Math.max(max, number), 0);

export function reportOf(mirror: Mirror): MirrorReport {
  const { clock, copied, findings } = mirror.context;
  const topics = [...mirror.topics.values()]
    .map(({ source, copy, partitions, isRunning }) => ({
      topic: source.name,
      copy: copy.name,
      partitions: partitions.length,
      running: isRunning,
      lag: sum(partitions.map(({ lag }) => lag)),
      lagMs: Math.round(highest(partitions.map(({ lagMs }) => lagMs))),
      missed: sum(partitions.map(({ missed }) => missed)),
      ...(source.amqpQueue && { amqpQueue: source.amqpQueue }),
    }))
    .sort((a, b) => (a.topic < b.topic ? -1 : 1));
  return {
    timeMs: clock.wallMs(),
    copiedRecords: copied.records,
    copiedBytes: copied.bytes,
    lag: sum(topics.map(({ lag }) => lag)),
    lagMs: highest(topics.map(({ lagMs }) => lagMs)),
    groups: mirror.groupCount,
    ...(mirror.isPreparing && { preparing: true }),
    topics,
    problems: findings.problems.map(({ subject, error }) => ({
      subject,
      reason: error.reason,
      message: error.message,
    })),
  };
}

/** Returns the state in one line, with the rates since the previous report. */
export function statusLine(
  report: MirrorReport,
  previous: MirrorReport,
  titleOf = (subject: string) => subject,
): string {
  const { topics, groups, lag, lagMs, problems } = report;
  const seconds = Math.max(1, report.timeMs - previous.timeMs) / 1_000;
  const records = report.copiedRecords - previous.copiedRecords;
  const [first] = problems;
  const idle = report.preparing ? "preparing" : "caught up";
  return [
    `${plural(topics.length, "topic")}, ${plural(groups, "group")}`,
    // With a problem, the source may have records of which the mirror does not know.
    lag > 0 ? `lag ${plural(lag, "record")}, ${formatDuration(lagMs)}` : first === undefined ? idle : "no known lag",
    records > 0 &&
      `copying ${formatRate(records / seconds)}, ` +
        `${formatByteRate((report.copiedBytes - previous.copiedBytes) / seconds)}`,
    first !== undefined &&
      `${plural(problems.length, "problem")}: ${printable(titleOf(first.subject))}${problems.length > 1 ? ", …" : ""}`,
  ]
    .filter((part) => part !== false)
    .join(" · ");
}

/** Returns what the mirror prints at its end. */
export function summary({ topics, copiedRecords, copiedBytes, groups }: MirrorReport): string {
  const rows = topics.map(({ topic, copy, partitions, running, lag, missed, amqpQueue }) => [
    topic,
    copy,
    running ? partitions : "–",
    running ? formatCount(lag) : "stopped",
    formatCount(missed),
    ...servedQueueCell(amqpQueue),
  ]);
  const total =
    `Copied ${plural(copiedRecords, "record")} (${formatBytes(copiedBytes)}) ` +
    `and the positions of ${plural(groups, "group")}.`;
  return rows.length === 0
    ? total
    : `${table(["TOPIC", "COPY", "PARTITIONS", "LAG", "MISSED", ...servedQueueHead(topics)], rows)}\n\n${total}`;
}
