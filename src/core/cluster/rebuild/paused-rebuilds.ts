import { countMachines } from "../failure-domains.js";
import { isRebuilding, phaseOf } from "../metadata/partition-move.js";
import type { ClusterView, PartitionInfo } from "../view.js";
import { downBrokers } from "./count-absence.js";

/**
 * Returns a test for the moves that may not begin to copy: those of a rebuild, while several machines are down. A move
 * that also empties a leaving broker continues, because an operator waits for it.
 */
export function pausedRebuilds(
  view: Pick<ClusterView, "brokers" | "broker" | "isAlive">,
): (partition: PartitionInfo) => boolean {
  const areSeveralDown = countMachines(downBrokers(view)) > 1;
  return (partition) =>
    areSeveralDown &&
    isRebuilding(partition) &&
    phaseOf(partition) === "waiting" &&
    !partition.replicas.some(({ nodeId }) => view.broker(nodeId)?.state === "leaving");
}
