import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { Sliced } from "../../base/scheduler/sliced.ts";
import { type GroupReport, OTHER_TOPICS } from "../../core/links/broker-report.ts";

/** The maximum number of reports on single topics. Each group can have one more report for its other topics. */
const REPORTS_MAX = 5_000;
/** Upper bounds of the encoded size of a name, and of all numbers in a report. */
const NAME_BYTES = 252;
const NUMBERS_BYTES = 60;

assert(
  REPORTS_MAX * (2 * NAME_BYTES + NUMBERS_BYTES) + limits.groups * (NAME_BYTES + NUMBERS_BYTES) <
    limits.peerMessageBytes,
  "the reports on consumer groups fit into a message between brokers",
);

/**
 * Keeps the most urgent reports, and sums up the others for each group. The lag of every group in all its topics
 * therefore stays exact.
 *
 * @param read the reports on topics that a consumer of the group reads
 */
export function* limitGroupReports(
  reports: readonly GroupReport[],
  read: ReadonlySet<GroupReport>,
): Sliced<readonly GroupReport[]> {
  if (reports.length <= REPORTS_MAX) return reports;
  const byUrgency: [GroupReport[], GroupReport[], GroupReport[], GroupReport[]] = [[], [], [], []];
  for (const report of reports) {
    byUrgency[rankOf(report, read.has(report))].push(report);
    yield;
  }
  const kept: GroupReport[] = [];
  const sums = new Map<string, GroupReport>();
  for (const ranked of byUrgency) {
    for (const report of ranked) {
      if (kept.length < REPORTS_MAX) kept.push(report);
      else sums.set(report.group, add(report, sums.get(report.group)));
      yield;
    }
  }
  return [...kept, ...sums.values()];
}

/** Stuck consumers come first, then consumers that are behind, then records that nobody reads. */
function rankOf({ lagRecords, stalledPartition }: GroupReport, isRead: boolean): 0 | 1 | 2 | 3 {
  if (lagRecords === 0) return 3;
  if (!isRead) return 2;
  return stalledPartition === undefined ? 1 : 0;
}

const NOTHING = { lagRecords: 0, lagMs: 0, recordsPerSecond: 0 };

const add = (report: GroupReport, sum: Pick<GroupReport, keyof typeof NOTHING> = NOTHING): GroupReport => ({
  group: report.group,
  topic: OTHER_TOPICS,
  lagRecords: sum.lagRecords + report.lagRecords,
  lagMs: sum.lagMs === undefined || report.lagMs === undefined ? undefined : Math.max(sum.lagMs, report.lagMs),
  recordsPerSecond: sum.recordsPerSecond + report.recordsPerSecond,
  stalledOffset: 0,
  stalledSinceMs: 0,
});
