import type { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { shownLeader } from "../../../../core/cluster/shown-leader.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { PartitionData } from "../../protocol/generated/share-fetch.ts";
import { type Outcome, outcomeOf } from "../admin/refusal.ts";
import { readErrorCode } from "../data/read-error-code.ts";
import type { KafkaEdge } from "../server/api.ts";
import type { SharePartition } from "./share-sessions.ts";

const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };

/** Like `outcomeOf`, with only the codes that a share consumer expects of a partition. */
export function partitionOutcome(thrown: unknown): Outcome {
  const outcome = outcomeOf(thrown, "topic");
  // The next heartbeat creates a deleted group again.
  if (outcome.errorCode === ErrorCode.GROUP_ID_NOT_FOUND)
    return { ...outcome, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
  return (thrown as QuireError).retry === "never" ? outcome : { ...outcome, errorCode: readErrorCode(thrown) };
}

/** Collects the partitions of a response to ShareFetch or ShareAcknowledge. */
export class ShareAnswers {
  readonly #topics = new Map<string, Map<number, PartitionData>>();

  add({ topicId, partition }: SharePartition, fields: PartitionData): void {
    const partitions = this.#topics.getOrInsertComputed(topicId, () => new Map());
    partitions.set(partition, { ...partitions.get(partition), ...fields });
  }

  /** Names the leader of each partition that has moved, which saves the client a Metadata request. */
  toResponse(edge: KafkaEdge, topicsById: Pick<ReadonlyMap<string, TopicInfo>, "get">) {
    const { view } = edge.routing;
    const leaders = new Set<NodeId>();
    const leaderOf = (topicId: string, partition: number) => {
      const assignment = topicsById.get(topicId)?.assignments[partition];
      const leader = assignment && shownLeader(view, assignment.replicaSetId);
      if (leader?.nodeId === undefined || edge.addressOf(leader.nodeId) === undefined) return NO_LEADER;
      leaders.add(leader.nodeId);
      return { leaderId: leader.nodeId, leaderEpoch: leader.term };
    };
    const responses = [...this.#topics].map(([topicId, partitions]) => ({
      topicId,
      partitions: [...partitions].map(([partitionIndex, fields]) => {
        const hasMoved = [fields.errorCode, fields.acknowledgeErrorCode].includes(ErrorCode.NOT_LEADER_OR_FOLLOWER);
        return { ...fields, partitionIndex, currentLeader: hasMoved ? leaderOf(topicId, partitionIndex) : NO_LEADER };
      }),
    }));
    return {
      responses,
      nodeEndpoints: [...leaders].map((nodeId) => ({
        nodeId,
        ...edge.addressOf(nodeId),
        rack: view.broker(nodeId)?.rack || null,
      })),
    };
  }
}
