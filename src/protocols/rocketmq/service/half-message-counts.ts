import { sumOf } from "../../../base/algorithms/sum-of.ts";
import type { BrokerReport } from "../../../core/links/broker-report.ts";
import type { HalfReport } from "../state/half-messages-port.ts";

/** The half messages of a topic, in some or all of its partitions. */
type HalfMessageCount = Omit<HalfReport, "partition">;

type ReportWithHalfMessages = BrokerReport & { readonly halfMessages?: readonly HalfMessageCount[] };

/** The number of topics in a report or an answer. */
const TOPICS_MAX = 1_000;

/** Returns the counts in the reports of brokers, each of which covers the partitions that it leads. */
export const reportedCounts = (
  brokers: readonly { readonly report?: ReportWithHalfMessages | undefined }[],
): HalfMessageCount[] => brokers.flatMap(({ report }) => report?.halfMessages ?? []);

/**
 * Adds up the counts of each topic. The topics with the most dead messages come first, so that the limit drops them
 * last.
 */
export function countsByTopic(parts: readonly HalfMessageCount[]): HalfMessageCount[] {
  const counts = [...Map.groupBy(parts, ({ topic }) => topic)].map(([topic, some]) => ({
    topic,
    undecided: sumOf(some, ({ undecided }) => undecided),
    dead: sumOf(some, ({ dead }) => dead),
    bytes: sumOf(some, ({ bytes }) => bytes),
    oldestAgeMs: Math.max(...some.map(({ oldestAgeMs }) => oldestAgeMs)),
  }));
  return counts.sort((a, b) => b.dead - a.dead || (a.topic < b.topic ? -1 : 1)).slice(0, TOPICS_MAX);
}
