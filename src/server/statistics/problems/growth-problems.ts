import { describeGrowth } from "../../../base/topics/describe-growth.ts";
import { growthInProgress } from "../../../base/topics/growth.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";

/** A growth takes less than a second, or the time of an election. */
const STUCK_MS = 10_000;

/** Finds the growths whose fences are not recorded. */
export function* growthProblems({ now, seen }: Findings): Iterable<Problem> {
  for (const { topic } of now.topics.values()) {
    const growth = growthInProgress(topic);
    if (growth === undefined) continue;
    const sinceMs = seen.ongoingSince(`topic ${topic.topicId} grows to ${growth.to}`, STUCK_MS);
    if (sinceMs === undefined) continue;
    yield {
      kind: "GROWTH_STUCK",
      summary: `Topic ${topic.name} ${describeGrowth(growth)}; their new partitions accept no records`,
      remedy: `Run \`quire topic describe ${topic.name}\`, and start the brokers of the partitions without a leader`,
      sinceMs,
      topic: topic.name,
    };
  }
}
