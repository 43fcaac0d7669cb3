import { maySee } from "../../../../../base/call-context.ts";
import { shownLeader } from "../../../../../core/cluster/shown-leader.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { awaitView } from "../../../../../server/routing/await-view.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { transferLeader } from "../../../../../server/routing/topics.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type { ElectLeadersRequest, ElectLeadersResponse } from "../../../protocol/generated/elect-leaders.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, flatMapAll, need } from "../admin-steps.ts";
import { byTopic, namedPartitions, userPartition } from "../named-partitions.ts";
import { type Outcome, outcomeOf, refuse, SUCCESS } from "../refusal.ts";

const ElectionType = { preferred: 0, unclean: 1 } as const;
/** The maximum time that an answer waits for this broker's cluster view to show the new leader. */
const VISIBLE_MS_MAX = 1_000;
const NOT_NEEDED: Outcome = { errorCode: ErrorCode.ELECTION_NOT_NEEDED, errorMessage: null };
const NEVER_UNCLEAN: Outcome = {
  errorCode: ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
  errorMessage:
    "Quire elects no leader that may lack acknowledged records; " +
    'start the brokers of the partition, or see "quire doctor recover" if they are lost',
};

/** Without a list of partitions, the response has only those that need an election. */
export async function electLeaders(
  { routing }: KafkaEdge,
  { electionType, topicPartitions }: ElectLeadersRequest,
  call: KafkaCall,
): Promise<ElectLeadersResponse> {
  const named =
    topicPartitions &&
    namedPartitions(topicPartitions.map(({ topic, partitions }) => ({ name: topic, partitionIndexes: partitions })));
  try {
    await need(call, "alter", "cluster");
    if (electionType !== ElectionType.preferred && electionType !== ElectionType.unclean)
      refuse("INVALID_REQUEST", `the election type is ${electionType}; use 0 for preferred leaders`);
  } catch (thrown) {
    // Version 0 has no error for the whole request.
    const outcome = outcomeOf(thrown);
    return { errorCode: outcome.errorCode, ...responseOf((named ?? []).map((at) => ({ ...at, ...outcome }))) };
  }
  const results = await answerEach(call, named ?? (await visiblePartitions(routing, call)), async (at) => ({
    ...at,
    ...(await elect(routing, at, electionType, call).catch(outcomeOf)),
  }));
  return responseOf(results.filter(({ errorCode }) => named !== null || errorCode !== ErrorCode.ELECTION_NOT_NEEDED));
}

const visiblePartitions = ({ view }: Routing, call: KafkaCall): Promise<TopicPartition[]> =>
  flatMapAll(call, view.topics(), ({ name, assignments }) =>
    maySee(call, "topic", name) ? assignments.map(({ partition }) => ({ topic: name, partition })) : [],
  );

const responseOf = (results: readonly (TopicPartition & Outcome)[]): ElectLeadersResponse => ({
  replicaElectionResults: byTopic(results).map(({ name, partitions }) => ({
    topic: name,
    partitionResult: partitions.map(({ partition, errorCode, errorMessage }) => ({
      partitionId: partition,
      errorCode,
      errorMessage,
    })),
  })),
});

async function elect(routing: Routing, at: TopicPartition, electionType: number, call: KafkaCall): Promise<Outcome> {
  const { view, topicLookup } = routing;
  const { replicaSetId, replicas } = await topicLookup.withNewest([at.topic], call, () => userPartition(view, at));
  if (electionType === ElectionType.unclean)
    return shownLeader(view, replicaSetId) === undefined ? NEVER_UNCLEAN : NOT_NEEDED;
  const nodeId = replicas[0]?.nodeId;
  const leads = (): boolean => shownLeader(view, replicaSetId)?.nodeId === nodeId;
  if (nodeId === undefined || leads()) return NOT_NEEDED;
  try {
    await audited(call, { ...at, nodeId }, async () => {
      // Otherwise each partition without a leader would wait for one.
      if (!view.isAlive(nodeId))
        refuse(
          "PREFERRED_LEADER_NOT_AVAILABLE",
          `broker ${nodeId} is not connected; start it first`,
          "BROKER_UNREACHABLE",
        );
      await transferLeader(routing, at, nodeId, call);
    });
  } catch (thrown) {
    return { ...outcomeOf(thrown), errorCode: ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE };
  }
  if (!leads()) await awaitView(routing, VISIBLE_MS_MAX, call.signal, leads);
  return SUCCESS;
}
