import { formatByteRate, formatBytes, formatCount, formatDuration } from "../../base/text/format.ts";
import type { BrokerLoad, MovePlan } from "../../client/index.ts";
import { paragraph, plural, table } from "../output/print.ts";
import { partitionCell } from "../output/served-queue-text.ts";

const MOVES_SHOWN_MAX = 10;

export const throttleText = (bytesPerSecond: number): string =>
  bytesPerSecond === 0 ? "without a throttle" : `at up to ${formatByteRate(bytesPerSecond)} for each broker`;

/** Describes a plan: the load of the brokers, the first moves, and the bytes and time of all. */
export function planText(heading: string, plan: MovePlan): string {
  const { moves, brokers, notes, partial } = plan;
  const rows = moves
    .slice(0, MOVES_SHOWN_MAX)
    .map(({ topic, partition, display, present, target, bytes }) => [
      partitionCell({ topic, partition, display }),
      present.join(","),
      target.join(","),
      target.every((nodeId) => present.includes(nodeId)) ? "nothing" : formatBytes(bytes),
    ]);
  const more =
    moves.length > rows.length
      ? `\n… and ${formatCount(moves.length - rows.length)} more; --dry-run --json lists all`
      : "";
  return [
    paragraph(heading),
    ...(brokers.length === 0 ? [] : [loadTable(brokers)]),
    ...(rows.length === 0 ? [] : [table(["PARTITION", "FROM", "TO", "COPIES"], rows) + more]),
    [...(plan.partitions === 0 ? [] : [totalText(plan)]), ...(partial ? [PARTIAL] : []), ...notes]
      .map(paragraph)
      .join("\n"),
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

const PARTIAL = "These are not all moves that the cluster needs. Run the command again afterwards.";

const totalText = ({ partitions, bytes, estimatedMs, bytesPerSecond }: MovePlan): string =>
  `${plural(partitions, "partition")} to change, ${formatBytes(bytes)} to copy: ` +
  `about ${formatDuration(estimatedMs)} ${throttleText(bytesPerSecond)}.`;

function loadTable(brokers: MovePlan["brokers"]): string {
  const columns: readonly ((load: BrokerLoad) => string)[] = [
    ({ replicas }) => formatCount(replicas),
    ({ leaders }) => formatCount(leaders),
    ({ bytes }) => formatBytes(bytes),
  ];
  const change = (before: string, after: string): string => (before === after ? before : `${before} -> ${after}`);
  return table(
    ["BROKER", "REPLICAS", "LEADS", "SIZE"],
    brokers.map(({ nodeId, before, after }) => [nodeId, ...columns.map((text) => change(text(before), text(after)))]),
  );
}
