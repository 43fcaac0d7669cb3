import { COORDINATOR_REPLICAS } from "../../base/topics/coordinator-topic.ts";
import { majority } from "../../base/topics/quorum-settings.ts";
import type { ClusterDescription, PartitionDescription, TopicDescription } from "../../client/index.ts";
import type { Leaderless } from "../../tools/doctor/check-quorums.ts";

type Cluster = Pick<ClusterDescription, "controllerNodeId" | "leaderlessPartitions"> & {
  readonly brokers: readonly Pick<ClusterDescription["brokers"][number], "nodeId" | "machine">[];
};
type Topic = Pick<TopicDescription, "writeQuorum" | "readQuorum"> & {
  readonly partitionStates: readonly Pick<PartitionDescription, "replicas" | "leader" | "target">[];
};

/** A set with at least this many voters on unknown brokers, and a majority as its quorums. */
export const withMajority = (voters: number): Leaderless => ({ spare: Math.max(0, voters - majority(voters)) });

/**
 * Describes the replica sets without a leader. Clients see neither the voters of the metadata nor the partitions of the
 * coordinators, so their number is estimated from below.
 *
 * @param founders the number of founders, or 0 if it is unknown
 */
export function leaderlessSets(
  { controllerNodeId, leaderlessPartitions, brokers }: Cluster,
  topics: readonly Topic[],
  founders: number,
): Leaderless[] {
  const sets = topics.flatMap(({ writeQuorum, readQuorum, partitionStates }) =>
    partitionStates
      .filter(({ leader }) => leader === undefined)
      // The voters of a moving partition may be the former or the next ones, and need the quorums of both.
      .map(
        ({ replicas, target }): Leaderless =>
          target === undefined
            ? { brokers: replicas, spare: replicas.length - Math.max(writeQuorum, readQuorum) }
            : { spare: 0 },
      ),
  );
  const machines = new Set(brokers.map(({ nodeId, machine }) => machine ?? nodeId)).size;
  if (sets.length < leaderlessPartitions) sets.push(withMajority(Math.min(machines, COORDINATOR_REPLICAS)));
  if (controllerNodeId === 0) sets.push(withMajority(Math.min(founders, brokers.length)));
  return sets;
}
