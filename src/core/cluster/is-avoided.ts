import type { NodeId } from "../../base/ids.js";
import type { ClusterView } from "./view.js";

/**
 * Whether clients and consumer groups should avoid a broker: its disk is sick, and at least half of the connected
 * brokers are healthy. With more sick brokers, the few others would get all the load, or a load balancer would have no
 * broker left through which an operator could read and delete records.
 */
export function isAvoided(view: Pick<ClusterView, "brokers" | "isAlive" | "diskHealthOf">, nodeId: NodeId): boolean {
  if (view.diskHealthOf(nodeId) === "healthy") return false;
  const connected = view.brokers().filter((broker) => view.isAlive(broker.nodeId));
  const healthy = connected.filter((broker) => view.diskHealthOf(broker.nodeId) === "healthy");
  return 2 * healthy.length >= connected.length;
}
