import type { DiskHealth } from "../../src/base/cluster/disk-health.ts";
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.ts";
import { type NodeId, nodeId, type ReplicaSetId, replicaId, replicaSetId, term } from "../../src/base/ids.ts";
import { MIB } from "../../src/base/limits.ts";
import { ProtocolSections } from "../../src/core/cluster/metadata/protocol-sections.ts";
import type { SectionKey } from "../../src/core/cluster/metadata/section-key.ts";
import type {
  BrokerInfo,
  ClusterView,
  PartitionInfo,
  PartitionLeader,
  TopicInfo,
  TopicPartition,
  ViewChange,
} from "../../src/core/cluster/view.ts";
import { installedSections } from "../../src/installed/state.ts";
import { FakeAccess } from "./fake-access.ts";

export const brokerAt = (id: number, address: string): BrokerInfo => ({
  nodeId: nodeId(id),
  incarnation: `disk-${id}`,
  address,
  peerAddress: `peer-${id}:1`,
  rack: "",
});

/** A cluster view whose content a test sets. Watchers are called at once. */
export class FakeView implements ClusterView {
  recoveries = 0;
  hasLostMetadata = false;
  isStranded = false;
  endsWaits = false;
  readonly clusterId = "a-cluster";
  readonly self: NodeId;
  controller: NodeId | undefined;
  ready = true;
  featureLevel = NEWEST_FEATURE_LEVEL;
  version = 1;
  readonly access = new FakeAccess();
  readonly #protocols = new ProtocolSections(installedSections);
  readonly #brokers = new Map<number, BrokerInfo>();
  readonly sickDisks = new Map<number, DiskHealth>();
  readonly #dead = new Set<number>();
  readonly #topics = new Map<string, TopicInfo>();
  readonly #leaders = new Map<ReplicaSetId, PartitionLeader>();
  readonly watchers = new Set<(change: ViewChange) => void>();
  readonly #places = new Map<ReplicaSetId, { readonly topic: string; readonly partition: number }>();
  #nextSet = 1;
  #sorted: readonly TopicInfo[] | undefined;

  constructor(
    self: number,
    brokers: readonly BrokerInfo[] = [
      brokerAt(1, "127.0.0.1:1"),
      brokerAt(2, "127.0.0.1:2"),
      brokerAt(3, "127.0.0.1:3"),
    ],
  ) {
    this.self = nodeId(self);
    this.controller = this.self;
    for (const broker of brokers) this.#brokers.set(broker.nodeId, broker);
  }

  addTopic(name: string, partitions = 1, change: Partial<TopicInfo> = {}): TopicInfo {
    const topic = this.#add(name, partitions, change);
    this.changed({ topics: [name] });
    return topic;
  }

  /** Adds topics with a single change for the watchers. */
  addTopics(names: readonly string[], partitions = 1): void {
    for (const name of names) this.#add(name, partitions, {});
    this.changed({ topics: names });
  }

