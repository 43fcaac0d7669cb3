/**
 * DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets. Each function throws the errors of the
 * whole group.
 */
import { countdown, maySee } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { audited } from "../../../../server/routing/audited.ts";
import { allAnswered, askPartitions } from "../../../../server/routing/queues/ask-partitions.ts";
import { configureQueue, forPartitions } from "../../../../server/routing/queues/queue-groups.ts";
import { newestShareSettings } from "../../../../server/routing/queues/share-settings.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "../../protocol/generated/alter-share-group-offsets.ts";
import type {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from "../../protocol/generated/delete-share-group-offsets.ts";
import type {
  DescribeShareGroupOffsetsRequestGroup,
  DescribeShareGroupOffsetsResponseGroup,
} from "../../protocol/generated/describe-share-group-offsets.ts";
import { answerEach, checkCount, distinct, need, refuseRepeated } from "../admin/admin-steps.ts";
import { outcomeOf, refuse, SUCCESS } from "../admin/refusal.ts";
import { userTopic } from "../admin/topics/user-topic.ts";
import type { KafkaCall } from "../server/api.ts";
import { checkExists, checkUnused, deleteQueueGroup } from "./share-admin.ts";
import {
  checkGroup,
  checkNoConsumerGroup,
  needJobs,
  queueDefaults,
  queueGroupOf,
  queueGroupsOf,
} from "./share-group.ts";
import { assignmentOf, startOffsetsOf } from "./share-heartbeat.ts";

const NO_OFFSET = { startOffset: -1, leaderEpoch: -1, lag: -1 };
/** A partition without a leader delays the description of the others by no more. */
const DESCRIBE_MS = 5_000;

const byTopic = <Item extends { readonly topicName: string }>(items: readonly Item[]) =>
  distinct(items, ({ topicName }) => topicName);

export async function describeOffsets(
  routing: Routing,
  request: DescribeShareGroupOffsetsRequestGroup,
  call: KafkaCall,
): Promise<DescribeShareGroupOffsetsResponseGroup> {
  const { groupId: name } = request;
  await checkGroup(routing, name, "describe", call);
  const visible = queueGroupsOf(routing, name).flatMap(({ topic }) => (maySee(call, "topic", topic) ? topic : []));
  const topics = await answerEach(
    call,
    byTopic(request.topics ?? assignmentOf(routing, name, visible)),
    async ({ item: { topicName, partitions } }) => {
      if (!(await call.may("describe", "topic", topicName)))
        return {
          topicName,
          partitions: partitions.map((partitionIndex) => ({
            partitionIndex,
            ...NO_OFFSET,
            errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
          })),
        };
      const group = queueGroupOf(routing, { topic: topicName, name });
      const soon = { ...call, remainingMs: countdown(routing.clock, Math.min(DESCRIBE_MS, call.remainingMs())) };
      const positions =
        group === undefined
          ? []
          : await askPartitions(routing, forPartitions(routing, group, { kind: "position" }), soon);
      const describe = (partitionIndex: number) => {
        const position = positions[partitionIndex];
        if (position === undefined || position instanceof QuireError)
          return { partitionIndex, ...NO_OFFSET, ...(position && outcomeOf(position, "topic")) };
        return { partitionIndex, startOffset: position.offset, leaderEpoch: position.term, lag: position.count };
      };
      return { topicName, topicId: routing.view.topic(topicName)?.topicId, partitions: partitions.map(describe) };
    },
  );
  return { topics };
}

/** Needs the permission to delete the group, like the other requests that discard the jobs of a queue group. */
export async function alterOffsets(
  routing: Routing,
  { groupId: name, topics }: AlterShareGroupOffsetsRequest,
  call: KafkaCall,
): Promise<AlterShareGroupOffsetsResponse> {
  await checkGroup(routing, name, "delete", call);
  await need(call, "read", "group", name);
  checkCount(topics.length, "topics");
  const defaults = queueDefaults(await newestShareSettings(routing, name, call));
  checkNoConsumerGroup(routing, name);
  await checkUnused(routing, name, call);
  const responses = await answerEach(
    call,
    byTopic(topics),
    async ({ item: { topicName: topic, partitions }, isRepeated }) => {
      try {
        if (isRepeated) refuseRepeated(topic);
        await needJobs(call, "read", { topic, name });
        const info = await userTopic(routing, topic, call);
        if (partitions.length > 0) {
          const startOffsets = await allOffsets(
            routing,
            name,
            info,
            new Map(partitions.map((each) => [each.partitionIndex, each.startOffset])),
            call,
          );
          const restart = () =>
            configureQueue(
              routing,
              { topic, name, create: "earliest", settings: {}, defaults, startOffsets, restarts: true, isShare: true },
              call,
            );
          await audited(call, { topic, group: name, startOffsets }, restart);
        }
        return { topicName: topic, topicId: info.topicId, partitions };
      } catch (thrown) {
        return {
          topicName: topic,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...outcomeOf(thrown, "topic") })),
        };
      }
    },
  );
  return { responses };
}

/**
 * Adds the partitions that a request leaves out. They must get exactly the records that they would have got without it.
 */
async function allOffsets(
  routing: Routing,
  name: string,
  info: TopicInfo,
  named: ReadonlyMap<number, number>,
  call: KafkaCall,
): Promise<number[]> {
  const { name: topic, partitions } = info;
  for (const [partition, offset] of named) {
    if (partition < 0 || partition >= partitions)
      refuse("UNKNOWN_TOPIC_OR_PARTITION", `the topic has no partition ${partition}; use 0 to ${partitions - 1}`);
    if (offset < 0) refuse("INVALID_REQUEST", `the start offset of partition ${partition} is ${offset}; use 0 or more`);
  }
  const group = queueGroupOf(routing, { topic, name });
  if (group === undefined)
    return (await startOffsetsOf(routing, { topic, name }, call)).map(
      (offset, partition) => named.get(partition) ?? offset,
    );
  const positions = allAnswered(
    await askPartitions(routing, forPartitions(routing, group, { kind: "position" }), call),
  );
  return positions.map(({ offset, isContiguous, logStartOffset }, partition) => {
    const wanted = named.get(partition);
    // A reset to the start of the log keeps the delayed jobs that were carried past it.
    if (wanted !== undefined) return wanted <= logStartOffset ? 0 : wanted;
    if (isContiguous) return offset;
    return refuse(
      "INVALID_REQUEST",
      `partition ${partition} could repeat finished records after its start offset ${offset}; ` +
        "name an offset for it too",
    );
  });
}

export async function deleteOffsets(
  routing: Routing,
  { groupId: name, topics }: DeleteShareGroupOffsetsRequest,
  call: KafkaCall,
): Promise<DeleteShareGroupOffsetsResponse> {
  await checkGroup(routing, name, "delete", call);
  checkCount(topics.length, "topics");
  checkExists(routing, name);
  await checkUnused(routing, name, call);
  const responses = await answerEach(call, byTopic(topics), async ({ item: { topicName: topic } }) => {
    try {
      await needJobs(call, "read", { topic, name });
      const group =
        queueGroupOf(routing, { topic, name }) ??
        refuse("UNKNOWN_TOPIC_OR_PARTITION", "the group has no offsets in this topic");
      await deleteQueueGroup(routing, group, call);
      return { topicName: topic, topicId: routing.view.topic(topic)?.topicId, ...SUCCESS };
    } catch (thrown) {
      return { topicName: topic, ...outcomeOf(thrown, "topic") };
    }
  });
  return { responses };
}
