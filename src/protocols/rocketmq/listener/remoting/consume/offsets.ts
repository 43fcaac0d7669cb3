/** Reads and stores the offsets of consumer groups. */

import type { CallContext } from "../../../../../base/call-context.ts";
import { QuireError, type Reason, toRefusal } from "../../../../../base/errors.ts";
import { type Offset, offset as toOffset } from "../../../../../base/ids.ts";
import { ancestorsOf } from "../../../../../base/topics/growth.ts";
import { committedOffsets } from "../../../../../server/routing/group-offsets.ts";
import { newestGroup } from "../../../../../server/routing/newest-group.ts";
import type { GroupOffset } from "../../../../../server/routing/request-types.ts";
import { isMissing } from "../../../../../server/routing/topic-lookup.ts";
import { type Consumer, consumersOf } from "../../../service/groups/members.ts";
import { type Command, ResponseCode } from "../command.ts";
import type { Handler, Peer, RemotingEdge } from "../edge.ts";
import { integerIn, textIn } from "../fields.ts";
import { groupOf, groupOfRetryTopic, topicOf } from "../names.ts";
import { FinalRefusal, RemotingRefusal } from "../refusal.ts";
import { brokerCall, hasBegun } from "./ask-coordinator.ts";
import { groupConnectionOf } from "./group-connection.ts";
import type { GroupQueue } from "./offset-writer.ts";
import { confirmTopic } from "./queue-reads.ts";
import { toRead } from "./retry-topics.ts";
import { isYoung } from "./start-offsets.ts";

/** Owners and generations change while a group starts, which refuses claims and start offsets. */
const OUTDATED: readonly Reason[] = ["PARTITION_NOT_OWNED", "STALE_GENERATION"];
const ATTEMPTS_MAX = 5;
const NO_OFFSET = { code: ResponseCode.QUERY_NOT_FOUND, remark: "the group has no offset here" } as const;

export const updateOffset: Handler = async (edge, command, call, peer) => {
  const at = queueIn(command);
  const offset = toOffset(naturalIn(command, "commitOffset"));
  const allowed = call.require(toRead(edge, at.group, at.topic));
  // Without a wait, the update is noted before the connection's next request starts.
  if (allowed !== undefined) await allowed;
  const outcome = groupConnectionOf(edge, peer).offsets.update(at, offset);
  const error = command.isOneWay ? undefined : await outcome;
  if (error !== undefined) throw error;
  return {};
};

/** Notes the offset inside a pull. The caller has checked `toRead`. */
export function commitInPull(edge: RemotingEdge, peer: Peer, at: GroupQueue & { readonly offset: number }): void {
  if (at.offset >= 0) groupConnectionOf(edge, peer).offsets.updateFromPull(at, toOffset(at.offset));
}

/**
 * A failure that may be transient gets no answer. Clients 4.x take every error for "no offset", and then skip to the
 * end of the queue.
 */
export const queryOffset: Handler = async (edge, command, call, peer) => {
  const at = queriedQueueIn(command);
  await call.require(toRead(edge, at.group, at.topic));
  await groupConnectionOf(edge, peer).offsets.flushQueues([at]);
  const mayStart = command.fields["setZeroIfNotFound"] !== "false";
  for (let attempt = 1; ; attempt++) {
    const offset = await offsetOf(edge, peer, at, mayStart).catch(toRefusal);
    if (offset === undefined) return NO_OFFSET;
    if (!(offset instanceof QuireError)) return { fields: { offset } };
    if (isMissing(offset) && isRetryQueue(at) && at.partition === 0) return { fields: { offset: 0 } };
    if (isMissing(offset) && (await isSurelyMissing(edge, at, call))) return NO_OFFSET;
    if (!OUTDATED.includes(offset.reason) || attempt === ATTEMPTS_MAX) throw offset;
    await newestGroup(edge.routing, at.group, brokerCall(edge.routing));
  }
};

