/** Changes users, rules and quotas through any broker. */

import { checkUserNameAtLevel } from "../../base/access/access-names.ts";
import { checkRuleNamesAtLevel } from "../../base/access/rule-names.ts";
import type { CallContext } from "../../base/call-context.ts";
import { features, supports } from "../../base/feature-level.ts";
import { featureRefusal, requireFeature } from "../../base/refusals.ts";
import type { AccessChange, AccessCommand, IdentityView } from "../../core/cluster/access-info.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { awaitBrokers } from "./await-brokers.ts";
import { awaitView } from "./await-view.ts";
import type { Routing } from "./routing.ts";
import { checkReady } from "./topics.ts";

/** The maximum time that an answer waits for this broker to apply the change. */
const VISIBLE_MS_MAX = 10_000;

/** @throws QuireError NOT_READY, FEATURE_LEVEL_UNSUPPORTED */
export function checkUsersEnabled(view: ClusterView): void {
  checkReady(view);
  requireFeature(view, features.security);
}

/**
 * Sends the command to the controller, and waits until the brokers have applied it.
 *
 * @throws QuireError see `AccessAdmin.changeAccess`
 */
export async function changeAccess(
  routing: Routing,
  command: AccessCommand,
  context: CallContext,
): Promise<AccessChange> {
  const { view, accessAdmin, forwarder } = routing;
  checkUsersEnabled(view);
  if (command.kind === "set-user") checkUserNameAtLevel(command.user, view.featureLevel);
  if (command.kind === "set-user" && command.notes !== undefined) requireFeature(view, features.userNotes);
  if (command.kind === "set-quota") checkUserNameAtLevel(command.quota.user, view.featureLevel);
  if (command.kind === "change-rules") checkRuleNamesAtLevel(command.add, view.featureLevel);
  if (command.kind === "create-token" && command.secret !== undefined && !supports(view, features.rocketmq)) {
    throw featureRefusal(features.accessKeys, view.featureLevel);
  }
  const change = await forwarder.run(context, {
    to: "controller",
    writes: true,
    local: () => accessAdmin.changeAccess(command),
    remote: (broker) => broker.changeAccess(command),
  });
  const isVisible = (): boolean => view.access.version >= change.version;
  if (!isVisible())
    await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, isVisible);
  await awaitBrokers(routing, { accessVersion: change.version }, context);
  return change;
}

/** Shows the changes that were made through other brokers. Without a controller, shows what this broker knows. */
export async function newestAccess({ view, accessCatchUp }: Routing): Promise<IdentityView> {
  checkReady(view);
  if (view.controller !== undefined) await accessCatchUp.run();
  return view.access;
}
