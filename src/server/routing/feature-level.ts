import type { CallContext } from "../../base/call-context.ts";
import { NEWEST_FEATURE_LEVEL } from "../../base/feature-level.ts";
import { checkFeatureLevelSupport } from "../../core/cluster/controller/brokers-admin.ts";
import { awaitBrokers } from "./await-brokers.ts";
import { awaitView } from "./await-view.ts";
import type { Routing } from "./routing.ts";

/** The maximum time that an answer waits for this broker to apply the new level. */
const VISIBLE_MS_MAX = 2_000;

/**
 * Raises the cluster's feature level, and returns the new level.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED, CONFLICT
 */
export async function raiseClusterFeatureLevel(routing: Routing, context: CallContext): Promise<number> {
  const { view, admin, forwarder } = routing;
  const ofController = view.controller === undefined ? undefined : view.featureLevelOf(view.controller);
  // An older controller would answer with its own level. This check names the brokers to upgrade instead.
  if (ofController !== undefined && ofController < NEWEST_FEATURE_LEVEL)
    checkFeatureLevelSupport(view, NEWEST_FEATURE_LEVEL);
  const level = await forwarder.run(context, {
    to: "controller",
    writes: true,
    local: () => admin.raiseFeatureLevel(),
    remote: (broker) => broker.raiseFeatureLevel(),
  });
  const isVisible = (): boolean => view.featureLevel >= level;
  if (!isVisible())
    await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, isVisible);
  if (!context.forwarded) await awaitBrokers(routing, { featureLevel: level }, context);
  return level;
}
