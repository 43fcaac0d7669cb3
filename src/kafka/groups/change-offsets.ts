/** OffsetCommit and OffsetDelete. */
import type { ReplicaSetId } from "../../base/ids.js";
import { kafkaGroupLimits } from "../../base/limits.js";
import type { OffsetToCommit } from "../../broker/kafka-groups/kafka-groups-port.js";
import { ErrorCode } from "../protocol/error-codes.js";
import type { OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitResponse } from "../protocol/generated/offset-commit.js";
import type { OffsetDeleteRequest, OffsetDeleteResponse } from "../protocol/generated/offset-delete.js";
import type { KafkaCall } from "../server/api.js";
import { lookUpPartitions } from "../transactions/look-up-partitions.js";
import type { GroupEdge } from "./group-edge.js";

export function offsetCommit(edge: GroupEdge, request: OffsetCommitRequest, call: KafkaCall): Promise<OffsetCommitResponse> {
  const { groupId, memberId, topics } = request;
  const refused = new Map<OffsetCommitRequestPartition, number>();
  const answer = (errorCode: number): OffsetCommitResponse => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((item) => ({ partitionIndex: item.partitionIndex, errorCode: refused.get(item) ?? errorCode })),
    })),
  });
  return edge.withGroup(call, { operation: "read", groupId }, answer, async () => {
    const find = await lookUpPartitions(edge.routing, "read", topics, call);
    const retentionMs = request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs;
    const offsets: OffsetToCommit[] = [];
    for (const { name, partitions } of topics) {
      for (const item of partitions) {
        const { replicaSetId, errorCode = ErrorCode.OFFSET_METADATA_TOO_LARGE } = find(name, item.partitionIndex);
        const metadata = item.committedMetadata ?? "";
        if (replicaSetId === undefined || metadata.length > kafkaGroupLimits.offsetMetadataLength) refused.set(item, errorCode);
        else offsets.push({ replicaSetId, offset: item.committedOffset, leaderEpoch: item.committedLeaderEpoch, metadata, retentionMs });
      }
    }
    const coordinator = edge.routing.dataPlane.kafkaGroups.of(groupId);
    const committer = { memberId, instanceId: request.groupInstanceId, generation: request.generationIdOrMemberEpoch, isTransactional: false };
    return answer(edge.codeOf(groupId, coordinator.checkCommit(groupId, committer) ?? (await coordinator.commitOffsets(groupId, offsets))));
  });
}

/** Deletes offsets of an empty group, or of topics to which no consumer of the group subscribes. */
export function offsetDelete(edge: GroupEdge, { groupId, topics }: OffsetDeleteRequest, call: KafkaCall): Promise<OffsetDeleteResponse> {
  const refuse = (errorCode: number): OffsetDeleteResponse => ({ errorCode });
  return edge.withGroup(call, { operation: "delete", groupId }, refuse, async () => {
    const find = await lookUpPartitions(edge.routing, "read", topics, call);
    const coordinator = edge.routing.dataPlane.kafkaGroups.of(groupId);
    const group = coordinator.summary(groupId);
    if (group === undefined) return refuse(ErrorCode.GROUP_ID_NOT_FOUND);
    if (group.state !== "Empty" && group.protocolType !== "consumer") return refuse(ErrorCode.NON_EMPTY_GROUP);
    const subscribed = group.state === "Empty" ? new Set<string>() : coordinator.membership(groupId)?.subscribedTopics();
    const deleted: ReplicaSetId[] = [];
    const codeOf = (topic: string, partition: number): number => {
      const { replicaSetId, errorCode = ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC } = find(topic, partition);
      if (replicaSetId === undefined || (subscribed?.has(topic) ?? true)) return errorCode;
      deleted.push(replicaSetId);
      return ErrorCode.NONE;
    };
    const outcomes = topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: codeOf(name, partitionIndex) })),
    }));
    await coordinator.deleteOffsets(groupId, deleted);
    call.auditChange({ group: groupId, partitions: deleted.length }, "OK");
    return { topics: outcomes };
  });
}
