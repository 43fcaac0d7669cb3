/** Describes the state of a coordinator. */
import type { MqttClient, MqttSelection, MqttSharedGroup, MqttSubscription } from "../../model/descriptions.ts";
import { optionsOf } from "../../model/subscription.ts";
import type { SharedGroup } from "../../state/sessions/shared-groups.ts";
import type { StoredSession } from "../../state/sessions/stored-session.ts";
import { brokerOfHost } from "../coordinator/hosts.ts";

/** Agrees with `SessionParts.isStored`, so either the coordinator or the host describes a session. */
export const isStored = ({ expiryMs, connection }: StoredSession): boolean =>
  expiryMs > 0 || connection?.isPresent === true;

export function clientOf({
  clientId,
  user,
  connection,
  sinceMs,
  expiryMs,
  subscriptions,
  subscriptionCount,
  inflightMessages,
  lost,
}: StoredSession): MqttClient {
  let backlog = 0;
  for (const subscription of subscriptions) backlog += subscription.backlog;
  const nodeId = connection && brokerOfHost(connection.host);
  return {
    clientId,
    user,
    nodeId,
    sinceMs,
    expiryMs,
    subscriptions: subscriptionCount,
    backlog,
    inflight: inflightMessages?.size ?? 0,
    lost,
  };
}

export const filtersOf = ({ subscriptions, shares }: StoredSession): MqttSubscription[] => [
  ...Array.from(subscriptions, ({ list, grant, backlog }) => ({ filter: list.filter, ...optionsOf(grant), backlog })),
  ...Array.from(shares ?? [], ([filter, { grant }]) => ({ filter, ...optionsOf(grant) })),
];

export function groupOf({ filter, members, online, subscription, returned, lost }: SharedGroup): MqttSharedGroup {
  let inflight = 0;
  for (const { deliveries } of members.values()) inflight += deliveries.size;
  return { filter, members: members.size, online, backlog: subscription.backlog + returned.size, inflight, lost };
}

export function ifSelected(
  client: MqttClient,
  { contains, user, state, nodeId }: MqttSelection,
): MqttClient | undefined {
  if (contains && !client.clientId.includes(contains) && !client.user.includes(contains)) return undefined;
  if ((user && client.user !== user) || (nodeId && client.nodeId !== nodeId)) return undefined;
  return state && (state === "online") !== (client.nodeId !== undefined) ? undefined : client;
}
