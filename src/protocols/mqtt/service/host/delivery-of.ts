/** Decides how a message reaches one client. */

import type { ClusterTime } from "../../../../base/ports.ts";
import type { Qos, StoredMessage } from "../../model/message.ts";
import { type Grant, optionsOf } from "../../model/subscription.ts";
import type { Delivery } from "../session-port.ts";

export type DraftDelivery = { -readonly [Field in keyof Delivery]: Delivery[Field] };

const NO_IDENTIFIERS: readonly number[] = [];

/**
 * Returns one delivery for all these subscriptions, without a packet id and an expiry. Undefined if all of them
 * exclude the client's own messages.
 */
export function deliveryOf(
  message: StoredMessage,
  grants: readonly Grant[],
  clientId: string,
): DraftDelivery | undefined {
  let granted = -1;
  let retain = false;
  let identifiers: number[] | undefined;
  for (const grant of grants) {
    const { qos, noLocal, retainAsPublished, identifier } = optionsOf(grant);
    if (noLocal && message.clientId === clientId) continue;
    granted = Math.max(granted, qos);
    retain ||= retainAsPublished && message.retain;
    if (identifier !== 0 && identifiers?.push(identifier) === undefined) identifiers = [identifier];
  }
  if (granted < 0) return undefined;
  return {
    message,
    qos: Math.min(granted, message.qos) as Qos,
    retain,
    packetId: 0,
    isDuplicate: false,
    identifiers: identifiers ?? NO_IDENTIFIERS,
    expirySeconds: undefined,
  };
}

/**
 * Returns the remaining Message Expiry Interval, or -1 if it has passed. An interval of 0 lasts a second, so that
 * present subscribers get the message.
 */
export function remainingSeconds(
  { timestampMs, expiresAtMs, properties: { expirySeconds } }: StoredMessage,
  time: ClusterTime,
): number | undefined {
  if (expirySeconds === undefined) return undefined;
  if (expiresAtMs !== undefined && expiresAtMs <= time.now().earliestMs) return -1;
  const waited = Math.floor(Math.max(0, time.now().earliestMs - timestampMs) / 1_000);
  return waited > 0 && waited >= expirySeconds ? -1 : expirySeconds - waited;
}
