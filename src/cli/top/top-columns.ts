/** The columns of the lists in `quire top`. They have the words and numbers of the console's tables. */

import {
  formatByteRate,
  formatBytes,
  formatCount,
  formatDuration,
  formatLag,
  formatRate,
  formatShare,
  UNKNOWN,
} from "../../base/text/format.ts";
import { shownKind, shownName } from "../../base/topics/display-name.ts";
import type {
  BrokerStatistics,
  GroupStatistics,
  LoadSource,
  QueueStatistics,
  StalledPartition,
  TopicStatistics,
  Traffic,
} from "../../client/index.ts";
import { diskUse, QUANTITIES } from "../../console/web/model/broker-resources.ts";
import { standOuts } from "../../console/web/model/comparison.ts";
import { type ConditionText, lagTrend, topicHealth } from "../../console/web/model/conditions.ts";
import { sourceName } from "../../console/web/model/load.ts";
import { formatOldest, formatReported, queueCondition } from "../../console/web/model/queues.ts";
import type { Span } from "../live/styled-line.ts";
import type { Column } from "./fit-columns.ts";

/** The marks of conditions. The colours only repeat what the marks and texts say. */
export const MARKS = {
  good: { mark: "●", style: "green" },
  warning: { mark: "▲", style: "yellow" },
  bad: { mark: "■", style: "red" },
} as const;

const conditionSpan = ({ severity, text }: ConditionText): Span => ({
  text: `${MARKS[severity].mark} ${text}`,
  style: MARKS[severity].style,
});

/** The usual width of a rate in bytes. With it, the columns stay where they are when the rates change. */
export const BYTE_RATE_WIDTH = "1.24 MB/s".length;

const trafficColumns = <Row extends { readonly traffic: Traffic | undefined }>(importance: number): Column<Row>[] => {
  const shared = { align: "right", widthUsual: BYTE_RATE_WIDTH } as const;
  return [
    { ...shared, head: "IN", importance: importance + 1, cell: ({ traffic }) => formatByteRate(traffic?.bytesIn) },
    { ...shared, head: "OUT", importance, cell: ({ traffic }) => formatByteRate(traffic?.bytesOut) },
  ];
};

const topicCell = ({ topic, display }: TopicStatistics): string =>
  display?.vhost ? `${display.name} (${shownKind(display)})` : topic;

export const topicColumns: readonly Column<TopicStatistics>[] = [
  { head: "TOPIC", importance: 10, widthMin: 20, cell: topicCell },
  ...trafficColumns<TopicStatistics>(7),
  { head: "RECORDS IN", align: "right", importance: 3, cell: ({ traffic }) => formatRate(traffic?.recordsIn) },
  { head: "RECORDS OUT", align: "right", importance: 2, cell: ({ traffic }) => formatRate(traffic?.recordsOut) },
  { head: "ON ALL DISKS", align: "right", importance: 6, cell: ({ diskBytes }) => formatBytes(diskBytes) },
  { head: "PARTITIONS", align: "right", importance: 5, cell: ({ partitions }) => formatCount(partitions) },
  { head: "REPLICAS", align: "right", importance: 4, cell: ({ replicas }) => formatCount(replicas) },
  {
    head: "STATE",
    importance: 9,
    widthUsual: "▲ 12 lack a replica".length,
    cell: (topic) => conditionSpan(topicHealth(topic)),
  },
];

export const groupColumns = (nowMs: number): readonly Column<GroupStatistics>[] => [
  {
    head: "CONSUMER GROUP",
    importance: 10,
    widthMin: 16,
    cell: ({ group, kafka }) => (kafka ? `${group} (Kafka)` : group),
  },
  {
    head: "BEHIND",
    align: "right",
    importance: 9,
    widthUsual: "up to date".length,
    cell: ({ lagMs }) => (lagMs === 0 ? "up to date" : formatDuration(lagMs)),
  },
  { head: "LAG", align: "right", importance: 6, cell: formatLag },
  { head: "TREND", importance: 7, widthUsual: "↓ done in 10 min".length, cell: (group) => trendCell(group, nowMs) },
  { head: "PROCESSES", align: "right", importance: 4, cell: ({ recordsPerSecond }) => formatRate(recordsPerSecond) },
  { head: "MEMBERS", align: "right", importance: 3, cell: ({ members }) => formatCount(members) },
  {
    head: "STUCK ON",
    importance: 8,
    widthMin: 32,
    cell: ({ stalled }) => (stalled === undefined ? "" : stalledText(stalled)),
  },
];

