import type { NodeId } from "../../../base/ids.ts";
import { isInternalTopic } from "../../../base/topics/coordinator-topic.ts";
import type { PartitionInfo, TopicInfo } from "../view.ts";
import { everyReplica, finalBrokers } from "./partition-move.ts";

/** A broker's share of the topics of users, when all moves are complete. */
export interface BrokerLoad {
  readonly replicas: number;
  readonly preferredLeaders: number;
}

interface Counts {
  replicas: number;
  preferredLeaders: number;
  /** How often any partition names the broker, for a replica or as a target. */
  mentions: number;
  /** Like `replicas`, but with the internal topics. */
  targets: number;
  /** The replicas that a move takes from the broker. */
  leaving: number;
}

export const NO_LOAD: BrokerLoad = { replicas: 0, preferredLeaders: 0 };

/** Counts the partitions of each broker as they change, so that nobody has to visit all of them. */
export class ReplicaCounts {
  readonly #counts = new Map<NodeId, Counts>();

  loadOf(nodeId: NodeId): BrokerLoad {
    const { replicas, preferredLeaders } = this.#counts.get(nodeId) ?? NO_LOAD;
    return { replicas, preferredLeaders };
  }

  /** Whether a partition has a replica on the broker, or will get one. */
  hasPartitionsOn(nodeId: NodeId): boolean {
    return (this.#counts.get(nodeId)?.mentions ?? 0) > 0;
  }

  /** Whether a broker has a replica when all moves are complete. */
  isTarget(nodeId: NodeId): boolean {
    return (this.#counts.get(nodeId)?.targets ?? 0) > 0;
  }

  /** Returns the number of replicas that moves are taking from a broker. */
  leavingOf(nodeId: NodeId): number {
    return this.#counts.get(nodeId)?.leaving ?? 0;
  }

  /** Notes that a topic was created, changed or deleted. */
  replace(before: TopicInfo | undefined, after: TopicInfo | undefined): void {
    this.#countUnshared(before, after, -1);
    this.#countUnshared(after, before, 1);
  }

  #countUnshared(topic: TopicInfo | undefined, other: TopicInfo | undefined, sign: 1 | -1): void {
    if (topic === undefined) return;
    const isLoad = !isInternalTopic(topic.name);
    for (const partition of topic.assignments)
      if (partition !== other?.assignments[partition.partition]) this.#count(partition, isLoad, sign);
  }

  #count(partition: PartitionInfo, isLoad: boolean, sign: 1 | -1): void {
    for (const { nodeId } of everyReplica(partition)) {
      const counts = this.#of(nodeId);
      counts.mentions += sign;
      if (partition.move?.target.includes(nodeId) === false) counts.leaving += sign;
    }
    for (const [place, nodeId] of finalBrokers(partition).entries()) {
      const counts = this.#of(nodeId);
      counts.mentions += sign;
      counts.targets += sign;
      if (isLoad) counts.replicas += sign;
      if (isLoad && place === 0) counts.preferredLeaders += sign;
    }
  }

  #of(nodeId: NodeId): Counts {
    return this.#counts.getOrInsertComputed(nodeId, () => ({
      replicas: 0,
      preferredLeaders: 0,
      mentions: 0,
      targets: 0,
      leaving: 0,
    }));
  }
}
