/** Answers ConsumerGroupDescribe. */
import { maySee } from "../../../../base/call-context.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type {
  Assignment,
  DescribedGroup,
  Member as DescribedMember,
} from "../../protocol/generated/consumer-group-describe.ts";
import type { ConsumerGroup, Member } from "../../state/groups/consumer/consumer-group.ts";
import { ConsumerMembership } from "../../state/groups/consumer/consumer-membership.ts";
import type { PartitionSet } from "../../state/groups/consumer/partition-set.ts";
import { union } from "../../state/groups/consumer/partition-set.ts";
import { kafkaGroupsOf } from "../../state/groups/local-kafka-groups.ts";
import type { KafkaCall } from "../server/api.ts";

/** `MemberType` of the members of this protocol. */
const CONSUMER = 1;

/** @throws QuireError if this broker cannot answer for the group */
export async function describeGroup({ dataPlane }: Routing, groupId: string, call: KafkaCall): Promise<DescribedGroup> {
  if (!(await call.may("describe", "group", groupId)))
    return { groupId, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED };
  const membership = kafkaGroupsOf(dataPlane).of(groupId).membership(groupId);
  // After this code, clients ask again with DescribeGroups.
  if (!(membership instanceof ConsumerMembership))
    return {
      groupId,
      errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
      errorMessage: "no group of the consumer protocol has this id",
    };
  const { group, state } = membership;
  if (!group.topics.keys().every((name) => maySee(call, "topic", name)))
    return {
      groupId,
      errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      errorMessage: "the group reads topics that the user may not describe",
    };
  const assignmentOf = assignments(group);
  const describeMember = ([memberId, { profile, holding, target }]: readonly [string, Member]): DescribedMember => ({
    memberId,
    instanceId: profile.instanceId || null,
    rackId: profile.rackId || null,
    memberEpoch: holding.epoch,
    clientId: profile.clientId,
    clientHost: `/${profile.clientHost}`,
    subscribedTopicNames: profile.topics.filter((name) => maySee(call, "topic", name)),
    subscribedTopicRegex: profile.pattern,
    assignment: assignmentOf(union([holding.assigned, holding.revoked])),
    targetAssignment: assignmentOf(target),
    memberType: CONSUMER,
  });
  const { epoch, assignor, members } = group;
  return {
    groupId,
    groupState: state,
    groupEpoch: epoch,
    assignmentEpoch: epoch,
    assignorName: assignor,
    members: [...members].map(describeMember),
  };
}

/** The returned function leaves out the topics that the group no longer reads. */
function assignments({ topics }: ConsumerGroup): (set: PartitionSet) => Assignment {
  const names = new Map([...topics.values()].map(({ topicId, name }) => [topicId, name]));
  return (set) => ({
    topicPartitions: Object.entries(set).flatMap(([topicId, partitions]) => {
      const topicName = names.get(topicId);
      return topicName === undefined ? [] : { topicId, topicName, partitions };
    }),
  });
}
