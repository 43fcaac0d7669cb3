/** Describes the members of Quire's own groups like Kafka consumers. */
import { hostOf } from "../../../../base/address.ts";
import { type CallContext, maySee } from "../../../../base/call-context.ts";
import type { GroupInfo } from "../../../../core/cluster/group-info.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { describeGroup, firstPlace, lastPlace, partitionsOf } from "../../../../server/routing/describe-group.ts";
import { reportQueues } from "../../../../server/routing/queues/queue-groups.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type { DescribedGroupMember } from "../../protocol/generated/describe-groups.ts";
import { KafkaWriter } from "../../protocol/writer.ts";

export async function describeConsumers(
  routing: Routing,
  group: GroupInfo,
  call: CallContext,
): Promise<DescribedGroupMember[]> {
  if (group.members.size === 0) return [];
  // Only the group's own coordinator knows the addresses. This place selects the members without the partitions.
  const { members } = await describeGroup(routing, group.name, { ...lastPlace, memberId: firstPlace.memberId }, call);
  const hosts = new Map(members.map(({ memberId, address }) => [memberId, address && `/${hostOf(address)}`]));
  const isVisible = (topic: string): boolean => maySee(call, "topic", topic);
  const partitions = partitionsOf(routing, group, undefined, firstPlace).filter(({ topic }) => isVisible(topic));
  const owned = Map.groupBy(partitions, ({ id }) => group.owners.get(id)?.memberId);
  return [...group.members.values()].map(({ memberId, instanceId, clientId, topics }) => ({
    memberId,
    groupInstanceId: instanceId || null,
    clientId,
    clientHost: hosts.get(memberId),
    memberMetadata: subscription(topics.filter(isVisible)),
    memberAssignment: assignment(owned.get(memberId) ?? []),
  }));
}

/**
 * Workers share all partitions. They are shown without any, because tools would count the lag of a partition once for
 * each owner.
 */
export async function describeWorkers(
  routing: Routing,
  queues: readonly QueueGroupInfo[],
  call: CallContext,
): Promise<DescribedGroupMember[]> {
  const reports = await reportQueues(routing, queues, call);
  const workers = queues.flatMap(({ topic }, at) =>
    (reports[at]?.workers ?? []).map((worker) => ({ ...worker, topic })),
  );
  return [...Map.groupBy(workers, ({ id }) => id)].map(([memberId, uses]) => ({
    memberId,
    clientId: uses[0]?.description,
    memberMetadata: subscription(uses.map(({ topic }) => topic)),
    memberAssignment: assignment([]),
  }));
}

const subscription = (topics: readonly string[]): Buffer =>
  consumerBytes(topics, (writer, topic) => writer.string(topic));

const assignment = (partitions: readonly TopicPartition[]): Buffer =>
  consumerBytes([...Map.groupBy(partitions, ({ topic }) => topic)], (writer, [topic, owned]) => {
    writer.string(topic);
    writer.array(owned, ({ partition }) => writer.int32(partition));
  });

/** Both structures of the consumer protocol have a version, an item for each topic, and user data. */
function consumerBytes<Item>(items: readonly Item[], writeItem: (writer: KafkaWriter, item: Item) => void): Buffer {
  const writer = new KafkaWriter();
  writer.int16(0);
  writer.array(items, (item) => writeItem(writer, item));
  writer.bytesLength(0);
  return writer.toBuffer();
}
