import type { CallContext } from "../base/call-context.ts";
import { MIB } from "../base/limits.ts";
import * as routing from "../server/routing/describe-group.ts";
import { checkReady } from "../server/routing/topics.ts";
import type {
  DescribeGroupRequest,
  DescribeGroupResponse,
  GroupMemberMessage,
  GroupPartitionMessage,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { statusBytes } from "../wire/status.ts";
import type { Edge } from "./edge.ts";
import {
  groupPartitionMessage,
  groupPlaceFrom,
  groupPlaceToken,
  namedGroup,
  summaryMessage,
} from "./group-messages.ts";
import { kafkaGroupsOf } from "./kafka-group-admin.ts";
import { fitting } from "./response-size.ts";

const MEMBERS_BYTES_MAX = MIB;
const PARTITIONS_BYTES_MAX = 2 * MIB;
/** The maximum sizes of a member and of a partition in a message, without texts and errors. */
const MEMBER_BYTES = 80;
const PARTITION_BYTES = 100;
const WAIT_BYTES = 30;

/** Returns as much of a consumer group's description as fits into one response. */
export async function describeGroup(
  edge: Edge,
  request: DescribeGroupRequest,
  context: CallContext,
): Promise<Init<DescribeGroupResponse>> {
  const name = namedGroup(request);
  checkReady(edge.view);
  const after = groupPlaceFrom(request.pageToken);
  const description = await (request.kafkaGroup === undefined
    ? routing.describeGroup(edge, name, after, context)
    : kafkaGroupsOf(edge).describe(name, after, context));
  const members = description.members.slice(0, fitting(description.members, MEMBERS_BYTES_MAX, bytesOfMember));
  const all = description.partitions.map((partition) => groupPartitionMessage(edge, partition));
  const partitions = all.slice(0, fitting(all, PARTITIONS_BYTES_MAX, bytesOfPartition));
  const lastMember = members.length < description.members.length ? members.at(-1) : undefined;
  const lastPartition = partitions.length < all.length ? description.partitions[partitions.length - 1] : undefined;
  const next = {
    memberId: lastMember?.place ?? (lastMember ?? description.next).memberId,
    topic: (lastPartition ?? description.next).topic,
    partition: (lastPartition ?? description.next).partition,
  };
  return { summary: summaryMessage(description.summary), members, partitions, nextPageToken: groupPlaceToken(next) };
}

const bytesOfMember = ({ memberId, instanceId, clientId, address, topics, pattern }: GroupMemberMessage): number =>
  topics.reduce(
    (sum, topic) => sum + topic.length + 3,
    MEMBER_BYTES + Buffer.byteLength(memberId + instanceId) + 3 * clientId.length + address.length + pattern.length,
  );

const bytesOfPartition = ({
  topic = "",
  memberId = "",
  nextMemberId = "",
  kafkaMetadata = "",
  progress,
  waitsFor,
}: Init<GroupPartitionMessage>): number =>
  PARTITION_BYTES +
  (waitsFor == null ? 0 : WAIT_BYTES) +
  (topic.length + Buffer.byteLength(memberId + kafkaMetadata) + nextMemberId.length) +
  (progress?.leader?.address?.length ?? 0) +
  (progress?.error == null ? 0 : statusBytes(progress.error));
