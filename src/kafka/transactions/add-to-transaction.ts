/** The requests by which a producer names the participants of its transaction before it writes to them. */
import { metadataBehind } from "../../base/refusals.js";
import { kafkaCoordinatorOf } from "../../broker/kafka-groups/kafka-groups-port.js";
import { ensureInternalTopic } from "../../routing/internal-topics.js";
import { ErrorCode } from "../protocol/error-codes.js";
import type { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from "../protocol/generated/add-offsets-to-txn.js";
import type { AddPartitionsToTxnRequest, AddPartitionsToTxnResponse } from "../protocol/generated/add-partitions-to-txn.js";
import type { KafkaCall, KafkaEdge } from "../server/api.js";
import { lookUpPartitions } from "./look-up-partitions.js";
import { localCoordinatorOf } from "./transaction-coordinator.js";
import { transactionErrorCode } from "./transaction-error-code.js";

const FENCED_FROM_VERSION = 2;

/** Adds all partitions or none. */
export async function addPartitionsToTxn({ routing }: KafkaEdge, request: AddPartitionsToTxnRequest, call: KafkaCall): Promise<AddPartitionsToTxnResponse> {
  const { v3AndBelowTransactionalId: transactionalId, v3AndBelowProducerId: producerId, v3AndBelowProducerEpoch: producerEpoch } = request;
  const topics = request.v3AndBelowTopics;
  const answer = (codeOf: (topic: string, partition: number) => number): AddPartitionsToTxnResponse => ({
    resultsByTopicV3AndBelow: topics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({ partitionIndex, partitionErrorCode: codeOf(name, partitionIndex) })),
    })),
  });
  if (!(await call.may("write", "producer", transactionalId))) return answer(() => ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  try {
    const find = await lookUpPartitions(routing, "write", topics, call);
    const participants = topics.flatMap(({ name, partitions }) => partitions.map((partition) => find(name, partition).replicaSetId));
    if (!participants.every((id) => id !== undefined))
      return answer((topic, partition) => find(topic, partition).errorCode ?? ErrorCode.OPERATION_NOT_ATTEMPTED);
    const coordinator = await localCoordinatorOf(routing, transactionalId, call);
    await coordinator.add({ transactionalId, producerId, producerEpoch }, [...new Set(participants)]);
    return answer(() => ErrorCode.NONE);
  } catch (thrown) {
    const errorCode = transactionErrorCode(thrown, call, FENCED_FROM_VERSION);
    return answer(() => errorCode);
  }
}

/** The participant is the partition that coordinates the group. */
export async function addOffsetsToTxn({ routing }: KafkaEdge, request: AddOffsetsToTxnRequest, call: KafkaCall): Promise<AddOffsetsToTxnResponse> {
  const { transactionalId, producerId, producerEpoch, groupId } = request;
  if (!(await call.may("write", "producer", transactionalId))) return { errorCode: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED };
  if (!(await call.may("read", "group", groupId))) return { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED };
  try {
    await ensureInternalTopic(routing, "create-group-coordinators", call);
    const at = kafkaCoordinatorOf(groupId);
    const participant = routing.view.partition(at)?.replicaSetId;
    if (participant === undefined) throw metadataBehind(routing.view.self, at.topic);
    const coordinator = await localCoordinatorOf(routing, transactionalId, call);
    await coordinator.add({ transactionalId, producerId, producerEpoch }, [participant]);
    return {};
  } catch (thrown) {
    return { errorCode: transactionErrorCode(thrown, call, FENCED_FROM_VERSION) };
  }
}
