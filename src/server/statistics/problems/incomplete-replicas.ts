import { plural } from "../../../base/text/format.ts";
import type { Snapshot } from "../snapshot.ts";
import { isDown } from "./cluster-problems.ts";
import { type Findings, hasJustStarted } from "./findings.ts";
import type { Problem } from "./problem.ts";

/** After a burst of records or a new topic, a follower usually catches up within this time. */
const CATCH_UP_MS = 15_000;

/**
 * Finds brokers that lack records although they are up, and that no other problem explains. A broker that returns is a
 * problem without delay, because the cluster would otherwise seem healthy while another failure can still stop it.
 */
export function* replicasIncomplete({ now, seen }: Findings, explained: ReadonlySet<number>): Iterable<Problem> {
  const incomplete = new Map<number, number>();
  for (const { report } of now.brokers) {
    for (const follower of report?.followers ?? []) {
      if (follower.incomplete > 0)
        incomplete.set(follower.nodeId, (incomplete.get(follower.nodeId) ?? 0) + follower.incomplete);
    }
  }
  for (const [nodeId, partitions] of incomplete) {
    const catchesUp = `broker ${nodeId} catches up`;
    const isBack = seen.wasSeen(isDown(nodeId)) || seen.wasSeen(catchesUp) || hasRestarted(nodeId, now);
    if (isBack) seen.since(catchesUp);
    const sinceMs = seen.ongoingSince(`broker ${nodeId} lacks records`, isBack ? 0 : CATCH_UP_MS);
    if (sinceMs === undefined || explained.has(nodeId)) continue;
    yield {
      kind: "REPLICAS_INCOMPLETE",
      summary: isBack
        ? `Broker ${nodeId} is back, but still lacks records in ${plural(partitions, "partition")}`
        : `Broker ${nodeId} lacks records in ${plural(partitions, "partition")}, although it is up`,
      remedy:
        "Restart no other broker until `quire cluster status --wait` returns; " +
        "if that takes long, look for errors in the log of the broker",
      sinceMs,
      nodeId,
    };
  }
}

/**
 * Whether a broker has just started while others were running. No snapshot shows it as down if it made the snapshots
 * itself, or was down only for a moment.
 */
function hasRestarted(nodeId: number, now: Snapshot): boolean {
  const own = now.brokers.find(({ info }) => info.nodeId === nodeId)?.report;
  if (own === undefined || !hasJustStarted(own, now, CATCH_UP_MS)) return false;
  return now.brokers.some(({ report }) => report !== undefined && own.startedMs - report.startedMs > CATCH_UP_MS);
}