/** A client cannot read a queue with an invalid name either, so this refusal makes it skip nothing. */
function queriedQueueIn(command: Command): GroupQueue {
  try {
    return queueIn(command);
  } catch (thrown) {
    throw thrown instanceof RemotingRefusal ? new FinalRefusal(thrown.code, thrown.message) : thrown;
  }
}

/** @throws QuireError NOT_READY unless the controller confirms this broker's view of the topic */
async function isSurelyMissing({ routing }: RemotingEdge, at: GroupQueue, call: CallContext): Promise<boolean> {
  await confirmTopic(routing, { topic: at.topic, topicId: routing.view.topic(at.topic)?.topicId }, call);
  return routing.view.partition(at) === undefined;
}

/** Returns undefined if the client chooses its start. */
async function offsetOf(
  edge: RemotingEdge,
  peer: Peer,
  at: GroupQueue,
  mayStart: boolean,
): Promise<Offset | undefined> {
  const { routing } = edge;
  // A start offset that is stored after the read must not make the queue look like a later one.
  const before = routing.groups.group(at.group);
  const found = await read(edge, peer, at);
  if (found.offset !== undefined || !mayStart) return found.offset;
  if (isRetryQueue(at)) return found.logStartOffset;
  const own = groupConnectionOf(edge, peer).consumerIn(at.group);
  const isReader = ({ subscriptions }: Consumer): boolean => subscriptions.some(({ topic }) => topic === at.topic);
  const consumers = own
    ? [own]
    : consumersOf(await newestGroup(routing, at.group, brokerCall(routing))).filter(isReader);
  if (consumers.some(({ from }) => from === "first")) return found.logStartOffset;
  const startsAtTime = consumers.some(({ from }) => from === "time");
  if (startsAtTime || !consumers.some(({ kind, from }) => kind === "push" && from === "last")) {
    const readsAll = (!startsAtTime && isYoung(found)) || (await isBeforeFence(edge, peer, at));
    return readsAll ? found.logStartOffset : undefined;
  }
  if (before !== undefined && hasBegun(before, at.topic)) return found.logStartOffset;
  const group = routing.groups.group(at.group);
  if (group === undefined || !hasBegun(group, at.topic)) await edge.startOffsets.store(at.group, at.topic);
  const started = await read(edge, peer, at);
  return started.offset ?? started.logStartOffset;
}

/** Whether the group has an offset up to the fence in an ancestor of the queue. It is then owed all of the queue. */
async function isBeforeFence(edge: RemotingEdge, peer: Peer, at: GroupQueue): Promise<boolean> {
  for (const { partition, fence } of ancestorsOf(edge.routing.view.topic(at.topic) ?? {}, at.partition)) {
    const { offset } = await read(edge, peer, { ...at, partition });
    if (offset !== undefined && offset <= (fence ?? offset)) return true;
  }
  return false;
}

/** The query of a lock's owner also fences the commits of former owners. */
async function read(edge: RemotingEdge, peer: Peer, at: GroupQueue): Promise<GroupOffset> {
  const { routing } = edge;
  const id = routing.view.partition(at)?.replicaSetId;
  const owner = id === undefined ? undefined : routing.groups.group(at.group)?.owners.get(id);
  const isOwner = owner?.memberId === groupConnectionOf(edge, peer).client?.memberId;
  const [found] = await committedOffsets(routing, [{ ...at, owner: isOwner ? owner : undefined }], brokerCall(routing));
  if (found instanceof QuireError) throw found;
  return found as GroupOffset;
}

const isRetryQueue = ({ group, topic }: GroupQueue): boolean => groupOfRetryTopic(topic) === group;

const queueIn = (command: Command): GroupQueue => ({
  group: groupOf(textIn(command, "consumerGroup")),
  topic: topicOf(textIn(command, "topic")),
  partition: Math.min(naturalIn(command, "queueId"), 2 ** 31 - 1),
});

function naturalIn(command: Command, name: string): number {
  const value = integerIn(command, name);
  if (value >= 0) return value;
  throw new RemotingRefusal(ResponseCode.INVALID_PARAMETER, `the field ${name} is ${value}; send at least 0`);
}
