import { connectivityOf, countByBroker, type Links } from "./broken-links.ts";

/**
 * How well a broker reaches the other brokers that run. The position in this list, counted from 1, is the number in
 * peer.proto.
 *
 * - `intact`: it reaches all of them, except brokers that have more broken links than it has.
 * - `partial`: it has a broken link. The clients of the other end cannot use what it leads, so it should lead nothing.
 * - `isolated`: it also has more broken links than another end, which keeps its leaderships. Its own clients cannot use
 *   those, so they should use another broker.
 */
export const linkHealths = ["intact", "partial", "isolated"] as const;

export type LinkHealth = (typeof linkHealths)[number];

/** What a broker announces about its links. */
export interface LinkReport {
  readonly connectedNodeIds: readonly number[];
  readonly health: LinkHealth;
}

/**
 * Judges the links of the broker `self`. One broker that loses many links must not take the leaderships from all the
 * brokers at their other ends, so the end with fewer broken links stays intact.
 *
 * @param connected the connected brokers of `self` and of each broker that it reaches, by node id
 */
export function judgeLinks(self: number, connected: ReadonlyMap<number, readonly number[]>): LinkHealth {
  const reports = new Map<number, Links>();
  for (const [nodeId, connectedNodeIds] of connected) reports.set(nodeId, { connectedNodeIds, oneWayNodeIds: [] });
  const { brokenLinks } = connectivityOf(reports);
  const ends = brokenLinks.flatMap(({ nodeIds: [low, high] }) => (low === self ? high : high === self ? low : []));
  const counts = countByBroker(brokenLinks);
  const fewest = Math.min(...ends.map((end) => counts.get(end) ?? 0));
  if (fewest > ends.length) return "intact";
  return fewest === ends.length ? "partial" : "isolated";
}
