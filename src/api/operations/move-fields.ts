/** Checks and converts the fields that name partitions and their moves. */

import type { NodeId } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import { isInternalTopic } from "../../base/topics/coordinator-topic.ts";
import type { MoveRequest } from "../../core/cluster/move-info.ts";
import type { MoveSelection } from "../../server/routing/operations/moves.ts";
import type { PartitionTargetMessage } from "../../wire/generated/messages.ts";
import { count, integer, nodeIdField, partitionNumber, refuseField, topicName } from "../validate.ts";

/** The replicas of the internal topic move like all others. */
const movedTopic = (name: string, field: string): string => (isInternalTopic(name) ? name : topicName(name, field));

export function moveField(
  { topic, topicId, partition, targetNodeIds }: PartitionTargetMessage,
  field: string,
): MoveRequest {
  count(targetNodeIds, `${field}.target_node_ids`, 1, limits.replicasPerPartition);
  return {
    topic: movedTopic(topic, `${field}.topic`),
    ...(topicId !== "" && { topicId }),
    partition: partitionNumber(partition, `${field}.partition`),
    target: targetNodeIds.map((nodeId, i) => nodeIdField(nodeId, `${field}.target_node_ids[${i}]`)),
  };
}

export const targetMessage = ({ topic, topicId = "", partition, target }: MoveRequest): PartitionTargetMessage => ({
  topic,
  topicId,
  partition,
  targetNodeIds: target,
});

export function selectionField({
  topic,
  partition,
}: {
  readonly topic: string;
  readonly partition?: number | undefined;
}): MoveSelection {
  if (topic === "" && partition !== undefined) refuseField("partition", "is set without a topic", "set topic too");
  return {
    topic: topic === "" ? undefined : movedTopic(topic, "topic"),
    partition: partition === undefined ? undefined : partitionNumber(partition, "partition"),
  };
}

export const successorField = (value: number, field: string): NodeId | undefined =>
  value === 0 ? undefined : nodeIdField(value, field);

export const throttleField = (value: number, field: string): number =>
  integer(value, field, 0, Number.MAX_SAFE_INTEGER);
