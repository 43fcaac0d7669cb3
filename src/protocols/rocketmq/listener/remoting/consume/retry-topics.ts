/**
 * The retry topic and the dead-letter topic of a consumer group. A reader of the group needs no rule for what its
 * client does with them by itself, but denials hold. That applies only to topics that a broker has created for the
 * group, because a user may choose the name of the group, and with it that of any topic such as `orders.RETRY.5m`.
 */
import { implied, type Permission, type Permissions } from "../../../../../base/access/access.ts";
import { ownCall } from "../../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../../base/errors.ts";
import { limits } from "../../../../../base/limits.ts";
import { metadataBehind } from "../../../../../base/refusals.ts";
import type { TopicInfo } from "../../../../../core/cluster/view.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { awaitView } from "../../../../../server/routing/await-view.ts";
import { onGroup, onTopic } from "../../../../../server/routing/needs.ts";
import { newestGroup } from "../../../../../server/routing/newest-group.ts";
import { createTopic } from "../../../../../server/routing/topics.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { GROUP_MARK } from "../../../service/rocketmq-names.ts";
import type { RemotingEdge } from "../edge.ts";
import { deadLetterTopicOf, groupOfRetryTopic, retryTopicOf } from "../names.ts";
import { pullLimits } from "./pull-limits.ts";

type Edge = Pick<RemotingEdge, "routing">;

const VISIBLE_MS_MAX = 2_000;

/** Whether a topic with the name of a group's topic is marked as such, or is still missing. */
function belongsTo({ routing }: Edge, group: string, name: string): boolean {
  const topic = routing.view.topic(name);
  return topic === undefined || topic.settings.kafkaConfigs?.[GROUP_MARK] === group;
}

/** A pull checks the source of each retry, so a member that is denied one topic of its group keeps the others. */
const byRecord = (permission: Permission): Permission => ({ ...permission, isByRecord: true });

/** For a permission on a topic with the name of a group's topic. Check it again after a missing topic has appeared. */
const asReaderOf = (edge: Edge, group: string, permission: Permission): Permission =>
  belongsTo(edge, group, permission.name)
    ? byRecord(implied(permission))
    : byRecord({ ...permission, why: `no broker has created it for the Remoting group ${group}` });

export const hasRule = ({ permissions }: SessionCall, permission: Permission): boolean =>
  permissions?.allows(permission) ?? true;

export const toRead = (edge: Edge, group: string, topic: string): Permission[] => [
  onGroup("read", group),
  groupOfRetryTopic(topic) === group ? asReaderOf(edge, group, onTopic("read", topic)) : onTopic("read", topic),
];

/**
 * For a message of a retry topic. Otherwise a user could read any topic through the messages that another member of the
 * group has returned. A rule for the retry topic itself leaves only the denials of the source.
 */
export function toReadSource(call: SessionCall, retryTopic: string, source: string | undefined): Permission[] {
  if (source === undefined) return [];
  const permission = { ...onTopic("read", source), why: `a message in ${retryTopic} comes from it` };
  return [hasRule(call, byRecord(onTopic("read", retryTopic))) ? implied(permission) : permission];
}

/** For a request that names no group. A retry topic names it. */
export function toUse(edge: Edge, operation: "describe" | "write", topic: string, call: SessionCall): Permission[] {
  const group = groupOfRetryTopic(topic);
  const permission = onTopic(operation, topic);
  return group === undefined || hasRule(call, permission)
    ? [permission]
    : [onGroup("read", group), asReaderOf(edge, group, permission)];
}

/**
 * Returns a call that needs no rule to use this topic of the group. Check that the user may read as the group first.
 */
