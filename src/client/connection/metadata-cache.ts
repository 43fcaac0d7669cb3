import type { Clock } from "../../base/ports.ts";
import { type Growth, mergeGrowths } from "../../base/topics/growth.ts";
import type {
  BrokerMetadataMessage,
  ClientLimitsMessage,
  MetadataMessage,
  PartitionMetadataMessage,
  TopicMetadataMessage,
  WatchMetadataResponseDelta,
} from "../../wire/generated/messages.ts";
import { growthsFrom } from "../../wire/messages/admin-messages.ts";
import type { PartitionLeaderMessage } from "../../wire/messages/messages.ts";

/** The leader and the term of a partition. `nodeId` is 0 if the partition has no leader or its leader is unknown. */
export interface PartitionRoute {
  readonly nodeId: number;
  readonly term: number;
}

export interface KnownLeader extends PartitionRoute {
  readonly address: string;
}

export interface TopicRoute {
  readonly name: string;
  readonly topicId: string;
  /** Indexed by partition number. */
  readonly partitions: PartitionRoute[];
  /** The maximum size of a batch in bytes; 0 if it is unknown. */
  readonly batchBytesMax: number;
  /** The topic's own maximum size of a record; 0 or absent if the limit of the brokers applies. */
  readonly recordBytesMax?: number | undefined;
  /** Absent if the topic has none. Outdated metadata never takes a growth or a fence back. */
  readonly growths?: readonly Growth[] | undefined;
}

/**
 * The time for which a snapshot may lack a topic that a response has described. After this time, the topic counts as
 * deleted.
 */
const UNCONFIRMED_MS_MAX = 60_000;

/**
 * The brokers, topics and partition leaders that this client knows from the metadata stream and from responses to its
 * requests. A broker can send outdated metadata, so a leader with a lower term never replaces one with a higher term.
 * Performs no IO.
 */
export class MetadataCache {
  clusterId = "";
  controllerNodeId = 0;
  /** Whether the watched broker knows a controller now. `controllerNodeId` may be that of an earlier message. */
  hasController = false;
  limits: ClientLimitsMessage | undefined;
  readonly #brokers = new Map<number, BrokerMetadataMessage>();
  readonly #topics = new Map<string, TopicRoute>();
  /**
   * The topics that are known from a response, but that no snapshot or delta has contained yet, with the monotonic time
   * until which they are kept.
   */
  readonly #unconfirmed = new Map<string, number>();
  /** The unconfirmed topics that the latest snapshot has lacked. */
  readonly #missing = new Set<string>();
  readonly #clock: Clock;
  readonly #rack: string | undefined;
  /** The node ids of the replicas of each partition, by topic. Only a client with a rack keeps them. */
  readonly #replicas = new Map<string, readonly (readonly number[])[]>();

  constructor(clock: Clock, rack?: string) {
    this.#clock = clock;
    this.#rack = rack;
  }

