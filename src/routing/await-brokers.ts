/** Lets a change wait until every broker has applied it. This is for changes that streams and commits rely on, because those cannot ask the controller first. */
import { type CallContext, countdown, ownCall } from "../base/call-context.js";
import { TRANSACTIONS_LEVEL } from "../base/feature-level.js";
import { awaitGroups, awaitView } from "./await-view.js";
import type { Routing } from "./routing.js";

/** The lowest versions that a cluster view must have. */
export interface ViewVersions {
  /** See `IdentityView.version`. */
  readonly accessVersion: number;
  /** See `GroupsView.newestGeneration`. */
  readonly generation: number;
  readonly featureLevel: number;
}

const ANY: ViewVersions = { accessVersion: 0, generation: 0, featureLevel: 0 };

/** A broker that hangs delays a change by this time. */
const WAIT_MS_MAX = 1_000;

/** Waits until all connected brokers have these versions. A broker that does not answer in time is no error, because the change is committed. */
export async function awaitBrokers({ view, clock, forwarder }: Routing, versions: Partial<ViewVersions>, context: CallContext): Promise<void> {
  // Below this level there are neither users nor transactions, and a broker may not know the request.
  if (view.featureLevel < TRANSACTIONS_LEVEL) return;
  // The change may have deleted the caller.
  const own = ownCall(countdown(clock, Math.min(WAIT_MS_MAX, context.remainingMs() * 0.5)), context.signal);
  await Promise.allSettled(view.brokers().map(({ nodeId }) => forwarder.broker(nodeId, own)?.awaitVersions({ ...ANY, ...versions })));
}

/** Answers `awaitBrokers` of another broker. */
export async function awaitVersions(routing: Routing, { accessVersion, generation, featureLevel }: ViewVersions, context: CallContext): Promise<void> {
  const { view, groups, clock } = routing;
  const remainingMs = countdown(clock, WAIT_MS_MAX);
  const isShown = (): boolean => view.access.version >= accessVersion && view.featureLevel >= featureLevel;
  if (!isShown()) await awaitView(routing, remainingMs(), context.signal, isShown);
  await awaitGroups(routing, remainingMs(), () => groups.newestGeneration >= generation);
}
