/** Decides which brokers may take a leadership from a broker that is drained, or has a sick disk or a broken link. */

import { isWritable } from "../../base/cluster/disk-health.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Configuration, QuorumSet } from "../replica/replica-ports.ts";
import { isFit } from "./is-avoided.ts";
import type { ClusterView } from "./view.ts";

type View = Pick<ClusterView, "self" | "broker" | "isAlive" | "diskHealthOf" | "linkHealthOf">;

const votersOf = (configuration: Configuration): NodeId[] =>
  (configuration.incoming ?? configuration).voters.map(({ nodeId }) => nodeId);

/**
 * Whether the broker `to` may take a leadership of the drained broker `from`. A broker with a sick disk or a broken
 * link would hand it back, unless the drained broker is unfit too.
 */
export function takesFromDrained(view: View, { from, to }: { readonly from: NodeId; readonly to: NodeId }): boolean {
  if (to === from || !view.isAlive(to) || view.broker(to)?.state !== undefined) return false;
  if (view.linkHealthOf(to) !== "intact" && isFit(view, from)) return false;
  const health = view.diskHealthOf(to);
  return health === "healthy" || (isWritable(health) && view.diskHealthOf(from) !== "healthy");
}

export const takersFromDrained = (view: View, configuration: Configuration): NodeId[] =>
  votersOf(configuration).filter((to) => takesFromDrained(view, { from: view.self, to }));

/** Returns the voters that every broker reaches, including drained ones. */
export const takersFromPartlyLinked = (view: View, configuration: Configuration): NodeId[] =>
  votersOf(configuration).filter((to) => isFit(view, to));

/**
 * Returns the voters with healthy disks, including drained ones. Returns none if too few voters can write to elect a
 * leader and commit its first entry. The present leader still serves reads, and a transfer would end that.
 *
 * @param hasConfirmed whether a broker has just written, although it may not have recovered from a fault yet
 */
export function takersFromSick(
  view: View,
  configuration: Configuration,
  hasConfirmed: (nodeId: NodeId) => boolean,
): NodeId[] {
  const canWrite = (nodeId: NodeId): boolean =>
    view.isAlive(nodeId) && (isWritable(view.diskHealthOf(nodeId)) || hasConfirmed(nodeId));
  const hasQuorum = ({ voters, w, r }: QuorumSet): boolean =>
    voters.filter(({ nodeId }) => canWrite(nodeId)).length >= Math.max(w, r);
  if (!hasQuorum(configuration) || !hasQuorum(configuration.incoming ?? configuration)) return [];
  const isHealthy = (nodeId: NodeId): boolean => view.isAlive(nodeId) && view.diskHealthOf(nodeId) === "healthy";
  return votersOf(configuration).filter(isHealthy);
}
