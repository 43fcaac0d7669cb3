import type { ClusterView, PartitionInfo } from "../view.js";

/** Whether a partition moves to a broker that is down. Such a move may wait for ever. */
export const hasStalledMove = ({ replicas, move }: PartitionInfo, view: Pick<ClusterView, "isAlive">): boolean =>
  move?.target.some((nodeId) => !view.isAlive(nodeId) && !replicas.some((replica) => replica.nodeId === nodeId)) === true;
