/** The requests by which a producer names the participants of its transaction before it writes to them. */
import { metadataBehind } from "../../../../base/refusals.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from "../../protocol/generated/add-offsets-to-txn.ts";
import type {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from "../../protocol/generated/add-partitions-to-txn.ts";
import { kafkaCoordinatorOf } from "../../state/groups/kafka-groups-port.ts";
import type { KafkaCall } from "../server/api.ts";
import { lookUpPartitions } from "./look-up-partitions.ts";
import type { TransactionEdge } from "./transaction-edge.ts";

/** Adds all partitions or none. */
export function addPartitionsToTxn(
  edge: TransactionEdge,
  request: AddPartitionsToTxnRequest,
  call: KafkaCall,
): Promise<AddPartitionsToTxnResponse> {
  const {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
  } = request;
  const topics = request.v3AndBelowTopics;
  const answer = (codeOf: (topic: string, partition: number) => number): AddPartitionsToTxnResponse => ({
    resultsByTopicV3AndBelow: topics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({
        partitionIndex,
        partitionErrorCode: codeOf(name, partitionIndex),
      })),
    })),
  });
  const answerAll = (errorCode: number): AddPartitionsToTxnResponse => answer(() => errorCode);
  return edge.withId(call, { transactionalId, fencedFrom: 2 }, answerAll, async (coordinator) => {
    const find = await lookUpPartitions(edge.routing, "write", topics, call);
    const participants = topics.flatMap(({ name, partitions }) =>
      partitions.map((partition) => find(name, partition).replicaSetId),
    );
    if (!participants.every((id) => id !== undefined))
      return answer((topic, partition) => find(topic, partition).errorCode ?? ErrorCode.OPERATION_NOT_ATTEMPTED);
    await coordinator.add({ transactionalId, producerId, producerEpoch }, [...new Set(participants)]);
    return answerAll(ErrorCode.NONE);
  });
}

/** The participant is the partition that coordinates the group. */
export function addOffsetsToTxn(
  edge: TransactionEdge,
  request: AddOffsetsToTxnRequest,
  call: KafkaCall,
): Promise<AddOffsetsToTxnResponse> {
  const { transactionalId, producerId, producerEpoch, groupId } = request;
  const { routing } = edge;
  const refuse = (errorCode: number): AddOffsetsToTxnResponse => ({ errorCode });
  return edge.withId(call, { transactionalId, fencedFrom: 2 }, refuse, async (coordinator) => {
    if (!(await call.may("read", "group", groupId))) return refuse(ErrorCode.GROUP_AUTHORIZATION_FAILED);
    await routing.kafkaCalls.ensureCoordinators(call);
    const at = kafkaCoordinatorOf(groupId);
    const participant = routing.view.partition(at)?.replicaSetId;
    if (participant === undefined) throw metadataBehind(routing.view.self, at.topic);
    await coordinator.add({ transactionalId, producerId, producerEpoch }, [participant]);
    return {};
  });
}
