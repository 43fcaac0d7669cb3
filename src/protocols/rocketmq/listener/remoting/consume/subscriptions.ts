import { type Consumer, consumersOf, type Subscription } from "../../../service/groups/members.js";
import type { Peer, RemotingEdge } from "../edge.js";
import { groupConnectionOf } from "./group-connection.js";

/**
 * Returns the subscription for a pull that names none: that of the connection's heartbeat, else the one with the pull's
 * version, else the newest. A result with a lower version than the pull's may have an outdated filter.
 */
export function subscriptionOf(
  edge: RemotingEdge,
  peer: Peer,
  { group, topic, version }: { readonly group: string; readonly topic: string; readonly version: number },
): Subscription | undefined {
  const inTopic = (consumer: Consumer | undefined): Subscription | undefined =>
    consumer?.subscriptions.find((subscription) => subscription.topic === topic);
  const own = inTopic(groupConnectionOf(edge, peer).consumerIn(group));
  if (own !== undefined && own.version >= version) return own;
  let newest = own;
  for (const consumer of consumersOf(edge.routing.groups.group(group))) {
    const subscription = inTopic(consumer);
    if (subscription?.version === version) return subscription;
    if (own === undefined && subscription !== undefined && subscription.version > (newest?.version ?? -1))
      newest = subscription;
  }
  return newest;
}
