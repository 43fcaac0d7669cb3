/** Finds who causes the load of the cluster, through any broker. */

import { sumOf } from "../../base/algorithms/sum-of.ts";
import type { CallContext } from "../../base/call-context.ts";
import type { NodeId } from "../../base/ids.ts";
import { busiestFirst, SOURCES_MAX } from "../../base/load/busiest.ts";
import type { ClusterLoad, LoadSource } from "../../base/load/load-source.ts";
import type { Routing } from "./routing.ts";
import { checkReady } from "./topics.ts";

/** The busiest sources of this broker. */
export interface LocalLoad {
  report(): Promise<readonly LoadSource[]>;
}

export interface LoadRouting extends Pick<Routing, "view" | "forwarder"> {
  readonly load: LocalLoad;
}

/** A broker that nobody has asked lately measures for a second, and a busy one needs longer. */
const REPORT_MS_MAX = 3_000;

/** @throws QuireError NOT_READY */
export async function clusterLoad(routing: LoadRouting, context: CallContext): Promise<ClusterLoad> {
  const { view } = routing;
  if (!context.forwarded) checkReady(view);
  const brokers = context.forwarded ? [view.self] : view.brokers().map(({ nodeId }) => nodeId);
  const soon = { ...context, remainingMs: () => Math.min(REPORT_MS_MAX, context.remainingMs() * 0.75) };
  const reports = await Promise.all(brokers.map((nodeId) => reportOf(routing, nodeId, soon)));
  return {
    sources: merge(reports.flatMap((report) => report ?? [])),
    unreportedBrokers: brokers.filter((_, at) => reports[at] === undefined),
  };
}

/** Returns undefined if the broker does not answer. */
async function reportOf(
  { view, forwarder, load }: LoadRouting,
  nodeId: NodeId,
  context: CallContext,
): Promise<readonly LoadSource[] | undefined> {
  if (nodeId === view.self) return await load.report();
  return await forwarder
    .broker(nodeId, context)
    ?.getLoad()
    .catch(() => undefined);
}

/** Adds up the sources with the same name. A connection with several users is shown with the busiest one. */
function merge(sources: readonly LoadSource[]): LoadSource[] {
  const byName = Map.groupBy([...sources].sort(busiestFirst), ({ kind, name }) => `${kind} ${name}`);
  const sums = Array.from(byName.values(), (parts) => ({
    ...(parts[0] as LoadSource),
    busy: sumOf(parts, ({ busy }) => busy),
    operations: sumOf(parts, ({ operations }) => operations),
    waiting: sumOf(parts, ({ waiting }) => waiting),
  }));
  return [...Map.groupBy(sums.sort(busiestFirst), ({ kind }) => kind).values()]
    .flatMap((ofKind) => ofKind.slice(0, SOURCES_MAX))
    .sort(busiestFirst);
}