  #add(name: string, partitions: number, change: Partial<TopicInfo>): TopicInfo {
    const replicas = [...this.#brokers.keys()].map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) }));
    const assignments: PartitionInfo[] = Array.from({ length: partitions }, (_, partition) => ({
      partition,
      replicaSetId: replicaSetId(this.#nextSet++),
      replicas,
    }));
    const topic: TopicInfo = {
      name,
      topicId: `id-of-${name}`,
      partitions,
      replicas: replicas.length,
      writeQuorum: 2,
      readQuorum: 2,
      settings: {
        retentionMs: 0,
        retentionBytes: 0,
        segmentBytes: MIB,
        segmentAgeMs: 0,
        flush: "batch",
        flushIntervalMs: 1_000,
        batchBytesMax: 2 * MIB,
      },
      createdMs: 1,
      version: 1,
      assignments,
      ...change,
    };
    this.#topics.set(name, topic);
    for (const { replicaSetId: id, partition } of topic.assignments) this.#places.set(id, { topic: name, partition });
    return topic;
  }

  removeTopic(name: string): void {
    const leaders = this.#topics.get(name)?.assignments.map(({ replicaSetId }) => replicaSetId) ?? [];
    this.#topics.delete(name);
    this.changed({ topics: [name], leaders });
  }

  setLeader(at: TopicPartition, node: number, inTerm: number): void {
    const partition = this.partition(at);
    if (partition === undefined) throw new Error("no such partition");
    if (node === 0) this.#leaders.delete(partition.replicaSetId);
    else this.#leaders.set(partition.replicaSetId, { nodeId: nodeId(node), term: term(inTerm) });
    this.changed({ leaders: [partition.replicaSetId] });
  }

  setAddress(id: number, address: string, peerAddress?: string): void {
    this.#brokers.set(id, { ...brokerAt(id, address), ...(peerAddress && { peerAddress }) });
    this.changed();
  }

  /** Adds the broker if it is new. */
  setMachine(id: number, machine: string): void {
    this.#brokers.set(id, { ...(this.#brokers.get(id) ?? brokerAt(id, `127.0.0.1:${id}`)), machine });
    this.changed();
  }

  setAlive(id: number, alive: boolean): void {
    if (alive) this.#dead.delete(id);
    else this.#dead.add(id);
    this.changed();
  }

  changed({
    all = false,
    topics = [],
    leaders = [],
  }: {
    all?: boolean;
    topics?: readonly string[];
    leaders?: readonly ReplicaSetId[];
  } = {}): void {
    this.version += 1;
    this.#sorted = undefined;
    for (const watcher of [...this.watchers]) watcher({ all, topics: new Set(topics), leaders: new Set(leaders) });
  }

  section<Section extends object>(key: SectionKey<Section>): Readonly<Section> {
    return this.#protocols.get(key);
  }
  sectionVersion(): number {
    return 0;
  }
  queuesOfTopic(): [] {
    return [];
  }
  watchMetadata(): () => void {
    return () => undefined;
  }
  brokers(): readonly BrokerInfo[] {
    return [...this.#brokers.values()];
  }
  broker(id: NodeId): BrokerInfo | undefined {
    return this.#brokers.get(id);
  }
  isAlive(id: NodeId): boolean {
    return !this.#dead.has(id);
  }
  linkHealthOf(): "intact" {
    return "intact";
  }

  diskHealthOf(id: NodeId): DiskHealth {
    return this.sickDisks.get(id) ?? "healthy";
  }
  featureLevelOf(id: NodeId): number | undefined {
    return this.isAlive(id) ? NEWEST_FEATURE_LEVEL : undefined;
  }
  topics(): readonly TopicInfo[] {
    this.#sorted ??= [...this.#topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    return this.#sorted;
  }
  topic(name: string): TopicInfo | undefined {
    return this.#topics.get(name);
  }
  topicWithId(id: string): TopicInfo | undefined {
    return this.topics().find(({ topicId }) => topicId === id);
  }
  isProducerIdReserved(): boolean {
    return true;
  }

  producerName(): string | undefined {
    return undefined;
  }

  partition({ topic, partition }: TopicPartition): PartitionInfo | undefined {
    return this.#topics.get(topic)?.assignments[partition];
  }
  partitionOf(id: ReplicaSetId): { topic: TopicInfo; partition: PartitionInfo } | undefined {
    const place = this.#places.get(id);
    const topic = place && this.#topics.get(place.topic);
    const partition = place && topic?.assignments[place.partition];
    return partition?.replicaSetId === id && topic !== undefined ? { topic, partition } : undefined;
  }
  leader(id: ReplicaSetId): PartitionLeader | undefined {
    return this.#leaders.get(id);
  }
  seekLeader(id: ReplicaSetId): PartitionLeader | undefined {
    return this.leader(id);
  }
  isServed(id: ReplicaSetId): boolean {
    return this.#leaders.has(id);
  }
  watch(changed: (change: ViewChange) => void): () => void {
    this.watchers.add(changed);
    return () => this.watchers.delete(changed);
  }
}