function trendCell(group: GroupStatistics, nowMs: number): Span {
  const trend = lagTrend(group, nowMs);
  return typeof trend === "string" ? trend : conditionSpan(trend);
}

const stalledText = ({ topic, partition, offset, clientId, memberId }: StalledPartition): string =>
  `${topic}/${partition} offset ${offset}, ${clientId ?? memberId ?? "no member"}`;

const jobsColumn = (
  name: "waiting" | "delayed" | "running" | "retrying" | "dead" | "workers",
  importance: number,
): Column<QueueStatistics> => ({
  head: name.toUpperCase(),
  align: "right",
  importance,
  cell: (queue) => formatReported(queue[name], queue),
});

export const queueColumns: readonly Column<QueueStatistics>[] = [
  { head: "QUEUE GROUP", importance: 10, widthMin: 16, cell: shownName },
  {
    head: "TOPIC",
    importance: 6,
    widthMin: 12,
    cell: ({ topic, display }) => (display?.vhost ? shownKind(display) : topic),
  },
  jobsColumn("waiting", 9),
  { head: "OLDEST", align: "right", importance: 8, cell: formatOldest },
  jobsColumn("running", 5),
  jobsColumn("retrying", 4),
  jobsColumn("dead", 7),
  jobsColumn("delayed", 1),
  { head: "DONE", align: "right", importance: 6, cell: ({ donePerSecond }) => formatRate(donePerSecond) },
  { head: "FAILED", align: "right", importance: 3, cell: ({ failedPerSecond }) => formatRate(failedPerSecond) },
  jobsColumn("workers", 2),
  { head: "STATE", importance: 9, widthUsual: "▲ no worker".length, cell: queueStateCell },
];

function queueStateCell(queue: QueueStatistics): Span {
  const condition = queueCondition(queue);
  return typeof condition === "string" ? condition : conditionSpan(condition);
}

export const loadColumns: readonly Column<LoadSource>[] = [
  { head: "KIND", importance: 9, widthUsual: "connection".length, cell: ({ kind }) => kind },
  // The id of a connection is not cut, because `quire connection close` needs it.
  { head: "NAME", importance: 10, widthMin: 22, cell: sourceName },
  { head: "BUSY", align: "right", importance: 8, widthUsual: "100 %".length, cell: ({ busy }) => formatShare(busy) },
  { head: "OPERATIONS", align: "right", importance: 7, cell: ({ operations }) => formatRate(operations) },
  { head: "WAITING", align: "right", importance: 6, cell: ({ waiting }) => formatShare(waiting) },
  { head: "USER", importance: 4, widthMin: 12, cell: ({ client }) => client?.user ?? "" },
  { head: "CLIENT", importance: 5, widthMin: 16, cell: clientText },
];

export function clientText({ client }: LoadSource): string {
  return client === undefined ? "" : `${client.protocol} ${client.address} ${client.clientId}`.trimEnd();
}

/** @param all all brokers, because a broker is marked if it differs from the others */
export const brokerColumns = (all: readonly BrokerStatistics[]): readonly Column<BrokerStatistics>[] => [
  { head: "BROKER", align: "right", importance: 10, cell: ({ nodeId }) => String(nodeId) },
  {
    head: "STATE",
    importance: 10,
    widthUsual: "■ down".length,
    cell: ({ alive }) => conditionSpan(alive ? { severity: "good", text: "up" } : { severity: "bad", text: "down" }),
  },
  { head: "DISK", align: "right", importance: 9, cell: diskCell },
  { head: "FULL IN", align: "right", importance: 4, cell: ({ diskFullInMs }) => formatDuration(diskFullInMs) },
  ...QUANTITIES.map(({ title, least, read, format }): Column<BrokerStatistics> => {
    const found = standOuts(all.map(read), least);
    return {
      head: title.toUpperCase(),
      align: "right",
      importance: 8,
      cell: (broker) =>
        found[all.indexOf(broker)] === undefined
          ? format(read(broker))
          : conditionSpan({ severity: "warning", text: format(read(broker)) }),
    };
  }),
  ...trafficColumns<BrokerStatistics>(6),
  { head: "LEADS", align: "right", importance: 3, cell: ({ leaders }) => formatCount(leaders) },
  { head: "ADDRESS", importance: 2, cell: ({ address }) => address },
];

function diskCell(broker: BrokerStatistics): Span {
  const use = diskUse(broker);
  if (use === undefined) return UNKNOWN;
  const text = formatShare(use.used);
  return use.isUrgent ? conditionSpan({ severity: "warning", text }) : text;
}
