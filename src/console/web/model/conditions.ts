/** The conditions of topics and consumer groups in words, for the page and for `quire top`. */
import type { GroupStatistics, TopicStatistics } from "../../../client/index.ts";
import { formatCount, formatDuration, formatRate, plural, UNKNOWN } from "./format.ts";

export interface ConditionText {
  readonly severity: "good" | "warning" | "bad";
  readonly text: string;
}

export function topicHealth({
  leaderlessPartitions,
  underReplicatedPartitions,
}: Pick<TopicStatistics, "leaderlessPartitions" | "underReplicatedPartitions">): ConditionText {
  if (leaderlessPartitions > 0) return { severity: "bad", text: `${formatCount(leaderlessPartitions)} without leader` };
  if (underReplicatedPartitions > 0)
    return { severity: "warning", text: plural(underReplicatedPartitions, "lacks a replica", "lack a replica") };
  return { severity: "good", text: "complete" };
}

/** Below this growth, the lag counts as steady: it changes with every commit. */
const GROWTH_LEAST = 0.5;

/**
 * Says where the lag of a group is going, and when it ends at the present rate. Returns a plain text if this is neither
 * good nor bad.
 */
export function lagTrend({ lagRecords, lagGrowth, stalled }: GroupStatistics, nowMs: number): ConditionText | string {
  if (stalled !== undefined) {
    return {
      severity: "warning",
      text: `${stalled.memberId === undefined ? "unread" : "stuck"} for ${formatDuration(nowMs - stalled.sinceMs)}`,
    };
  }
  if (lagGrowth === undefined || lagRecords === undefined) return UNKNOWN;
  if (lagRecords > 0 && lagGrowth >= GROWTH_LEAST)
    return { severity: "warning", text: `rising ${formatRate(lagGrowth)}` };
  if (lagRecords > 0 && lagGrowth <= -GROWTH_LEAST)
    return `↓ done in ${formatDuration((lagRecords / -lagGrowth) * 1000)}`;
  return "steady";
}