  /**
   * Applies a snapshot from one broker, and removes topics that are missing from it. Keeps recent unconfirmed topics,
   * which this broker may not know yet, and topics that sort after the last one of an incomplete snapshot.
   */
  applySnapshot(snapshot: MetadataMessage): void {
    this.clusterId = snapshot.clusterId;
    this.controllerNodeId = snapshot.controllerNodeId;
    this.hasController = snapshot.controllerNodeId !== 0;
    if (snapshot.limits !== null) this.limits = snapshot.limits;
    this.#replaceBrokers(snapshot.brokers);
    const names = new Set(snapshot.topics.map((topic) => topic.name));
    const isCovered = (name: string): boolean => !snapshot.moreTopics || name <= (snapshot.topics.at(-1)?.name ?? "");
    this.#missing.clear();
    for (const name of this.#topics.keys()) if (!names.has(name) && isCovered(name)) this.#missing.add(name);
    this.forgetOverdueTopics();
    for (const topic of snapshot.topics) this.#confirm(topic);
  }

  /**
   * Removes the topics that the latest snapshot has lacked and that are no longer awaited. No delta reports a topic
   * that was deleted before the snapshot. Returns whether a topic was removed.
   */
  forgetOverdueTopics(): boolean {
    const { size } = this.#missing;
    const nowMs = this.#clock.monotonicMs();
    for (const name of this.#missing) if (nowMs >= (this.#unconfirmed.get(name) ?? nowMs)) this.forgetTopic(name);
    return this.#missing.size < size;
  }

  applyDelta(delta: WatchMetadataResponseDelta): void {
    if (delta.controllerNodeId !== 0) this.controllerNodeId = delta.controllerNodeId;
    this.hasController = delta.controllerNodeId !== 0;
    if (delta.brokers.length > 0) this.#replaceBrokers(delta.brokers);
    for (const name of delta.deletedTopics) this.forgetTopic(name);
    for (const topic of delta.topics) this.#confirm(topic);
    for (const { topic, topicId, partitions } of delta.partitions) {
      const known = this.#topics.get(topic);
      if (known?.topicId === topicId) applyLeaders(known.partitions, partitions);
    }
  }

  /** Adds or updates a topic that a broker described in a response. */
  learn(topic: TopicMetadataMessage): void {
    if (!this.#topics.has(topic.name)) this.#unconfirmed.set(topic.name, 0);
    this.awaitConfirmation(topic.name);
    this.#applyTopic(topic);
  }

  /** Gives an unconfirmed topic the full time again to appear in a snapshot. */
  awaitConfirmation(name: string): void {
    if (this.#unconfirmed.has(name)) this.#unconfirmed.set(name, this.#clock.monotonicMs() + UNCONFIRMED_MS_MAX);
  }

  forgetTopic(name: string): void {
    this.#unconfirmed.delete(name);
    this.#missing.delete(name);
    this.#topics.delete(name);
    this.#replicas.delete(name);
  }

  /**
   * Applies the partition leader that a broker named in a response. Returns whether the known leader or its term has
   * changed.
   */
  applyHint(topic: string, partition: number, leader: PartitionLeaderMessage): boolean {
    const known = this.#topics.get(topic);
    const route = known?.partitions[partition];
    if (known === undefined || route === undefined) return false;
    // The terms of a deleted topic can be higher than those of a new one with its name. Its leader would then hide the
    // new leaders.
    if (leader.topicId !== "" && leader.topicId !== known.topicId) return false;
    if (leader.nodeId !== 0 && leader.address !== "" && !this.#brokers.has(leader.nodeId)) {
      this.#brokers.set(leader.nodeId, { nodeId: leader.nodeId, address: leader.address, rack: "", alive: true });
    }
    const next = newer(route, leader);
    known.partitions[partition] = next;
    return next.nodeId !== route.nodeId || next.term !== route.term;
  }

  topic(name: string): TopicRoute | undefined {
    return this.#topics.get(name);
  }

  countPartitions(): number {
    let count = 0;
    for (const { partitions } of this.#topics.values()) count += partitions.length;
    return count;
  }

  /** Returns the addresses of the brokers to which the watched broker has no link. */
  downAddresses(): string[] {
    return [...this.#brokers.values()].flatMap(({ address, alive }) => (alive ? [] : address));
  }

  /** Returns the leader of a partition, or undefined if the leader or its address is unknown. */
  leader(topic: string, partition: number): KnownLeader | undefined {
    const route = this.#topics.get(topic)?.partitions[partition];
    const address = route === undefined ? undefined : this.#brokers.get(route.nodeId)?.address;
    return route === undefined || address === undefined
      ? undefined
      : { nodeId: route.nodeId, term: route.term, address };
  }

  /** Returns the address of a connected follower in this client's rack, unless the leader is in that rack too. */
  nearFollower(topic: string, partition: number): string | undefined {
    const leader = this.#topics.get(topic)?.partitions[partition];
    const isNear = (nodeId: number): boolean => this.#brokers.get(nodeId)?.rack === this.#rack;
    if (leader === undefined || isNear(leader.nodeId)) return undefined;
    const replicas = this.#replicas.get(topic)?.[partition];
    const near = replicas?.find((nodeId) => isNear(nodeId) && this.#brokers.get(nodeId)?.alive);
    return near === undefined ? undefined : this.address(near);
  }

  address(nodeId: number): string | undefined {
    return this.#brokers.get(nodeId)?.address;
  }

  /** Returns all known brokers. Brokers that were reported as connected come first. */
  brokers(): readonly BrokerMetadataMessage[] {
    return [...this.#brokers.values()].sort((a, b) => Number(b.alive) - Number(a.alive));
  }

  #confirm(topic: TopicMetadataMessage): void {
    this.#unconfirmed.delete(topic.name);
    this.#missing.delete(topic.name);
    this.#applyTopic(topic);
  }

  /**
   * Adds or updates a topic. If a known topic has a new id, it was deleted and created again, so the leaders of the
   * former topic are dropped.
   */
  #applyTopic(topic: TopicMetadataMessage): void {
    const known = this.#topics.get(topic.name);
    const before = known?.topicId === topic.topicId ? known.partitions : [];
    const partitions: PartitionRoute[] = Array.from(
      { length: Math.max(topic.partitions.length, before.length) },
      (_, partition) => before[partition] ?? { nodeId: 0, term: 0 },
    );
    applyLeaders(partitions, topic.partitions);
    if (this.#rack !== undefined)
      this.#replicas.set(
        topic.name,
        topic.partitions.map(({ replicaNodeIds }) => replicaNodeIds),
      );
    const { name, topicId, batchBytesMax, recordBytesMax } = topic;
    const growths = mergeGrowths(
      known?.topicId === topicId ? known.growths : undefined,
      growthsFrom(topic.growths).growths,
    );
    this.#topics.set(name, {
      name,
      topicId,
      partitions,
      batchBytesMax,
      ...(recordBytesMax !== undefined && { recordBytesMax }),
      ...(growths !== undefined && { growths }),
    });
  }

  #replaceBrokers(brokers: readonly BrokerMetadataMessage[]): void {
    this.#brokers.clear();
    for (const broker of brokers) this.#brokers.set(broker.nodeId, broker);
  }
}

function applyLeaders(routes: PartitionRoute[], reported: readonly PartitionMetadataMessage[]): void {
  for (const { partition, leaderNodeId, term } of reported) {
    const route = routes[partition];
    if (route !== undefined) routes[partition] = newer(route, { nodeId: leaderNodeId, term });
  }
}

/** Returns the leader with the higher term. If the terms are equal, returns `reported`, unless its `nodeId` is 0. */
function newer(known: PartitionRoute, reported: PartitionRoute): PartitionRoute {
  if (reported.term > known.term || (reported.term === known.term && reported.nodeId !== 0))
    return { nodeId: reported.nodeId, term: reported.term };
  return known;
}
