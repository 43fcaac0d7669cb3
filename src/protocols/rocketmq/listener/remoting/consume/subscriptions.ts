import {
  type Consumer,
  consumerOf,
  consumersOf,
  isRemotingGroup,
  type Subscription,
} from "../../../service/groups/members.js";
import type { Peer, RemotingEdge } from "../edge.js";
import { groupConnectionOf } from "./group-connection.js";

/**
 * Returns the subscriptions that a pull without a filter may mean. A pull names no client, and a Go client sends the
 * version 0, so there can be several. One with a lower version than the pull's may have an outdated filter.
 */
export function subscriptionsOf(
  edge: RemotingEdge,
  peer: Peer,
  { group, topic, version }: { readonly group: string; readonly topic: string; readonly version: number },
): Subscription[] {
  const inTopic = (consumer: Consumer | undefined): Subscription | undefined =>
    consumer?.subscriptions.find((subscription) => subscription.topic === topic);
  const connection = groupConnectionOf(edge, peer);
  const info = edge.routing.groups.group(group);
  const member = isRemotingGroup(info) ? info.members.get(connection.client?.memberId ?? "") : undefined;
  // A later heartbeat may have gone to another broker, and that of this connection may not be stored yet.
  const [heard, stored] = [inTopic(connection.consumerIn(group)), inTopic(member && consumerOf(member))];
  const own = stored === undefined || (heard !== undefined && heard.version > stored.version) ? heard : stored;
  if (own !== undefined) return [own];
  const all = consumersOf(info).flatMap((consumer) => inTopic(consumer) ?? []);
  const exact = version > 0 ? all.filter((subscription) => subscription.version === version) : [];
  return exact.length > 0 ? exact : all;
}
