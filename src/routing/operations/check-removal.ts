import type { NodeId } from "../../base/ids.js";
import { allTopics } from "../../cluster/all-topics.js";
import { checkEnoughStay, checkSuccessor } from "../../cluster/metadata/check-leaving.js";
import type { Routing } from "../routing.js";

/** Refuses a removal that SetBrokerState would refuse. The controller decides, because other brokers may lack the newest brokers, states and topics. */
export function checkRemoval({ view, queuesAdmin }: Routing, { nodeId, successor }: { readonly nodeId: NodeId; readonly successor: NodeId | undefined }): void {
  // Throws unless this broker is the controller and has applied the changes of its predecessors.
  queuesAdmin.controllerTerm();
  if (view.broker(nodeId) === undefined) return;
  if (successor !== undefined) checkSuccessor({ nodeId, successor }, new Map(view.brokers().map((broker) => [broker.nodeId, broker])));
  checkEnoughStay(nodeId, view.brokers(), allTopics(view));
}
