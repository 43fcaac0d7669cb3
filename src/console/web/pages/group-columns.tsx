/** Columns about the lag of consumer groups, which several lists share. */
import type { GroupStatistics } from "../../../client/index.ts";
import { lagTrend } from "../model/conditions.ts";
import { formatAbout, formatDuration, formatLag, formatRate } from "../model/format.ts";
import { Condition } from "../parts/mark.tsx";
import type { Column } from "../parts/table.tsx";
import { measuredMs } from "../shell/cluster.ts";

export const behindColumn: Column<GroupStatistics> = {
  title: "Behind",
  numeric: true,
  order: "lagTime",
  cell: ({ lagMs }) => (lagMs === 0 ? "up to date" : formatDuration(lagMs)),
};

export const trendColumn: Column<GroupStatistics> = { title: "Trend", cell: (group) => <Trend group={group} /> };

export const lagColumn: Column<GroupStatistics> = {
  title: "Lag (records)",
  numeric: true,
  order: "lagRecords",
  cell: formatLag,
};

export function Trend({ group }: { readonly group: GroupStatistics }) {
  const trend = lagTrend(group, measuredMs());
  return typeof trend === "string" ? (
    <span class="muted">{trend}</span>
  ) : (
    <Condition severity={trend.severity}>{trend.text}</Condition>
  );
}

export const processedColumn: Column<GroupStatistics> = {
  title: "Processed",
  numeric: true,
  cell: ({ recordsPerSecond }) => formatRate(recordsPerSecond),
};

export const membersColumn: Column<GroupStatistics> = {
  title: "Members",
  numeric: true,
  cell: ({ members }) => formatAbout(members),
};
