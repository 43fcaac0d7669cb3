/** Reads and changes the settings of Kafka's share groups through any broker. */

import { type CallContext, ownCall } from "../../../base/call-context.ts";
import { SHARE_DEFAULTS, type ShareSettings, type ShareSettingsChange } from "../../../base/queues/share-settings.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import type { Routing } from "../routing.ts";
import { checkReady } from "../topics.ts";
import { changeQueues } from "./queue-groups.ts";

export const shareSettingsOf = ({ queues }: Routing, name: string): ShareSettings => ({
  ...SHARE_DEFAULTS,
  ...queues.view.shareSettings(name),
});

/** Resolves when this broker has applied the change. The caller checks the values. */
export async function changeShareSettings(
  routing: Routing,
  name: string,
  change: ShareSettingsChange,
  context: CallContext,
): Promise<void> {
  checkReady(routing.view);
  const { version } = await changeQueues(routing, { kind: "configure-share-group", name, change }, context);
  if (routing.queues.view.version < version) throw metadataNotRead(routing.view.self);
}

/** Like `shareSettingsOf`, after this broker has caught up with the controller's settings and queue groups. */
export async function newestShareSettings(
  routing: Routing,
  name: string,
  { remainingMs, signal }: CallContext,
): Promise<ShareSettings> {
  await changeShareSettings(routing, name, {}, ownCall(remainingMs, signal));
  return shareSettingsOf(routing, name);
}

/** See `ConfigureShareGroup.onlyAdds`. The caller checks the values. */
export async function addShareSettings(
  routing: Routing,
  name: string,
  change: ShareSettingsChange,
  context: CallContext,
): Promise<void> {
  checkReady(routing.view);
  await changeQueues(routing, { kind: "configure-share-group", name, change, onlyAdds: true }, context);
}

/**
 * Writes only the differences, because a written `deliveriesMax` replaces the limits of queue groups. The caller checks
 * the values.
 */
export async function replaceShareSettings(
  routing: Routing,
  name: string,
  wanted: Partial<ShareSettings>,
  context: CallContext,
): Promise<void> {
  await newestShareSettings(routing, name, context);
  const present = routing.queues.view.shareSettings(name);
  const changed = (Object.keys(SHARE_DEFAULTS) as (keyof ShareSettings)[]).filter(
    (setting) => wanted[setting] !== present[setting],
  );
  await changeShareSettings(
    routing,
    name,
    Object.fromEntries(changed.map((setting) => [setting, wanted[setting] ?? null])),
    context,
  );
}
