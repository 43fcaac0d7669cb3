/** OffsetCommit, TxnOffsetCommit and OffsetDelete. */
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { kafkaGroupLimits } from "../../../../base/limits.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type {
  OffsetCommitRequest,
  OffsetCommitRequestPartition,
  OffsetCommitResponse,
} from "../../protocol/generated/offset-commit.ts";
import type { OffsetDeleteRequest, OffsetDeleteResponse } from "../../protocol/generated/offset-delete.ts";
import type { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from "../../protocol/generated/txn-offset-commit.ts";
import { holdInTransaction } from "../../state/groups/hold-in-transaction.ts";
import type { Committer, OffsetToCommit, Refusal } from "../../state/groups/kafka-groups-port.ts";
import { kafkaGroupsOf } from "../../state/groups/local-kafka-groups.ts";
import type { KafkaCall } from "../server/api.ts";
import { lookUpPartitions } from "../transactions/look-up-partitions.ts";
import type { GroupEdge } from "./group-edge.ts";

/** The time that version 1 states is ignored: an offset expires by the broker's clock. */
type Commit = Omit<OffsetCommitRequestPartition, "commitTimestamp">;

interface Commits extends Pick<OffsetCommitRequest, "groupId" | "retentionTimeMs"> {
  readonly topics: readonly { readonly name: string; readonly partitions: readonly Commit[] }[];
}

export function offsetCommit(
  edge: GroupEdge,
  request: OffsetCommitRequest,
  call: KafkaCall,
): Promise<OffsetCommitResponse> {
  const { groupId } = request;
  return putOffsets(edge, request, call, async (offsets) => {
    const coordinator = kafkaGroupsOf(edge.routing.dataPlane).of(groupId);
    return (
      coordinator.checkCommit(groupId, committerOf(request, false)) ??
      (await coordinator.commitOffsets(groupId, offsets))
    );
  });
}

/** From this version of TxnOffsetCommit on, clients send no AddOffsetsToTxn. */
const ADDS_FROM = 5;

/** Lets the coordinator hold offsets until a transaction ends. */
export async function txnOffsetCommit(
  edge: GroupEdge,
  request: TxnOffsetCommitRequest,
  call: KafkaCall,
): Promise<TxnOffsetCommitResponse> {
  const { transactionalId, producerId, producerEpoch, groupId } = request;
  if (!(await call.may("write", "producer", transactionalId)))
    return responseOf(request, () => ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  return await putOffsets(edge, { ...request, retentionTimeMs: -1 }, call, async (offsets) => {
    const { transactions, dataPlane } = edge.routing;
    const hold = {
      producer: { transactionalId, producerId, producerEpoch, adds: call.version >= ADDS_FROM },
      groupId,
      committer: committerOf(request, true),
      offsets,
    };
    const outcome = await holdInTransaction(transactions, kafkaGroupsOf(dataPlane).of(groupId), hold);
    // Producers know only the error of the classic protocol.
    return outcome?.refusal === "STALE_MEMBER_EPOCH" ? { refusal: "ILLEGAL_GENERATION" } : outcome;
  });
}

const committerOf = (request: OffsetCommitRequest | TxnOffsetCommitRequest, isTransactional: boolean): Committer => ({
  memberId: request.memberId,
  instanceId: request.groupInstanceId,
  generation: request.generationIdOrMemberEpoch,
  isTransactional,
});

const responseOf = ({ topics }: Pick<Commits, "topics">, codeOf: (item: Commit) => number): OffsetCommitResponse => ({
  topics: topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((item) => ({ partitionIndex: item.partitionIndex, errorCode: codeOf(item) })),
  })),
});

/** Checks the offsets of a request, and passes the valid ones to `put`. */
function putOffsets(
  edge: GroupEdge,
  request: Commits,
  call: KafkaCall,
  put: (offsets: readonly OffsetToCommit[]) => Promise<Refusal | undefined>,
): Promise<OffsetCommitResponse> {
  const { groupId, topics } = request;
  const refused = new Map<Commit, number>();
  const answer = (errorCode: number): OffsetCommitResponse =>
    responseOf(request, (item) => refused.get(item) ?? errorCode);
  return edge.withGroup(call, { operation: "read", groupId }, answer, async () => {
    const find = await lookUpPartitions(edge.routing, "read", topics, call);
    const retentionMs = request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs;
    const offsets: OffsetToCommit[] = [];
    for (const { name, partitions } of topics) {
      for (const item of partitions) {
        const { replicaSetId, errorCode = ErrorCode.OFFSET_METADATA_TOO_LARGE } = find(name, item.partitionIndex);
        const metadata = item.committedMetadata ?? "";
        if (replicaSetId === undefined || metadata.length > kafkaGroupLimits.offsetMetadataLength)
          refused.set(item, errorCode);
        else
          offsets.push({
            replicaSetId,
            offset: item.committedOffset,
            leaderEpoch: item.committedLeaderEpoch,
            metadata,
            retentionMs,
          });
      }
    }
    return answer(edge.codeOf(groupId, await put(offsets)));
  });
}

/** Deletes offsets of an empty group, or of topics to which no consumer of the group subscribes. */
export function offsetDelete(
  edge: GroupEdge,
  { groupId, topics }: OffsetDeleteRequest,
  call: KafkaCall,
): Promise<OffsetDeleteResponse> {
  const refuse = (errorCode: number): OffsetDeleteResponse => ({ errorCode });
  return edge.withGroup(call, { operation: "delete", groupId }, refuse, async () => {
    const find = await lookUpPartitions(edge.routing, "read", topics, call);
    const coordinator = kafkaGroupsOf(edge.routing.dataPlane).of(groupId);
    const group = coordinator.summary(groupId);
    if (group === undefined) return refuse(ErrorCode.GROUP_ID_NOT_FOUND);
    if (group.state !== "Empty" && group.protocolType !== "consumer") return refuse(ErrorCode.NON_EMPTY_GROUP);
    const subscribed =
      group.state === "Empty" ? new Set<string>() : coordinator.membership(groupId)?.subscribedTopics();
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
