/**
 * Says which changes of a topic are accepted but not in effect, and what they wait for. The page and the command line
 * use the same sentences.
 */
import type { PartitionDescription, ReplicaCondition, TopicDescription } from "../../../client/index.ts";
import { formatCount, plural } from "./format.ts";

type Quorums = NonNullable<PartitionDescription["quorumsInEffect"]>;
type Topic = Quorums & Pick<TopicDescription, "name" | "partitionStates">;

export const quorumsText = ({ replicas, writeQuorum, readQuorum }: Quorums): string =>
  `N=${replicas} W=${writeQuorum} R=${readQuorum}`;

/** Returns the quorums that partitions still use instead of the topic's, such as `N=3 W=3 R=2 in 2 of 6 partitions`. */
export function formerQuorums({ partitionStates }: Topic): string | undefined {
  const used = partitionStates.flatMap(({ quorumsInEffect }) => (quorumsInEffect ? quorumsText(quorumsInEffect) : []));
  if (used.length === 0) return undefined;
  const share = `${formatCount(used.length)} of ${plural(partitionStates.length, "partition")}`;
  return `${[...new Set(used)].join(" or ")} in ${share}`;
}

/** Returns sentences on the partitions that do not use the topic's N, W and R yet. Needs the states of replicas. */
export function pendingQuorums(topic: Topic): string | undefined {
  const former = formerQuorums(topic);
  if (former === undefined) return undefined;
  const waiting = topic.partitionStates.filter(({ quorumsInEffect }) => quorumsInEffect !== undefined);
  const reason = waiting.some(({ leader }) => leader === undefined)
    ? " A partition needs its present quorums to change them."
    : "";
  return (
    `${quorumsText(topic)} is not in effect yet: topic ${topic.name} still has ${former}. ` +
    `The change waits for ${awaitedBy(waiting)}.${reason}`
  );
}

/** Returns sentences on the partitions from number `first` on that have no leader. */
export function pendingPartitions({ name, partitionStates }: Topic, first = 0): string | undefined {
  const waiting = partitionStates.slice(first).filter(({ leader }) => leader === undefined);
  if (waiting.length === 0) return undefined;
  const [verb, subject] = waiting.length === 1 ? ["accepts", "It waits"] : ["accept", "They wait"];
  return (
    `${plural(waiting.length, "partition")} of topic ${name} ${verb} no records yet. ` +
    `${subject} for ${awaitedBy(waiting)}.`
  );
}

const CATCHING_UP: readonly ReplicaCondition[] = ["behind", "snapshot", "joining", "absent", "doubt", "failed"];

/** Returns what holds these partitions up, as the object of "waits for". */
function awaitedBy(partitions: readonly PartitionDescription[]): string {
  const leaderless = partitions.filter(({ leader }) => leader === undefined);
  const down = brokersWith(["down"], leaderless.length > 0 ? leaderless : partitions);
  const notConnected = `${brokersText(down)}, which ${down.length === 1 ? "is" : "are"} not connected`;
  if (leaderless.length > 0) return down.length > 0 ? notConnected : "the election of a leader";
  if (partitions.some(({ target }) => target !== undefined)) return "the moves of their replicas";
  if (down.length > 0) return notConnected;
  const late = brokersWith(CATCHING_UP, partitions);
  return late.length > 0 ? `the replicas on ${brokersText(late)} to catch up` : "their leaders to commit it";
}

function brokersWith(conditions: readonly ReplicaCondition[], partitions: readonly PartitionDescription[]): number[] {
  const replicas = partitions.flatMap(({ replicaStates = [] }) => replicaStates);
  const nodeIds = replicas.flatMap(({ nodeId, condition }) => (conditions.includes(condition) ? nodeId : []));
  return [...new Set(nodeIds)].sort((a, b) => a - b);
}

const brokersText = (nodeIds: readonly number[]): string =>
  `${nodeIds.length === 1 ? "broker" : "brokers"} ${nodeIds.join(", ")}`;
