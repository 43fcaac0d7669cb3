import type { NodeId } from "../../../base/ids.ts";
import type { PartitionInfo } from "../view.ts";

/**
 * Whether a partition moves to a broker that cannot receive it, because the broker is down or its disk is full. Such a
 * move may wait for ever.
 */
export const hasStalledMove = ({ replicas, move }: PartitionInfo, canReceive: (broker: NodeId) => boolean): boolean =>
  move?.target.some((nodeId) => !canReceive(nodeId) && !replicas.some((replica) => replica.nodeId === nodeId)) === true;
