/**
 * A broker with a broken link lacks the reports and the leaders of the broker at its other end, and perhaps the newest
 * metadata. It therefore lets a better connected broker answer the requests that describe the cluster to an operator.
 * Relaying only the reports would leave its metadata old.
 */
import type { CallContext } from "../base/call-context.ts";
import type { BrokerInfo } from "../core/cluster/view.ts";
import type { Snapshot } from "../server/statistics/snapshot.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { UnaryMethod } from "../wire/method.ts";
import type { Edge } from "./edge.ts";

type Handler<Request, Response> = (edge: Edge, request: Request, context: CallContext) => Promise<Init<Response>>;

/** Returns a handler that passes the request to the best connected broker. `handle` answers if that fails. */
export const atWidestView =
  <Request, Response>(
    method: UnaryMethod<Request, Response>,
    handle: Handler<NoInfer<Request>, NoInfer<Response>>,
  ): Handler<Request, Response> =>
  async (edge, request, context) => {
    const { view, statistics, brokerCalls } = edge;
    const lacksLinks = view.ready && view.brokers().some(({ nodeId }) => !view.isAlive(nodeId));
    if (!lacksLinks || context.forwarded || brokerCalls === undefined) return await handle(edge, request, context);
    const other = betterConnected((await statistics.cluster()).snapshot);
    if (other === undefined || !view.isAlive(other.nodeId)) return await handle(edge, request, context);
    return await brokerCalls.call(other, context, method, request as Init<Request>).then(
      (response) => response as Init<Response>,
      () => handle(edge, request, context),
    );
  };

/** Returns the broker with the most links, if it has more than the broker that made the snapshot. */
export function betterConnected({ brokers, self }: Pick<Snapshot, "brokers" | "self">): BrokerInfo | undefined {
  let best: BrokerInfo | undefined;
  let most = brokers.filter(({ info, isAlive }) => isAlive && info.nodeId !== self).length;
  for (const { info, report } of brokers) {
    const links = report?.links?.connectedNodeIds.length ?? 0;
    if (info.nodeId === self || links <= most) continue;
    best = info;
    most = links;
  }
  return best;
}
