import { plural } from "../../../base/text/format.ts";
import type { Findings } from "../../../server/statistics/problems/findings.ts";
import type { Problem } from "../../../server/statistics/problems/problem.ts";
import { countsByTopic, reportedCounts } from "./half-message-counts.ts";

/**
 * Unlike dead letters, dead half messages stay a problem until they are decided, because they take the room of new
 * ones.
 */
export function* halfMessageProblems({ now, seen }: Findings): Iterable<Problem> {
  for (const { topic, dead } of countsByTopic(reportedCounts(now.brokers))) {
    if (dead === 0) continue;
    yield {
      kind: "HALF_MESSAGES_DEAD",
      summary: `Topic ${topic} has ${plural(dead, "dead half message")}, which no producer has committed or rolled back`,
      remedy:
        `Run \`quire half-message list ${topic} --state dead\`, look up each outcome in the producer's database, ` +
        "and commit or discard the message",
      sinceMs: seen.since(`topic ${topic} has dead half messages`),
      topic,
    };
  }
}
