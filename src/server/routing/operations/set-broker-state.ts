import type { NodeId } from "../../../base/ids.ts";
import type { BrokerState, RemovalOptions } from "../../../core/cluster/broker-info.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import type { OperationsAdmin } from "./operations-admin.ts";

/**
 * Stores the state of a broker. If that cancels its removal, the moves that would still empty the broker are cancelled
 * too.
 */
export async function setBrokerState(
  { view, operationsAdmin: admin }: { readonly view: ClusterView; readonly operationsAdmin: OperationsAdmin },
  {
    nodeId,
    state,
    successor,
    allowFewerDomains,
  }: { readonly nodeId: NodeId; readonly state: BrokerState } & RemovalOptions,
): Promise<void> {
  const wasLeaving = view.broker(nodeId)?.state === "leaving";
  await admin.setBrokerState(nodeId, state, { successor, allowFewerDomains });
  if (!wasLeaving || state !== "active") return;
  const movesOff = (await admin.listMoves()).moves.filter(
    ({ present, target }) => present.includes(nodeId) && !target.includes(nodeId),
  );
  if (movesOff.length > 0) await admin.cancelMoves(movesOff);
}
