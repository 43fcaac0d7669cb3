import { SortedByName } from "../../base/algorithms/sorted-by-name.ts";
import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { LinkHealth } from "../../base/cluster/link-health.ts";
import { FEATURE_LEVEL_MIN, NEWEST_FEATURE_LEVEL } from "../../base/feature-level.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { isInternalTopic } from "../../base/topics/coordinator-topic.ts";
import type { Replica } from "../replica/replica-ports.ts";
import { DiskHealths } from "./disk-healths.ts";
import type { GroupInfo, GroupsView } from "./group-info.ts";
import { isAvoided } from "./is-avoided.ts";
import { LeaderTable, type OwnRole } from "./leader-table.ts";
import { LinkTable } from "./link-table.ts";
import { LocalAccess } from "./local-access.ts";
import type { StoredBroker } from "./metadata/brokers.ts";
import type { MetadataChange } from "./metadata/metadata-change.ts";
import type { MetadataMachine } from "./metadata/metadata-machine.ts";
import type { MetadataSections } from "./metadata/metadata-sections.ts";
import type { StoredPartition } from "./metadata/partitions.ts";
import type { BrokerLoad } from "./metadata/replica-counts.ts";
import type { SectionField, SectionKey, TopicQueue } from "./metadata/section-key.ts";
import type { StoredTopic } from "./metadata/topics.ts";
import { ParkedTable } from "./parked-table.ts";
import type { BrokerInfo, ClusterView, Leadership, PartitionLeader, TopicPartition, ViewChange } from "./view.ts";
import { ViewWatchers } from "./view-watchers.ts";

export interface LocalViewOptions {
  readonly self: NodeId;
  readonly incarnation: string;
  readonly machine: MetadataMachine;
  readonly clock: Clock;
  /** Without it, all leaders are examined in one go after a snapshot. */
  readonly lane?: Pick<Lane, "each">;
  /** The setting `clients.failFast`. */
  readonly failsFast?: boolean;
}

/** The number of replica sets that are examined together with a snapshot or a changed link. The others follow. */
const SETS_AT_ONCE = 1_000;

/** A shorter silence of the other brokers ends no waits of clients, because it may be a pause of all brokers. */
const STRANDED_AFTER_MS = 10_000;

type MetadataReplica = Pick<Replica, "current"> & Partial<Pick<Replica, "failure">>;

/**
 * This broker's view of the cluster. Topics and brokers come from the metadata that this broker has applied. Leaders
 * come from the announcements of other brokers and from this broker's own replicas. Another broker counts as alive
 * while the link to it is up. The cost of a leadership change does not depend on the number of partitions.
 */