export function withImplied(
  edge: Edge,
  call: SessionCall,
  { group, topic }: { readonly group: string; readonly topic: string },
): SessionCall {
  const { permissions: rules } = call;
  if (rules === undefined) return call;
  const eased = (permission: Permission): Permission =>
    permission.resource === "topic" && permission.name === topic ? asReaderOf(edge, group, permission) : permission;
  const permissions: Permissions = {
    get rules() {
      return rules.rules;
    },
    get ruleLists() {
      return rules.ruleLists;
    },
    allows: (permission) => rules.allows(eased(permission)),
    refusal: (needed) => rules.refusal(needed.map(eased)),
    watch: (changed) => rules.watch(changed),
  };
  return {
    ...call,
    permissions,
    require: (needed) => call.require(needed.map(eased)),
    whenWithdrawn: (needed, withdrawn) => call.whenWithdrawn(needed.map(eased), withdrawn),
  };
}

/**
 * Returns the number of queues of a retry topic, or undefined for any other topic. A missing one counts as empty: a
 * client asks before its first heartbeat, and would ask again only after 30 s. A route creates nothing, because any
 * name can be asked for.
 */
export async function retryRoute(edge: Edge, topic: string, call: SessionCall): Promise<number | undefined> {
  if (groupOfRetryTopic(topic) === undefined) return undefined;
  await call.require(toUse(edge, "describe", topic, call));
  return edge.routing.view.topic(topic)?.partitions ?? 1;
}

/**
 * The caller checks that the user may read as the group. `hasJoined` says that the coordinator has just accepted a
 * consumer, so the group exists even if this broker's cluster view lacks it.
 *
 * @throws QuireError GROUP_NOT_FOUND, PERMISSION_DENIED, and the errors of creating a topic
 */
export async function ensureRetryTopic(
  edge: Edge,
  group: string,
  call: SessionCall,
  { hasJoined = false } = {},
): Promise<TopicInfo> {
  const name = retryTopicOf(group);
  return edge.routing.view.topic(name) ?? (await create(edge, { name, group, hasJoined }, call));
}

/** Like `ensureRetryTopic`. */
export async function ensureDeadLetterTopic(edge: Edge, group: string, call: SessionCall): Promise<TopicInfo> {
  const name = deadLetterTopicOf(group);
  const known = edge.routing.view.topic(name);
  if (known !== undefined) return known;
  // The limit of retry topics then covers these too.
  await ensureRetryTopic(edge, group, call);
  return await create(edge, { name, group }, call);
}

async function create(
  { routing }: Edge,
  { name, group, hasJoined }: { readonly name: string; readonly group: string; readonly hasJoined?: boolean },
  call: SessionCall,
): Promise<TopicInfo> {
  const { view, groups } = routing;
  const toCreate = onTopic("create", name);
  const isBeyondLimit =
    !hasRule(call, toCreate) &&
    groupOfRetryTopic(name) !== undefined &&
    view.topics().filter((topic) => groupOfRetryTopic(topic.name) !== undefined).length >=
      pullLimits.impliedRetryTopics;
  const why = `the cluster already has ${pullLimits.impliedRetryTopics} retry topics`;
  await call.require([isBeyondLimit ? { ...toCreate, why } : implied(toCreate)]);
  const isKnown = hasJoined || groups.group(group) !== undefined;
  if (!isKnown && (await newestGroup(routing, group, ownCall(call.remainingMs, call.signal))) === undefined) {
    throw new QuireError("GROUP_NOT_FOUND", `group ${group} is not known here; start one of its consumers first`, {
      details: { group },
    });
  }
  // The topic accepts the largest records: a failed message may come from any topic, and has more headers than its
  // original.
  const request = {
    name,
    settings: { recordBytesMax: limits.largeRecordBytes, kafkaConfigs: { [GROUP_MARK]: group } },
  };
  try {
    await audited(call, request, () => createTopic(routing, request, ownCall(call.remainingMs, call.signal)));
  } catch (thrown) {
    if (toQuireError(thrown).reason !== "TOPIC_ALREADY_EXISTS") throw thrown;
  }
  const exists = (): boolean => view.topic(name) !== undefined;
  if (!exists()) await awaitView(routing, VISIBLE_MS_MAX, call.signal, exists);
  const topic = view.topic(name);
  if (topic === undefined) throw metadataBehind(view.self, name);
  return topic;
}
