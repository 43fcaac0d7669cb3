import type { BrokenLink } from "../../base/cluster/broken-links.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Sliced } from "../../base/scheduler/sliced.ts";
import { allTopics } from "../../core/cluster/all-topics.ts";
import { countHosts } from "../../core/cluster/failure-domains.ts";
import { isLost } from "../../core/cluster/lost-broker.ts";
import { finalBrokers } from "../../core/cluster/metadata/partition-move.ts";
import { shownLeader } from "../../core/cluster/shown-leader.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "../../core/cluster/view.ts";

/** Where the partitions of a topic are, and how many of them lack brokers, according to the cluster view. */
export interface Placement {
  readonly topic: TopicInfo;
  /** The brokers that lead partitions. */
  readonly leaders: ReadonlySet<NodeId>;
  /** The brokers that have replicas. */
  readonly holders: ReadonlySet<NodeId>;
  /** The number of partitions without a known leader. */
  readonly leaderless: number;
  /** The number of partitions with a replica whose broker is down, or not connected to the leader. */
  readonly degraded: number;
  /** The number of partitions that have a leader, but fewer than W connected replicas. They accept no records. */
  readonly blocked: number;
  /** The number of partitions without a known leader, although none of their brokers is down. */
  readonly unexplained: number;
  /** The number of partitions that move to other brokers. */
  readonly moving: number;
  /** The number of partitions that have several replicas on one machine when their moves are complete. */
  readonly crowded: number;
  /** What each broker that is down means for the topic. */
  readonly losses: ReadonlyMap<NodeId, Loss>;
}

/** The partitions of which a broker that is down has replicas. */
export interface Loss {
  readonly partitions: number;
  /** The number of them that accept no records at present. */
  readonly stopped: number;
  /** The number of them that accept no records after the failure of one more of their brokers. */
  readonly atLimit: number;
}

type MutablePlacement = { -readonly [Key in keyof Placement]: Placement[Key] } & {
  readonly leaders: Set<NodeId>;
  readonly holders: Set<NodeId>;
  readonly losses: Map<NodeId, Loss>;
};

const NO_LOSS: Loss = { partitions: 0, stopped: 0, atLimit: 0 };
const NO_LOSSES: Placement["losses"] = new Map();

/** Derives the placements of all topics from the cluster view. Keeps them until the view changes. */
export class Placements {
  readonly #view: ClusterView;
  #version = -1;
  #brokenLinks = "";
  #all: ReadonlyMap<string, Placement> = new Map();

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Returns the placements by topic name, sorted by name. The internal topics come last. */
  *all(brokenLinks: readonly BrokenLink[] = []): Sliced<ReadonlyMap<string, Placement>> {
    const { version } = this.#view;
    const broken = new Set(brokenLinks.flatMap(({ nodeIds: [low, high] }) => [`${low}-${high}`, `${high}-${low}`]));
    const brokenKey = [...broken].join();
    if (version === this.#version && brokenKey === this.#brokenLinks) return this.#all;
    const all = new Map<string, Placement>();
    // Thousands of topics have the same few sets of brokers, and a set takes 200 bytes.
    const known = new Map<string, ReadonlySet<NodeId>>();
    const shared = (nodeIds: ReadonlySet<NodeId>): ReadonlySet<NodeId> =>
      known.getOrInsert([...nodeIds].join(), nodeIds);
    const hasMachines = this.#view.brokers().some(({ machine }) => machine !== undefined);
    for (const topic of allTopics(this.#view)) {
      const placement: MutablePlacement = {
        topic,
        leaders: new Set(),
        holders: new Set(),
        leaderless: 0,
        degraded: 0,
        blocked: 0,
        unexplained: 0,
        moving: 0,
        crowded: 0,
        losses: new Map(),
      };
      for (const partition of topic.assignments) {
        this.#add(placement, partition, broken);
        if (hasMachines && this.#isCrowded(partition)) placement.crowded += 1;
        yield;
      }
      const { leaders, holders, losses } = placement;
      const sets = { leaders: shared(leaders), holders: shared(holders), losses: losses.size > 0 ? losses : NO_LOSSES };
      all.set(topic.name, Object.assign(placement, sets));
    }
    this.#all = all;
    this.#version = version;
    this.#brokenLinks = brokenKey;
    return all;
  }

  #isCrowded(partition: PartitionInfo): boolean {
    const brokers = finalBrokers(partition).map((nodeId) => this.#view.broker(nodeId) ?? { nodeId });
    return countHosts(brokers) < brokers.length;
  }

  /** @param broken the broken links in both directions, such as `1-2` and `2-1` */
  #add(
    placement: MutablePlacement,
    { replicaSetId, replicas, move }: PartitionInfo,
    broken: ReadonlySet<string>,
  ): void {
    if (move !== undefined) placement.moving += 1;
    const leader = shownLeader(this.#view, replicaSetId);
    let alive = 0;
    for (const { nodeId } of replicas) {
      placement.holders.add(nodeId);
      if (this.#view.isAlive(nodeId)) alive += 1;
    }
    if (leader === undefined) placement.leaderless += 1;
    else placement.leaders.add(leader.nodeId);
    if (alive === replicas.length) {
      if (leader === undefined) placement.unexplained += 1;
      else if (broken.size > 0 && replicas.some(({ nodeId }) => broken.has(`${leader.nodeId}-${nodeId}`)))
        placement.degraded += 1;
      return;
    }
    placement.degraded += 1;
    // After a recovery, the leader acknowledges alone until enough brokers have taken the places of the lost ones.
    const isAlone =
      alive < placement.topic.writeQuorum && replicas.some(({ nodeId }) => isLost(this.#view.broker(nodeId)));
    const writeQuorum = isAlone ? 1 : placement.topic.writeQuorum;
    if (leader !== undefined && alive < writeQuorum) placement.blocked += 1;
    const isStopped = leader === undefined || alive < writeQuorum;
    for (const { nodeId } of replicas) {
      if (this.#view.isAlive(nodeId)) continue;
      const { partitions, stopped, atLimit } = placement.losses.get(nodeId) ?? NO_LOSS;
      placement.losses.set(nodeId, {
        partitions: partitions + 1,
        stopped: stopped + (isStopped ? 1 : 0),
        atLimit: atLimit + (!isStopped && alive === writeQuorum ? 1 : 0),
      });
    }
  }
}
