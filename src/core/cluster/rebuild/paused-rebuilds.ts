import { countMachines } from "../failure-domains.ts";
import { isRebuilding, phaseOf } from "../metadata/partition-move.ts";
import type { ClusterView, PartitionInfo } from "../view.ts";
import { downBrokers } from "./count-absence.ts";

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
