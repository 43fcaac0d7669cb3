import { splitAddress } from "../../../../../base/address.ts";
import type { QuorumMember } from "../../../../../core/cluster/controller/quorum-admin.ts";
import type { DescribeQuorumRequest, DescribeQuorumResponse } from "../../../protocol/generated/describe-quorum.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { need } from "../admin-steps.ts";
import { outcomeOf, refuse } from "../refusal.ts";

const METADATA_TOPIC = "__cluster_metadata";

/** Log indexes begin at 1 and Kafka's offsets at 0, so the index of the last entry is the end offset. */
const stateOf = ({ nodeId, match }: QuorumMember) => ({ replicaId: nodeId, logEndOffset: match ?? -1 });

export async function describeQuorum(
  { routing }: KafkaEdge,
  { topics }: DescribeQuorumRequest,
  call: KafkaCall,
): Promise<DescribeQuorumResponse> {
  const { view } = routing;
  try {
    await need(call, "describe", "cluster");
    if (
      topics.some(
        ({ topicName, partitions }) =>
          topicName !== METADATA_TOPIC || partitions.some(({ partitionIndex }) => partitionIndex !== 0),
      )
    ) {
      refuse(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `only the quorum of the cluster metadata is described; ask for partition 0 of ${METADATA_TOPIC}`,
      );
    }
    const { leader, term, commitIndex, voters, learners } = await routing.controllerCalls.describeQuorum({}, call);
    const quorum = {
      leaderId: leader,
      leaderEpoch: term,
      highWatermark: commitIndex,
      currentVoters: voters.map(stateOf),
      observers: learners.map(stateOf),
    };
    return {
      topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0, ...quorum }] }],
      nodes: view
        .brokers()
        .filter(({ nodeId }) => voters.some((voter) => voter.nodeId === nodeId))
        .map(({ nodeId, peerAddress }) => ({ nodeId, listeners: [{ name: "PEER", ...splitAddress(peerAddress) }] })),
    };
  } catch (thrown) {
    return outcomeOf(thrown);
  }
}
