/**
 * Lets a change wait until every broker has applied it. This is for changes that streams, commits and descriptions rely
 * on, because those do not ask the controller first.
 */

import { type CallContext, countdown, ownCall } from "../../base/call-context.ts";
import type { NodeId } from "../../base/ids.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { awaitGroups, awaitView } from "./await-view.ts";
import type { ViewVersions } from "./request-types.ts";
import type { Routing } from "./routing.ts";

const ANY: ViewVersions = {
  accessVersion: 0,
  generation: 0,
  featureLevel: 0,
  mqttVersion: 0,
  topic: "",
  topicId: "",
  topicVersion: 0,
};

/** A broker that hangs delays a change by this time. */
export const BROKER_WAIT_MS_MAX = 1_000;

/**
 * Waits until all connected brokers have these versions. Returns the other brokers that have not answered, which is no
 * error: the change is committed.
 */
export async function awaitBrokers(
  { view, clock, forwarder }: Routing,
  versions: Partial<ViewVersions>,
  context: CallContext,
): Promise<NodeId[]> {
  // The change may have deleted the caller.
  const own = ownCall(countdown(clock, Math.min(BROKER_WAIT_MS_MAX, context.remainingMs() * 0.5)), context.signal);
  const others = view.brokers().flatMap(({ nodeId }) => (nodeId === view.self ? [] : nodeId));
  const calls = others.map((nodeId) => forwarder.broker(nodeId, own)?.awaitVersions({ ...ANY, ...versions }));
  const outcomes = await Promise.allSettled(calls);
  return others.filter((_, at) => calls[at] === undefined || outcomes[at]?.status === "rejected");
}

/** Answers `awaitBrokers` of another broker. */
export async function awaitVersions(routing: Routing, versions: ViewVersions, context: CallContext): Promise<void> {
  const { accessVersion, generation, featureLevel } = versions;
  const { view, groups, clock } = routing;
  const remainingMs = countdown(clock, BROKER_WAIT_MS_MAX);
  const isShown = (): boolean =>
    view.access.version >= accessVersion &&
    view.featureLevel >= featureLevel &&
    view.sectionVersion("mqtt") >= versions.mqttVersion &&
    showsTopic(view, versions);
  if (!isShown()) await awaitView(routing, remainingMs(), context.signal, isShown);
  await awaitGroups(routing, remainingMs(), () => groups.newestGeneration >= generation);
}

function showsTopic(view: ClusterView, { topic, topicId, topicVersion }: ViewVersions): boolean {
  const shown = view.topic(topic);
  return shown?.topicId === topicId ? topicVersion > 0 && shown.version >= topicVersion : topicVersion === 0;
}
