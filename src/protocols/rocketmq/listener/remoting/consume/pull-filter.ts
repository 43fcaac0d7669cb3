/** Finds the filter of a pull, and checks filters for clients that start. */

import { compileFilter, type RecordMatcher } from "../../../../../base/filters/compile-filter.ts";
import type { Filter } from "../../../../../base/filters/filter.ts";
import { isJsonObject } from "../../../../../base/is-json-object.ts";
import { shown } from "../../../../../base/shown.ts";
import {
  type Consumer,
  consumerOf,
  consumersOf,
  isRemotingGroup,
  type Subscription,
} from "../../../service/groups/members.ts";
import { filterOf } from "../../filter.ts";
import { FilterType } from "../../messages.ts";
import { Refusal } from "../../status.ts";
import { ResponseCode } from "../command.ts";
import type { Handler, Peer, RemotingEdge } from "../edge.ts";
import { jsonIn } from "../fields.ts";
import { RemotingRefusal } from "../refusal.ts";
import { groupConnectionOf } from "./group-connection.ts";
import type { PullRequest } from "./pull-request.ts";
import { EVERYTHING } from "./queue-reads.ts";

const TAG = "TAG";
const TYPES: ReadonlyMap<string, FilterType> = new Map([
  [TAG, FilterType.TAG],
  ["SQL92", FilterType.SQL],
]);

const matchers = new WeakMap<Filter, RecordMatcher>();

/**
 * Returns the filter that the pull names, or else that of the heartbeat. A skipped message never returns, so a filter
 * that may be outdated, or that of another member, is not used.
 *
 * @throws RemotingRefusal SUBSCRIPTION_PARSE_FAILED, SUBSCRIPTION_NOT_EXIST, SUBSCRIPTION_NOT_LATEST
 */
export function filterOfPull(edge: RemotingEdge, peer: Peer, request: PullRequest): RecordMatcher {
  const { group, topic, version, expression, expressionType } = request;
  if (request.isRetry) return EVERYTHING;
  if (expression !== undefined) return matcherOf(expressionType, expression);
  const known = subscriptionsOf(edge, peer, { group, topic, version });
  const current = known.find((subscription) => subscription.version >= version);
  if (
    current !== undefined &&
    known.every((each) => each.type === current.type && each.expression === current.expression)
  )
    return matcherOf(current.type, current.expression);
  // Each rebalance raises the version, and a refusal would pause the queue for 3 s. Clients check tags again, because
  // RocketMQ compares only their hashes. The Go client sends no version, and calls every filter a tag filter.
  const hasTags = version > 0 ? expressionType === TAG : known.length > 0 && known.every(({ type }) => type === TAG);
  if (hasTags) return EVERYTHING;
  throw new RemotingRefusal(
    known.length === 0 ? ResponseCode.SUBSCRIPTION_NOT_EXIST : ResponseCode.SUBSCRIPTION_NOT_LATEST,
    `no heartbeat has told the present filter of group ${group} for ${topic} yet; pull again after the next one`,
  );
}

export const isSameMatcher = (a: RecordMatcher, b: RecordMatcher): boolean => a.filter.where === b.filter.where;

/** A Java consumer with an SQL filter does not start unless this request succeeds. */
export const checkClientConfig: Handler = async (_edge, command) => {
  const { subscriptionData } = jsonIn(command);
  const { expressionType, subString } = isJsonObject(subscriptionData) ? subscriptionData : {};
  matcherOf(typeof expressionType === "string" ? expressionType : TAG, typeof subString === "string" ? subString : "");
  return {};
};

function matcherOf(typeName: string, expression: string): RecordMatcher {
  const type = TYPES.get(typeName);
  if (type === undefined) throw parseFailed(`the filter has the type ${shown(typeName)}; use TAG or SQL92`);
  try {
    const filter = filterOf({ type, expression });
    if (filter === undefined) return EVERYTHING;
    return matchers.getOrInsertComputed(filter, () => compileFilter(filter));
  } catch (thrown) {
    throw thrown instanceof Refusal ? parseFailed(thrown.message) : thrown;
  }
}

const parseFailed = (message: string): RemotingRefusal =>
  new RemotingRefusal(ResponseCode.SUBSCRIPTION_PARSE_FAILED, message);

/**
 * Returns the subscriptions that a pull without a filter may mean. A pull names no client, and a Go client sends the
 * version 0, so there can be several. One with a lower version than the pull's may have an outdated filter.
 */
function subscriptionsOf(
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
  const heard = inTopic(connection.consumerIn(group));
  const stored = inTopic(member && consumerOf(member));
  const own = stored === undefined || (heard !== undefined && heard.version > stored.version) ? heard : stored;
  if (own !== undefined) return [own];
  const all = consumersOf(info).flatMap((consumer) => inTopic(consumer) ?? []);
  const exact = version > 0 ? all.filter((subscription) => subscription.version === version) : [];
  return exact.length > 0 ? exact : all;
}
