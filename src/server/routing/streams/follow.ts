/** Reads topics continuously through any broker, for any protocol. The README of `follow/` has the design. */

import { checkTopicName } from "../../../base/names.ts";
import { metadataBehind, partitionNotFound, topicNotFound } from "../../../base/refusals.ts";
import type { Position } from "../../../core/broker/data-plane-port.ts";
import type { ClusterView, TopicInfo, TopicPartition } from "../../../core/cluster/view.ts";
import type { SessionCall } from "../../security/session-call.ts";
import type { Routing } from "../routing.ts";
import { checkReady } from "../topics.ts";
import { TopicReader, type TopicSelection, topicReplaced, toRead } from "./follow/topic-reader.ts";

export type FollowTarget = TopicPartition & Omit<TopicSelection, "partitions" | "starts" | "from">;

/**
 * Follows one partition, and continues at the next offset after each change of its leader. The first result of `next`
 * has no batches, and tells the offset of `from`. `next` also throws the errors of `followTopic`.
 */
export function follow(
  routing: Routing,
  at: FollowTarget,
  from: Position,
  call: SessionCall,
): Pick<TopicReader, "next" | "close"> {
  const opening = followTopic(routing, { ...at, partitions: [at.partition], from }, call);
  // A refusal waits for the first call of `next`.
  const opened = opening.catch(() => undefined);
  return {
    next: async (bytesMax, admit) => (await opening).next(bytesMax, admit),
    close: () => void opened.then((reader) => reader?.close()),
  };
}

/**
 * Follows many partitions of a topic, which take turns. The reader ends with the call, when the permission is
 * withdrawn, and when the topic is deleted.
 *
 * @throws QuireError INVALID_NAME, PERMISSION_DENIED, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, NOT_READY
 */
export async function followTopic(
  routing: Routing,
  selection: TopicSelection,
  call: SessionCall,
): Promise<TopicReader> {
  const { view, topicLookup } = routing;
  const needed = toRead(selection.topic);
  // The view also has the internal topics, whose names this check refuses.
  checkTopicName(selection.topic);
  checkReady(view);
  await call.require(needed);
  // The lookup remembers the controller's answer for each context, and a call may last for days.
  await topicLookup.withNewest([selection.topic], { ...call }, () => findTopic(view, selection));
  // The reader watches only later changes, so these checks must follow the last wait.
  call.signal.throwIfAborted();
  const refusal = call.permissions?.refusal(needed);
  if (refusal !== undefined) throw refusal;
  return new TopicReader(routing, findTopic(view, selection), selection, call);
}

function findTopic(view: ClusterView, { topic: name, topicId, partitions = [], starts }: TopicSelection): TopicInfo {
  const topic = view.topic(name);
  const missing = [...partitions, ...(starts?.keys() ?? [])].find(
    (partition) => topic?.assignments[partition] === undefined,
  );
  const isSame = topic !== undefined && (topicId === undefined || topicId === topic.topicId);
  if (isSame && missing === undefined) return topic;
  // A client that resumes may know more than a broker that is cut off, and would give up after a final refusal.
  if (topicId !== undefined && view.controller === undefined) throw metadataBehind(view.self, name);
  if (isSame && missing !== undefined) throw partitionNotFound(name, missing, topic.partitions);
  throw topic === undefined ? topicNotFound(name) : topicReplaced(name);
}
