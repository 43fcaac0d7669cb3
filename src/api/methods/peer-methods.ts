import type { Permission } from "../../base/access/access.js";
import { awaitVersions } from "../../server/routing/await-brokers.js";
import { answerAsController } from "../../server/routing/operations/ask-controller.js";
import { type ControllerRequest, isRead } from "../../server/routing/operations/controller-request.js";
import { answerPeer, type PeerRequest } from "../../server/routing/queues/peer-requests.js";
import { answerTransactionPeer } from "../../server/routing/transactions/peer-requests.js";
import { accessPeerService, operationsPeerService, queuePeerService, transactionPeerService } from "../../wire/services.js";
import { ADMIN_MS, LOOKUP_MS, type MethodRow, onlyFor, unary } from "../method-row.js";
import { anyUser, onCluster, onTopic, toListMoves } from "../security/needs.js";
import { toAskQueues, toAskTransactions, toChangeAccess } from "../security/peer-needs.js";

/** The requests of brokers to each other. Most name no ids to wait for, because the forwarder repeats them. */
export const peerMethods: readonly MethodRow[] = onlyFor("brokers", [
  unary(queuePeerService.Ask, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ json }, lookup) => toAskQueues(JSON.parse(json), lookup),
    ids: ({ json }) => {
      const request = JSON.parse(json) as PeerRequest;
      return request.kind === "peek" || request.kind === "take" ? { queues: [request.group] } : {};
    },
    handle: async (edge, { json }, context) => ({ json: JSON.stringify(await answerPeer(edge, JSON.parse(json), context)) }),
  }),
  unary(transactionPeerService.AskTransactions, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ json }, lookup) => toAskTransactions(JSON.parse(json), lookup),
    handle: async (edge, { json }) => ({ json: JSON.stringify(await answerTransactionPeer(edge, JSON.parse(json))) }),
  }),
  unary(accessPeerService.ChangeAccess, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ json }, _lookup, caller) => toChangeAccess(JSON.parse(json), caller),
    handle: async (edge, { json }) => ({ json: JSON.stringify(await edge.accessAdmin.changeAccess(JSON.parse(json))) }),
  }),
  unary(accessPeerService.GetAccessVersion, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: anyUser,
    handle: async (edge) => ({ version: await edge.accessAdmin.newestAccessVersion() }),
  }),
  unary(operationsPeerService.Operate, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ json }) => toOperate(JSON.parse(json)),
    handle: async (edge, { json }) => ({ json: JSON.stringify(await answerAsController(edge, JSON.parse(json))) }),
  }),
  unary(operationsPeerService.AwaitVersions, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: anyUser,
    handle: (edge, versions, context) => awaitVersions(edge, versions, context).then(() => ({})),
  }),
]);

function toOperate(request: ControllerRequest): Permission[] {
  // The asking broker only compares the version with its cluster view. The caller never sees it.
  if (request.kind === "group-version" || request.kind === "topic-version" || request.kind === "issued-ids") return [];
  if (request.kind === "edit-topic") return [onTopic("alter", request.name)];
  if (request.kind === "check-removal" || request.kind === "describe-store") return [onCluster("alter")];
  return [request.kind === "list-moves" ? toListMoves(request.topic) : onCluster(isRead(request) ? "describe" : "alter")];
}
