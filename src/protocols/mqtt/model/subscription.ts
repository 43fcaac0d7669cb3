import type { Qos } from "./message.ts";
import { mqttLimits } from "./mqtt-limits.ts";

export interface SubscriptionOptions {
  readonly qos: Qos;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /** The Subscription Identifier, or 0. */
  readonly identifier: number;
}

export interface SubscriptionRequest extends SubscriptionOptions {
  /** Valid by `filterProblem`. */
  readonly filter: string;
  /** Retain Handling 0, 1 and 2. */
  readonly sendsRetained: "always" | "if new" | "never";
}

/** The options of a subscription as one number, which is stored. An object would cost a million sessions 50 MB. */
export type Grant = number;

export const toGrant = ({ qos, noLocal, retainAsPublished, identifier }: SubscriptionOptions): Grant =>
  identifier * 16 + (retainAsPublished ? 8 : 0) + (noLocal ? 4 : 0) + qos;

export const grantedQos = (grant: Grant): Qos => (grant & 3) as Qos;

export const optionsOf = (grant: Grant): SubscriptionOptions => ({
  qos: grantedQos(grant),
  noLocal: (grant & 4) !== 0,
  retainAsPublished: (grant & 8) !== 0,
  identifier: grant >>> 4,
});

/**
 * Returns the grants of each packet for one message: one packet for each Subscription Identifier, because Node-RED
 * ignores a packet with several. The last packet has all identifiers beyond the limit.
 */
export function splitByIdentifier(grants: readonly Grant[]): (readonly Grant[])[] {
  if (grants.length === 1) return [grants];
  const copies = [...Map.groupBy(grants, (grant) => optionsOf(grant).identifier).values()];
  const rest = copies.splice(mqttLimits.copiesPerMessage - 1).flat();
  return rest.length === 0 ? copies : [...copies, rest];
}
