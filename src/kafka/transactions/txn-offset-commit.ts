import { QuireError } from "../../base/errors.js";
import { kafkaGroupLimits } from "../../base/limits.js";
import type { OffsetToCommit, Refusal } from "../../broker/kafka-groups/kafka-groups-port.js";
import { holdInTransaction } from "../../broker/kafka-transactions/hold-in-transaction.js";
import type { Routing } from "../../routing/routing.js";
import { ErrorCode } from "../protocol/error-codes.js";
import type { TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitResponse } from "../protocol/generated/txn-offset-commit.js";
import type { KafkaCall, KafkaEdge } from "../server/api.js";
import { toErrorCode } from "../server/to-error-code.js";
import { lookUpPartitions } from "./look-up-partitions.js";

/** Lets the coordinator of a group hold offsets until the transaction ends. */
export async function txnOffsetCommit({ routing }: KafkaEdge, request: TxnOffsetCommitRequest, call: KafkaCall): Promise<TxnOffsetCommitResponse> {
  const answer = (codeOf: (item: TxnOffsetCommitRequestPartition) => number): TxnOffsetCommitResponse => ({
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((item) => ({ partitionIndex: item.partitionIndex, errorCode: codeOf(item) })),
    })),
  });
  if (!(await call.may("write", "producer", request.transactionalId))) return answer(() => ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  if (!(await call.may("read", "group", request.groupId))) return answer(() => ErrorCode.GROUP_AUTHORIZATION_FAILED);
  try {
    const { offsets, refused } = await checkOffsets(routing, request, call);
    const refusal = offsets.length === 0 ? undefined : await hold(routing, request, offsets);
    return answer((item) => refused.get(item) ?? ErrorCode[refusal?.refusal ?? "NONE"]);
  } catch (thrown) {
    // Before its first group, a cluster has no coordinators.
    const errorCode = thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND" ? ErrorCode.NOT_COORDINATOR : toErrorCode(thrown, "group");
    return answer(() => errorCode);
  }
}

async function checkOffsets(
  routing: Routing,
  { topics }: TxnOffsetCommitRequest,
  call: KafkaCall,
): Promise<{ readonly offsets: OffsetToCommit[]; readonly refused: Map<TxnOffsetCommitRequestPartition, number> }> {
  const find = await lookUpPartitions(routing, "read", topics, call);
  const offsets: OffsetToCommit[] = [];
  const refused = new Map<TxnOffsetCommitRequestPartition, number>();
  for (const { name, partitions } of topics) {
    for (const item of partitions) {
      const { replicaSetId, errorCode = ErrorCode.OFFSET_METADATA_TOO_LARGE } = find(name, item.partitionIndex);
      const metadata = item.committedMetadata ?? "";
      if (replicaSetId === undefined || metadata.length > kafkaGroupLimits.offsetMetadataLength) refused.set(item, errorCode);
      else offsets.push({ replicaSetId, offset: item.committedOffset, leaderEpoch: item.committedLeaderEpoch, metadata });
    }
  }
  return { offsets, refused };
}

function hold({ dataPlane, transactions }: Routing, request: TxnOffsetCommitRequest, offsets: readonly OffsetToCommit[]): Promise<Refusal | undefined> {
  const { transactionalId, producerId, producerEpoch, groupId, memberId } = request;
  const committer = { memberId, instanceId: request.groupInstanceId, generation: request.generationIdOrMemberEpoch, isTransactional: true };
  const producer = { transactionalId, producerId, producerEpoch };
  return holdInTransaction(transactions, dataPlane.kafkaGroups.of(groupId), { producer, groupId, committer, offsets });
}
