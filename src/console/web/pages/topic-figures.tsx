import { hasRetention } from "../../../base/topics/cleanup.ts";
import { shownName } from "../../../base/topics/display-name.ts";
import type {
  GroupStatistics,
  PartitionStatistics,
  QueueStatistics,
  StatisticsPage,
  Traffic,
} from "../../../client/index.ts";
import type { TopicAnswer } from "../../api/messages.ts";
import { topicHealth } from "../model/conditions.ts";
import {
  formatAbout,
  formatByteRate,
  formatBytes,
  formatCount,
  formatDuration,
  formatRate,
  UNKNOWN,
} from "../model/format.ts";
import { Figures } from "../parts/figures.tsx";
import { Condition } from "../parts/mark.tsx";
import { usePageOf } from "../parts/names.tsx";
import { usePolled } from "../shell/polled.ts";
import { withQuery } from "../shell/requests.ts";
import { links } from "../shell/route.ts";

const POLL_MS = 5_000;

/** The sum of a quantity of all partitions that report it. Undefined if none does. */
function sum(
  partitions: readonly PartitionStatistics[],
  quantity: (partition: PartitionStatistics) => number | undefined,
): number | undefined {
  const known = partitions.map(quantity).filter((value) => value !== undefined);
  return known.length === 0 ? undefined : known.reduce((a, b) => a + b, 0);
}

/** What an operator asks first: whether records flow, readers keep up, replicas are complete, and disks will fill. */
export function TopicFigures({ topic, partitions }: TopicAnswer) {
  const rate = (name: keyof Traffic): number | undefined => sum(partitions, ({ traffic }) => traffic?.[name]);
  const records = sum(partitions, ({ earliest, latest }) =>
    earliest === undefined || latest === undefined ? undefined : latest - earliest,
  );
  const isWhole = partitions.every(({ latest }) => latest !== undefined);
  const atLeast = isWhole || records === undefined ? "" : "≥ ";
  const led = partitions.filter(({ leaderNodeId }) => leaderNodeId !== undefined);
  const health = topicHealth({
    leaderlessPartitions: partitions.length - led.length,
    underReplicatedPartitions: led.filter(({ incompleteNodeIds }) => incompleteNodeIds.length > 0).length,
  });
  return (
    <Figures
      figures={[
        { name: "In", value: formatRate(rate("recordsIn")), more: formatByteRate(rate("bytesIn")) },
        { name: "Out", value: formatRate(rate("recordsOut")), more: formatByteRate(rate("bytesOut")) },
        { name: "Longest lag", ...useFurthestBehind(topic.name) },
        {
          name: "Partitions",
          value: formatCount(partitions.length),
          more: <Condition severity={health.severity}>{health.text}</Condition>,
        },
        {
          name: "Records",
          value: atLeast + formatAbout(records),
          more: `${atLeast}${formatBytes(sum(partitions, ({ logBytes }) => logBytes))} ${
            partitions.some(({ tier }) => tier) ? "on the leaders" : "per replica"
          }`,
        },
        { name: "Retention", ...retentionFigure(topic.settings) },
      ]}
    />
  );
}

/** Finds the consumer group or queue group whose next record has waited longest. */
function useFurthestBehind(topic: string) {
  const first = (path: string, order: string): string => withQuery(path, { topic, order, pageSize: 1 });
  const groups = usePolled<StatisticsPage<GroupStatistics>>(first("/groups", "lagTime"), POLL_MS).answer;
  const queues = usePolled<StatisticsPage<QueueStatistics>>(first("/queues", "oldestWaiting"), POLL_MS).answer;
  const pageOf = usePageOf();
  if (groups === undefined || queues === undefined) return { value: UNKNOWN };
  const readers = [
    ...groups.items.map((group) => ({ name: group.group, href: links.group(group), behindMs: group.lagMs })),
    ...queues.items.map((queue) => ({
      name: shownName(queue),
      href: pageOf(queue),
      behindMs: queue.oldestWaitingMs || (queue.unreportedPartitions === 0 ? 0 : undefined),
    })),
  ];
  // An unknown lag comes before a lag of 0, because "none" would be a guess.
  const rank = ({ behindMs = Number.MIN_VALUE }: (typeof readers)[number]): number => behindMs;
  const [furthest] = readers.sort((a, b) => rank(b) - rank(a));
  if (furthest === undefined) return { value: "none", more: "no groups" };
  if (furthest.behindMs === 0) return { value: "none", more: "groups are up to date" };
  return {
    value: formatDuration(furthest.behindMs),
    more: (
      <a href={furthest.href}>
        <bdi>{furthest.name}</bdi>
      </a>
    ),
  };
}

function retentionFigure(settings: TopicAnswer["topic"]["settings"]): { value: string; more?: string } {
  if (!hasRetention(settings)) return { value: "by key", more: "compacted" };
  const { retentionMs = 0, retentionBytes = 0 } = settings;
  if (retentionBytes <= 0) return { value: retentionMs > 0 ? formatDuration(retentionMs) : "no limit" };
  const size = formatBytes(retentionBytes);
  return retentionMs > 0
    ? { value: formatDuration(retentionMs), more: `or ${size} per partition` }
    : { value: size, more: "per partition" };
}
