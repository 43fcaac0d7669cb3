import type { NodeId } from "../../base/ids.ts";
import type { ClusterView } from "./view.ts";

export type HealthView = Pick<ClusterView, "brokers" | "isAlive" | "diskHealthOf" | "linkHealthOf">;

/**
 * Whether clients and consumer groups should avoid a broker: its disk is sick or it is isolated, and at least half of
 * the connected brokers are well. With more sick brokers, the few others would get all the load, or a load balancer
 * would have no broker left through which an operator could read and delete records.
 */
export function isAvoided(view: HealthView, nodeId: NodeId): boolean {
  const isWell = (id: NodeId): boolean => view.diskHealthOf(id) === "healthy" && view.linkHealthOf(id) !== "isolated";
  if (isWell(nodeId)) return false;
  const connected = view.brokers().filter((broker) => view.isAlive(broker.nodeId));
  return 2 * connected.filter((broker) => isWell(broker.nodeId)).length >= connected.length;
}

/** Whether a broker is connected, has a healthy disk, and reaches the other brokers. */
export const isFit = (view: Omit<HealthView, "brokers">, nodeId: NodeId): boolean =>
  view.isAlive(nodeId) && view.diskHealthOf(nodeId) === "healthy" && view.linkHealthOf(nodeId) === "intact";
