import type { CallContext } from "../../base/call-context.ts";
import { awaitVersions } from "../../server/routing/await-brokers.ts";
import type { Lookup } from "../../server/routing/needs.ts";
import type { PeerRpc } from "../../server/routing/peers/peer-call.ts";
import {
  accessPeerService,
  operationsPeerService,
  queuePeerService,
  transactionPeerService,
} from "../../wire/services.ts";
import { ADMIN_MS, LOOKUP_MS, type MethodRow, onlyFor, unary } from "../method-row.ts";
import { anyUser, toChangeAccess } from "../security/needs.ts";

interface Json {
  readonly json: string;
}

/** Returns the row of an RPC that carries the requests of `Peers`. */
const carrying = (rpc: PeerRpc) => ({
  deadlineMs: ADMIN_MS,
  writes: true,
  needs: ({ json }: Json, { peers }: Lookup) => peers.needs(rpc, JSON.parse(json)),
  // A request can contain a whole record, so it is not parsed in vain.
  ids: ({ json }: Json, { peers }: Lookup) =>
    peers.hasQueueIds(rpc) ? { queues: [peers.queueId(rpc, JSON.parse(json)) ?? 0] } : {},
  handle: async ({ peers }: Lookup, { json }: Json, call: CallContext) => ({
    json: JSON.stringify(await peers.answer(rpc, JSON.parse(json), call)),
  }),
});

/** The requests of brokers to each other. */
export const peerMethods: readonly MethodRow[] = onlyFor("brokers", [
  unary(operationsPeerService.Operate, carrying("operations")),
  unary(queuePeerService.Ask, carrying("queues")),
  unary(transactionPeerService.AskTransactions, carrying("transactions")),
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
  unary(operationsPeerService.AwaitVersions, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: anyUser,
    handle: (edge, versions, context) => awaitVersions(edge, versions, context).then(() => ({})),
  }),
]);
