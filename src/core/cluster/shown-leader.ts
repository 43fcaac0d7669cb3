import type { ReplicaSetId } from "../../base/ids.ts";
import type { ClusterView, PartitionLeader } from "./view.ts";

/** Returns the broker that clients, lists and metrics take for the leader: the leader, or else the stand-in. */
export const shownLeader = (
  view: Pick<ClusterView, "leader" | "standIn">,
  id: ReplicaSetId,
): PartitionLeader | undefined => view.leader(id) ?? view.standIn?.(id);

/** Whether this broker answers for a parked partition. */
export const standsIn = (view: Pick<ClusterView, "self" | "standIn">, id: ReplicaSetId): boolean =>
  view.standIn?.(id)?.nodeId === view.self;