export class LocalView implements ClusterView, GroupsView {
  readonly self: NodeId;
  readonly access: LocalAccess;
  readonly parked = new ParkedTable();
  readonly #incarnation: string;
  readonly #machine: MetadataMachine;
  readonly #clock: Clock;
  readonly #lane: Pick<Lane, "each"> | undefined;
  readonly #failsFast: boolean;
  readonly #leaders = new LeaderTable();
  readonly #links: LinkTable;
  readonly #disks = new DiskHealths();
  readonly #linkHealths = new Map<NodeId, LinkHealth>();
  readonly #misplaced = new Set<ReplicaSetId>();
  readonly #watchers: ViewWatchers;
  readonly #metadataWatchers = new Set<(change: MetadataChange) => void>();
  readonly #groupWatchers = new Set<(names: readonly string[]) => void>();
  #leaderSought: ((id: ReplicaSetId) => void) | undefined;
  #version = 1;
  /** The version of the queue groups up to which their changes were passed to the watchers. */
  #queuesVersion = 0;
  #ready = false;
  #metadataReplica: MetadataReplica | undefined;
  readonly #sortedTopics = new SortedByName({
    all: () => [...this.#metadata().topics.all.values()].filter(({ name }) => !isInternalTopic(name)),
    get: (name) => this.topic(name),
  });
  #sortedBrokers: readonly StoredBroker[] | undefined;
  readonly #sortedGroups = new SortedByName<GroupInfo>({
    all: () => this.#metadata().groups.all.values(),
    get: (name) => this.group(name),
  });

  constructor({ self, incarnation, machine, clock, lane, failsFast = false }: LocalViewOptions) {
    this.#failsFast = failsFast;
    this.#lane = lane;
    this.self = self;
    this.#incarnation = incarnation;
    this.#machine = machine;
    this.#clock = clock;
    this.#links = new LinkTable(clock);
    this.#watchers = new ViewWatchers(clock);
    this.access = new LocalAccess(machine);
    machine.watch((change) => this.#metadataChanged(change));
  }

  #metadata(): MetadataSections {
    return this.#machine.state.sections;
  }

  get clusterId(): string {
    return this.#machine.state.founding.clusterId;
  }

  get recoveries(): number {
    return this.#machine.state.founding.recoveredFrom?.length ?? 0;
  }

  get version(): number {
    return this.#version;
  }

  get controller(): NodeId | undefined {
    return this.leader(METADATA_REPLICA_SET)?.nodeId;
  }

  /**
   * Becomes true when this broker has applied all entries that the metadata's leader has reported as committed, and the
   * metadata contains this broker's present incarnation. Before that, the local log may be old, or shortened by damage,
   * so a topic that is missing from it may exist.
   */
  get ready(): boolean {
    // A failed replica applies no further entries, so this view may be out of date.
    if (this.#metadataReplica?.failure !== undefined) return false;
    if (this.#ready || this.#metadataReplica === undefined) return this.#ready;
    this.#ready =
      this.#metadataReplica.current && this.#metadata().brokers.all.get(this.self)?.incarnation === this.#incarnation;
    return this.#ready;
  }

  /** A broker whose link was closed has ended, so it cannot be part of a quorum elsewhere. */
  get isStranded(): boolean {
    if (this.linkHealthOf(this.self) === "isolated" || this.hasLostMetadata) return true;
    if (this.controller !== undefined) return false;
    const isLongSilent = ({ nodeId }: BrokerInfo): boolean =>
      this.#links.hasEndedInSilence(nodeId) && (this.downForMs(nodeId) ?? 0) >= STRANDED_AFTER_MS;
    return 2 * this.brokers().filter(isLongSilent).length > this.brokers().length;
  }

  get endsWaits(): boolean {
    return this.#failsFast ? this.isStranded : this.hasLostMetadata;
  }

  get hasLostMetadata(): boolean {
    return this.#metadataReplica?.failure !== undefined && isAvoided(this, this.self);
  }

  brokers(): readonly BrokerInfo[] {
    this.#sortedBrokers ??= [...this.#metadata().brokers.all.values()].sort((a, b) => a.nodeId - b.nodeId);
    return this.#sortedBrokers;
  }

  broker(nodeId: NodeId): BrokerInfo | undefined {
    return this.#metadata().brokers.all.get(nodeId);
  }

  section<Section extends object>(key: SectionKey<Section>): Readonly<Section> {
    return this.#metadata().protocols.get(key);
  }

  sectionVersion(field: SectionField): number {
    return this.#metadata().protocols.versionOf(field);
  }

  queuesOfTopic(topic: string): readonly TopicQueue[] {
    return this.#metadata().protocols.queuesOfTopic(topic);
  }

  get featureLevel(): number {
    return Math.max(this.#metadata().featureLevel.level, FEATURE_LEVEL_MIN);
  }

  featureLevelOf(nodeId: NodeId): number | undefined {
    return nodeId === this.self ? NEWEST_FEATURE_LEVEL : this.#links.get(nodeId)?.featureLevel;
  }

  isAlive(nodeId: NodeId): boolean {
    return nodeId === this.self || this.#links.get(nodeId) !== undefined;
  }

  diskHealthOf(nodeId: NodeId): DiskHealth {
    return this.isAlive(nodeId) ? this.#disks.healthOf(nodeId) : "healthy";
  }

  diskConfirmedAgoMs(nodeId: NodeId): number {
    return this.#clock.monotonicMs() - this.#disks.confirmedMs(nodeId);
  }

  linkHealthOf(nodeId: NodeId): LinkHealth {
    return this.isAlive(nodeId) ? (this.#linkHealths.get(nodeId) ?? "intact") : "intact";
  }

  /** Returns the incarnation of another broker; undefined while that broker is not connected. */
  linkedIncarnation(nodeId: NodeId): string | undefined {
    return this.#links.get(nodeId)?.incarnation;
  }

  /**
   * Returns the time since the link to a broker came up; undefined while the link is down. Infinity for this broker
   * itself.
   */
  aliveForMs(nodeId: NodeId): number | undefined {
    return nodeId === this.self ? Number.POSITIVE_INFINITY : this.#links.upForMs(nodeId);
  }

  /** Returns the time since the link to a broker went down; undefined while it is up, or if it has never been up. */
  downForMs(nodeId: NodeId): number | undefined {
    return this.isAlive(nodeId) ? undefined : this.#links.endedAgoMs(nodeId);
  }

  topics(): readonly StoredTopic[] {
    return this.#sortedTopics.items;
  }

  topic(name: string): StoredTopic | undefined {
    return this.#metadata().topics.all.get(name);
  }

  topicWithId(topicId: string): StoredTopic | undefined {
    const topic = this.#metadata().topics.withId(topicId);
    return topic === undefined || isInternalTopic(topic.name) ? undefined : topic;
  }

  loadOf(nodeId: NodeId): BrokerLoad {
    return this.#metadata().topics.counts.loadOf(nodeId);
  }

  producerName(producerId: number): string | undefined {
    return this.#machine.state.sections.producers.named.get(producerId)?.name;
  }

  isProducerIdReserved(producerId: number): boolean {
    return this.#machine.state.sections.producers.isReserved(producerId);
  }

  partition({ topic, partition }: TopicPartition): StoredPartition | undefined {
    return this.topic(topic)?.assignments[partition];
  }

  partitionOf(id: ReplicaSetId): { readonly topic: StoredTopic; readonly partition: StoredPartition } | undefined {
    return this.#metadata().topics.partitionOf(id);
  }

  /** Returns undefined if the leader is unknown or not connected. */
  leader(id: ReplicaSetId): PartitionLeader | undefined {
    const leader = this.#leaders.leader(id);
    if (leader === undefined || !this.isAlive(leader.nodeId)) return undefined;
    return { nodeId: leader.nodeId, term: leader.term };
  }

  isServed(id: ReplicaSetId): boolean {
    return this.#leaders.isServed(id) && this.leader(id) !== undefined;
  }

  get hasParked(): boolean {
    return !this.parked.isEmpty;
  }

  standIn(id: ReplicaSetId): PartitionLeader | undefined {
    return this.parked.isEmpty || this.leader(id) !== undefined ? undefined : this.parked.standIn(this, id);
  }

  seekLeader(id: ReplicaSetId): PartitionLeader | undefined {
    const leader = this.leader(id);
    if (leader === undefined) this.#leaderSought?.(id);
    return leader;
  }

  /** Sets the function that is called when `seekLeader` finds no leader. */
  onLeaderSought(sought: (id: ReplicaSetId) => void): void {
    this.#leaderSought = sought;
  }

  /**
   * Returns the time since this broker learned of the leader of a replica set's present term; 0 if no leader is known.
   */
  ledForMs(id: ReplicaSetId): number {
    const leader = this.#leaders.leader(id);
    return leader === undefined ? 0 : this.#clock.monotonicMs() - leader.sinceMs;
  }

  /** Returns the replica sets whose last known leader is on a broker, even if that broker is not connected. */
  ledBy(nodeId: NodeId): ReadonlySet<ReplicaSetId> {
    return this.#leaders.ledBy(nodeId);
  }

  /** Returns the replica sets that are led by a connected broker other than the preferred one. */
  misplaced(): ReadonlySet<ReplicaSetId> {
    return this.#misplaced;
  }

  get newestGeneration(): number {
    return this.#metadata().groups.newestGeneration;
  }

  group(name: string): GroupInfo | undefined {
    return this.#metadata().groups.all.get(name);
  }

  groups(): readonly GroupInfo[] {
    return this.#sortedGroups.items;
  }

  watchMetadata(changed: (change: MetadataChange) => void): () => void {
    this.#metadataWatchers.add(changed);
    return () => this.#metadataWatchers.delete(changed);
  }

  watchGroups(changed: (names: readonly string[]) => void): () => void {
    this.#groupWatchers.add(changed);
    return () => this.#groupWatchers.delete(changed);
  }

  watch(changed: (change: ViewChange) => void, topic?: string): () => void {
    return this.#watchers.add(changed, topic);
  }

  /**
   * Sets the local replica of the metadata. The view is then not ready until this replica is current. Must be called
   * again when a blank replica has replaced a damaged one. Idempotent.
   */
  attachMetadata(replica: MetadataReplica): void {
    if (replica === this.#metadataReplica) return;
    this.#metadataReplica = replica;
    this.#ready = false;
  }

  /**
   * Updates the known leader of a replica set after the role, term, leader, `serving` or `failure` of this broker's
   * replica has changed.
   */
  onOwnReplica(replica: OwnRole): void {
    const { replicaSetId } = replica;
    const changed = this.#leaders.ownChanged(this.self, replica, this.#clock.monotonicMs());
    // A change in the metadata's replica can make the view ready. Watchers must be called then, even if no leader has
    // changed.
    if (changed || replicaSetId === METADATA_REPLICA_SET) this.#leadersChanged([replicaSetId]);
  }

  /**
   * Updates the known leaders after an announcement by another broker. `full` means that `list` contains all
   * leaderships of that broker.
   */
  onLeaderships(from: NodeId, list: readonly Leadership[], full: boolean): void {
    // Deleted replica sets are ignored. Otherwise, their rows could stay in the table forever. The leaderships of this
    // broker itself are known from its replicas, until they are parked.
    const known = list.filter((line) => !this.#machine.state.isDeleted(line.replicaSetId));
    const news = from === this.self ? known.filter(({ isParked }) => isParked) : known;
    const changed = this.#leaders.announced(from, news, full && from !== this.self, this.#clock.monotonicMs());
    if (changed.length > 0) this.#leadersChanged(changed);
    const parked = this.parked.announced(from, list, full);
    if (parked.length > 0) this.#leadersChangedInTurns(parked);
  }

  onPeerUp(nodeId: NodeId, incarnation: string, featureLevel: number): void {
    this.#links.up(nodeId, incarnation, featureLevel);
    this.#linkChanged(nodeId);
  }

  onPeerDown(nodeId: NodeId, why: "closed" | "silent" = "closed"): void {
    if (this.#links.down(nodeId, why)) this.#linkChanged(nodeId);
  }

  /** Sets the health of the disk of this broker or of another one. */
  onDiskHealth(nodeId: NodeId, health: DiskHealth): void {
    const isChanged = this.#disks.set(nodeId, health, this.#clock.monotonicMs());
    // A sick broker waits for the others to confirm their health.
    if (!isChanged && this.diskHealthOf(this.self) === "healthy") return;
    if (isChanged) this.#standInsChanged(nodeId);
    this.#watchers.notifySoon().concernsCluster = true;
    this.#version += 1;
  }

  /** Sets the health of the links of this broker or of another one. */
  onLinkHealth(nodeId: NodeId, health: LinkHealth): void {
    if (health === (this.#linkHealths.get(nodeId) ?? "intact")) return;
    this.#linkHealths.set(nodeId, health);
    this.#standInsChanged(nodeId);
    this.#watchers.notifySoon().concernsCluster = true;
    this.#version += 1;
  }

  #metadataChanged(change: MetadataChange): void {
    for (const changed of [...this.#metadataWatchers]) changed(change);
    const { all, brokers, replicaSets, groups } = change;
    // Watchers of topics, brokers and leaders are not called when only consumer groups have changed, which happens
    // often.
    if (groups.length === 0 || all || brokers || replicaSets.length > 0) this.#clusterChanged(change);
    if (groups.length > 0) this.#groupsChanged(groups);
  }

  #clusterChanged({ all, brokers, replicaSets, topics }: MetadataChange): void {
    const pending = this.#watchers.notifySoon();
    pending.all ||= all;
    pending.concernsCluster ||= all || brokers;
    if (all) this.#sortedTopics.reset();
    // A broker may have been drained or removed. One that has joined may be missing from old metadata.
    if (brokers) this.parked.keepOnly((nodeId) => this.broker(nodeId) !== undefined || this.isAlive(nodeId));
    if (brokers) for (const { nodeId } of this.#metadata().brokers.all.values()) this.#standInsChanged(nodeId);
    this.#sortedBrokers = undefined;
    for (const name of topics) {
      pending.concerned.add(name);
      if (isInternalTopic(name)) continue;
      pending.topics.add(name);
      this.#sortedTopics.changed(name);
    }
    const { queues } = this.#metadata();
    const queueChanges = queues.changedSince(this.#queuesVersion);
    this.#queuesVersion = queues.version;
    pending.concernsCluster ||= queueChanges === undefined;
    for (const { topic } of queueChanges ?? []) pending.concerned.add(topic);
    if (!all) return this.#setsChanged(replicaSets);
    const ids = this.#leaders.ids();
    const later = this.#lane === undefined ? [] : ids.splice(SETS_AT_ONCE);
    this.#setsChanged(ids);
    if (later.length > 0) void this.#lane?.each(later, (id) => this.#setsChanged([id]));
  }

  #setsChanged(ids: readonly ReplicaSetId[]): void {
    for (const id of ids) if (this.#machine.state.isDeleted(id)) this.#leaders.forget(id);
    this.#leadersChanged(ids);
  }

  #groupsChanged(names: readonly string[]): void {
    for (const name of names) this.#sortedGroups.changed(name);
    for (const changed of [...this.#groupWatchers]) changed(names);
  }

  #linkChanged(nodeId: NodeId): void {
    this.#watchers.notifySoon().concernsCluster = true;
    this.#leadersChangedInTurns([...this.#leaders.ledBy(nodeId), ...this.parked.of(nodeId)]);
  }

  #standInsChanged(nodeId: NodeId): void {
    if (this.hasParked) this.#leadersChangedInTurns([...this.parked.of(nodeId)]);
  }

  /** Uses no lane, because clients wait for these changes, and the lane of replication is full of elections then. */
  #leadersChangedInTurns(ids: readonly ReplicaSetId[], from = 0): void {
    const next = from + SETS_AT_ONCE;
    this.#leadersChanged(ids.slice(from, next));
    if (next < ids.length) this.#clock.soon(() => this.#leadersChangedInTurns(ids, next));
  }

  #leadersChanged(ids: Iterable<ReplicaSetId>): void {
    const pending = this.#watchers.notifySoon();
    for (const id of ids) {
      pending.leaders.add(id);
      const found = this.#metadata().topics.partitionOf(id);
      if (found !== undefined) pending.concerned.add(found.topic.name);
      pending.concernsCluster ||= id === METADATA_REPLICA_SET;
      const preferred = found?.partition.replicas[0]?.nodeId;
      const leader = this.leader(id)?.nodeId;
      if (preferred !== undefined && leader !== undefined && leader !== preferred) this.#misplaced.add(id);
      else this.#misplaced.delete(id);
    }
    this.#version += 1;
  }
}
