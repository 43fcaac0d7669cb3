import type { NodeId } from "../../base/ids.ts";
import { MIB } from "../../base/limits.ts";
import type { Snapshot, TopicState } from "./snapshot.ts";

/** A smaller difference costs only a few requests to the store. */
const LACKING_BYTES_MIN = 64 * MIB;

/** The leader balancer asks for each partition. */
const means = new WeakMap<TopicState, ReadonlyMap<NodeId, number>>();

/**
 * Whether the preferred broker's replicas of a topic have less than half the size of the leader's, on average.
 * Followers report no single partitions.
 */
export function hasShortLog(
  snapshot: Snapshot | undefined,
  topic: string,
  { leader, preferred }: Record<"leader" | "preferred", NodeId>,
): boolean {
  const state = snapshot?.topics.get(topic);
  if (snapshot === undefined || state?.tier === undefined) return false;
  const sizes = means.getOrInsertComputed(state, () => meanSizes(snapshot, state));
  const [led = 0, own = 0] = [sizes.get(leader), sizes.get(preferred)];
  return led - own >= Math.max(LACKING_BYTES_MIN, led / 2);
}

function meanSizes({ brokers }: Snapshot, { topic: { name, assignments } }: TopicState): Map<NodeId, number> {
  const countOn = (broker: NodeId): number =>
    assignments.filter(({ replicas }) => replicas.some(({ nodeId }) => nodeId === broker)).length || 1;
  return new Map(
    brokers.map(({ info, report }) => [
      info.nodeId,
      (report?.topics.find(({ topic }) => topic === name)?.logBytes ?? 0) / countOn(info.nodeId),
    ]),
  );
}
