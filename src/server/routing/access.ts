/** Changes users, rules and quotas through any broker. */

import type { CallContext } from "../../base/call-context.ts";
import type { AccessChange, AccessCommand, IdentityView } from "../../core/cluster/access-info.ts";
import { awaitBrokers } from "./await-brokers.ts";
import { awaitView } from "./await-view.ts";
import type { Routing } from "./routing.ts";
import { checkReady } from "./topics.ts";

/** The maximum time that an answer waits for this broker to apply the change. */
const VISIBLE_MS_MAX = 10_000;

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
  checkReady(view);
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
