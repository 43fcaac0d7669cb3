import { linkProblems } from "../../../base/cluster/broken-links.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";

/** The links of a broker that starts or dies do not come up or go down at the same moment. */
const SETTLE_MS = 3_000;

/** Finds links that stay down between brokers that run. */
export function* brokenLinks({ now, seen }: Findings): Iterable<Problem> {
  const sinceMsOf = (nodeIds: readonly number[]): number | undefined =>
    seen.ongoingSince(`link ${nodeIds.toSorted((a, b) => a - b).join("-")} is broken`, SETTLE_MS);
  const lasting = now.connectivity.brokenLinks.filter(({ nodeIds }) => sinceMsOf(nodeIds) !== undefined);
  const peerAddressOf = (nodeId: number): string =>
    now.brokers.find(({ info }) => info.nodeId === nodeId)?.info.peerAddress ?? `broker ${nodeId}`;
  for (const { nodeIds, summary, remedy } of linkProblems(lasting, peerAddressOf)) {
    const [nodeId, ...others] = nodeIds;
    const sinceMs = Math.min(...others.map((other) => sinceMsOf([nodeId, other]) ?? now.measuredMs));
    yield { kind: "LINK_BROKEN", summary, remedy, sinceMs, nodeId };
  }
}
