import { Slots } from "../../base/algorithms/slots.ts";
import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaId, type ReplicaSetId } from "../../base/ids.ts";
import type { Counter } from "../../base/ports.ts";
import type { CoreOptions } from "../consensus/types.ts";
import type { LogSettings } from "../storage/log.ts";
import type { Parking, ReplicaRecord } from "../storage/replica-store.ts";
import { KnownReplicas, refuseOlder } from "./known-replicas.ts";
import type { LeadershipClaim } from "./leadership-claims.ts";
import { LinkEvents } from "./link-events.ts";
import { MessageDelivery } from "./message-delivery.ts";
import { hasOtherVoters, openReplica, setAside } from "./open-replica.ts";
import { PACE_LIMITS } from "./pace-limits.ts";
import { isParked, ParkedReplicas } from "./parked-replicas.ts";
import type { LocalReplica } from "./replica.ts";
import type { ReplicaManagerOptions } from "./replica-manager-options.ts";
import type {
  Replica,
  ReplicaEnvelope,
  ReplicaManager,
  ReplicaSpec,
  ReplicasWatcher,
  WatchedReplicas,
} from "./replica-ports.ts";
import { ReplicaTasks } from "./replica-tasks.ts";
import { ReplicaTicker } from "./replica-ticker.ts";
import { ReplicationBudget } from "./replication-budget.ts";
import { ReplicationDelays } from "./replication-delays.ts";
import { UnsyncedShare } from "./unsynced-bytes.ts";

const STOPS_MAX = 16;

/**
 * Manages all replicas of this broker: opens, ticks, stops and removes them, and passes them the events of the links to
 * other brokers.
 */
export class LocalReplicaManager implements ReplicaManager, WatchedReplicas {
  readonly parked = new ParkedReplicas();
  readonly #options: ReplicaManagerOptions;
  readonly #core: CoreOptions;
  readonly #replicas = new Map<ReplicaSetId, LocalReplica>();
  readonly #tasks = new ReplicaTasks();
  /**
   * The newest log settings of each replica set. They may change while its log is being opened, and a damaged log is
   * opened again later.
   */
  readonly #logSettings = new Map<ReplicaSetId, LogSettings>();
  /** The replicas that wait for `remove`. Their logs are still open. */
  readonly #halted = new Map<ReplicaSetId, LocalReplica>();
  /** The specs of the replicas that are open, or that `reopen` has failed to open. */
  readonly #specs = new Map<ReplicaSetId, ReplicaSpec>();
  readonly #watchers: ReplicasWatcher[] = [];
  readonly #delivery: MessageDelivery;
  readonly #links: LinkEvents;
  readonly #ticker: ReplicaTicker;
  readonly #known: KnownReplicas;
  readonly #budget: ReplicationBudget;
  readonly #openingBytes: Slots;
  readonly #delays: ReplicationDelays;
  readonly #electionsWon: Counter;
  readonly #failures: Counter;
  #isStopped = false;

  constructor(options: ReplicaManagerOptions) {
    const { core, random, clock, tickMs, store, paceLimits: limits = PACE_LIMITS } = options;
    this.#options = options;
    this.#core = { ...core, random: (bound) => random.below(bound) };
    const isDown = (nodeId: NodeId): boolean => this.#links.down.has(nodeId);
    this.#ticker = new ReplicaTicker({ ...options, limits, isDown });
    this.#delivery = new MessageDelivery(options, {
      replicas: this.#replicas,
      parked: this.parked,
      ticker: this.#ticker,
      isDown,
      limits,
    });
    this.#links = new LinkEvents({
      replicas: this.#replicas,
      self: options.self,
      peers: options.peers,
      inbox: this.#delivery.inbox,
      ticker: this.#ticker,
      limits,
      clock,
      tickMs,
      electionTicks: core.electionTicks,
    });
    this.#known = new KnownReplicas(store);
    this.#budget = new ReplicationBudget(core.inflightBytesMax, options.fillPace);
    this.#openingBytes = new Slots(limits.openingBytesMax);
    this.#delays = new ReplicationDelays(options);
    this.#electionsWon = options.metrics.counter("quire_elections_won_total", {});
    this.#failures = options.metrics.counter("quire_replicas_failed_total", {});
  }

  get(id: ReplicaSetId): LocalReplica | undefined {
    return this.#replicas.get(id);
  }

  all(): Iterable<LocalReplica> {
    return this.#replicas.values();
  }

  /** Whether the disk has a replica of this set that is neither open nor being opened or removed. */
  async isClosed(id: ReplicaSetId): Promise<boolean> {
    const isKnown = (await this.#known.get(id)) !== undefined;
    return isKnown && !this.#replicas.has(id) && !this.#halted.has(id) && !this.#tasks.has(id);
  }

  watchAll(watcher: ReplicasWatcher): void {
    this.#watchers.push(watcher);
  }

  /** See `FillPace.committed`. */
  committed(bytes: number, tookMs: number): void {
    this.#budget.fill?.committed(bytes, tookMs);
  }

  /** The number of replicas that need ticks. */
  get awake(): number {
    return this.#ticker.awake;
  }

  start(spec: ReplicaSpec): Promise<LocalReplica> {
    this.update(spec.replicaSetId, spec.logSettings);
    const running = this.#replicas.get(spec.replicaSetId);
    if (running !== undefined && running.replicaId === spec.replicaId && !this.#tasks.has(spec.replicaSetId))
      return Promise.resolve(running);
    return this.#enqueue(spec.replicaSetId, () => this.#open(spec));
  }

  /**
   * Runs `openAll`, and starts no elections of idle replica sets meanwhile. They would slow the opening, for which
   * clients wait. After a restart of all brokers, they would also address replicas that are not open yet, and the
   * first broker to open a replica would lead it instead of the preferred one.
   *
   * A leader cannot sleep while a member's replica is closed. Its heartbeats would slow that member's start, which
   * would keep even more leaders awake.
   */
  whileOpening(openAll: () => Promise<void>): Promise<void> {
    this.#ticker.pauseIdleElections(true);
    return openAll().finally(() => this.#ticker.pauseIdleElections(false));
  }

  update(id: ReplicaSetId, logSettings: LogSettings): void {
    this.#logSettings.set(id, logSettings);
    const replica = this.#replicas.get(id);
    if (replica === undefined) return;
    replica.log.configure(logSettings);
    // Retention may have visited the replica since its topic changed, and seen the former segment age.
    this.#changed(replica);
  }

  /** The number of open replicas. */
  get size(): number {
    return this.#replicas.size;
  }

  /** Returns all replicas on this broker's disk. */
  async stored(): Promise<readonly ReplicaRecord[]> {
    return [...(await this.#known.all())];
  }

  /** Learns the parked replicas from the disk. The others, and those that `isIntact` refuses, must be opened. */
  async loadParked(isIntact: (record: ReplicaRecord) => boolean): Promise<void> {
    for (const record of await this.#known.all()) {
      if (!isParked(record) || !isIntact(record)) continue;
      this.parked.add(record);
      await this.#options.logs.unload?.(record);
    }
  }

  /** Closes a settled replica at once, and keeps its row until the next `start`. Returns undefined if it is busy. */
  park(replica: LocalReplica, parking: Parking): Promise<void> | undefined {
    const { replicaSetId, replicaId } = replica;
    if (this.#isStopped || this.#replicas.get(replicaSetId) !== replica || this.#tasks.has(replicaSetId))
      return undefined;
    const row = { replicaSetId, replicaId, parking };
    this.#specs.delete(replicaSetId);
    this.#logSettings.delete(replicaSetId);
    const closed = this.#close(replicaSetId);
    this.parked.add(row);
    const save = async (): Promise<void> => {
      await closed;
      // The journal may then have the only copy of its last entries.
      if (replica.log.failureAtClose !== undefined) throw replica.log.failureAtClose;
      await this.#options.logs.unload?.(row);
      await this.#known.save(row);
    };
    return this.#tasks.track(replicaSetId, save());
  }

  /** Campaigns without waiting for a leader, which a replica that was parked cannot have. */
  campaign(replica: LocalReplica): void {
    this.#ticker.skipTimeout(replica);
  }

  halt(id: ReplicaSetId): void {
    this.parked.delete(id);
    this.#specs.delete(id);
    const replica = this.#forget(id);
    if (replica === undefined) return;
    this.#halted.set(id, replica);
    replica.halt();
  }

  remove(id: ReplicaSetId): Promise<void> {
    this.#logSettings.delete(id);
    return this.#enqueue(id, () => this.#remove(id));
  }

  /** Like `remove`, but `keep` may move the closed log away first. */
  discard(id: ReplicaSetId, keep: () => Promise<void>): Promise<void> {
    return this.#enqueue(id, () => this.#remove(id, keep));
  }

  /** Closes a replica, runs `whileClosed`, and opens the replica again. Does nothing if it was never opened. */
  reopen(id: ReplicaSetId, whileClosed?: () => Promise<void>): Promise<void> {
    return this.#enqueue(id, () => this.#reopen(id, whileClosed));
  }

  /**
   * Passes a message from another broker to the replica that it is addressed to. Drops the message if that replica is
   * not open on this broker (except a first pre-vote), or if the disk has no room for the records in the
   * message.
   */
  receive(from: NodeId, envelope: ReplicaEnvelope, position = 0): void {
    if (!this.#isStopped) this.#delivery.inbox.receive(from, envelope, position);
  }

  peerUp(nodeId: NodeId): void {
    this.#links.peerUp(nodeId);
  }

  peerDown(nodeId: NodeId): void {
    this.#links.peerDown(nodeId);
  }

  /** Moves the election of a replica set ahead of those of idle ones, because a client waits for its leader. */
  seekLeader(id: ReplicaSetId): void {
    const replica = this.#replicas.get(id);
    if (replica === undefined) return;
    replica.soughtMs = this.#options.clock.monotonicMs();
    this.#ticker.review(replica);
  }

  /** Returns a replica set that is not open here although other brokers have sent it messages, the oldest first. */
  takeAwaited(): ReplicaSetId | undefined {
    return this.#delivery.early.takeAwaited();
  }

  brokerRemoved(nodeId: NodeId): void {
    this.#delays.forget(nodeId);
  }

  /** Handles another broker's report on the replica sets that it leads. */
  onLeadershipClaims(broker: NodeId, claims: readonly LeadershipClaim[], isComplete: boolean): void {
    this.#links.onClaims({ broker, claims, isComplete });
  }

  /**
   * Stops all replicas, several at a time. If some fail to stop, the others are still stopped, and the first error is
   * thrown at the end.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#ticker.stop();
    this.#links.stop();
    this.#delivery.inbox.clear();
    this.#budget.fill?.stop();
    await this.#tasks.settled();
    const replicas = [...this.#replicas.values(), ...this.#halted.values()];
    const errors: unknown[] = [];
    const workers = Array.from({ length: STOPS_MAX }, async () => {
      for (let replica = replicas.pop(); replica !== undefined; replica = replicas.pop())
        await replica.stop().catch((error) => errors.push(error));
    });
    await Promise.all(workers);
    this.#replicas.clear();
    if (errors.length > 0) throw errors[0];
  }

  #enqueue<T>(id: ReplicaSetId, task: () => Promise<T>): Promise<T> {
    return this.#tasks.add(id, async () => {
      try {
        if (this.#isStopped) throw new QuireError("SHUTTING_DOWN", "this broker is stopping");
        return await task();
      } finally {
        this.#delivery.early.take(id);
      }
    });
  }

  async #remove(id: ReplicaSetId, keep?: () => Promise<void>): Promise<void> {
    const { logger, logs, store, memory } = this.#options;
    this.halt(id);
    const replica = this.#halted.get(id);
    this.#halted.delete(id);
    // The data is deleted even if the replica does not stop cleanly.
    await replica
      ?.stop()
      .catch((error: unknown) =>
        logger.warn({ replicaSetId: id, error }, "a replica to be removed did not stop cleanly"),
      );
    const record = await this.#known.get(id);
    if (record === undefined) return;
    await keep?.();
    await logs.delete(record);
    await store.removeReplica(id);
    memory?.removed(record);
    this.#known.delete(id);
  }

  #forget(id: ReplicaSetId): LocalReplica | undefined {
    const replica = this.#replicas.get(id);
    if (replica === undefined) return undefined;
    this.#replicas.delete(id);
    this.#ticker.setTicking(replica, false);
    for (const watcher of this.#watchers) watcher.removed(replica);
    this.#links.forget(replica);
    return replica;
  }

  readonly #changed = (replica: Replica): void => {
    if (this.#replicas.get(replica.replicaSetId) !== replica) return;
    for (const watcher of this.#watchers) watcher.changed(replica);
  };

  async #open(spec: ReplicaSpec): Promise<LocalReplica> {
    const { replicaSetId, replicaId } = spec;
    const former = this.#replicas.get(replicaSetId);
    if (former?.replicaId === replicaId) return former;
    const known = await this.#known.get(replicaSetId);
    refuseOlder(spec, known);
    if (former !== undefined) await this.#remove(replicaSetId);
    // The row must not outlive the first change of the log.
    if (known?.parking !== undefined) await this.#known.save({ replicaSetId, replicaId: known.replicaId });
    const { peers, store, logs, logger, machineFor, unsynced, memory } = this.#options;
    const preferredLeader = known?.replicaId === replicaId ? undefined : this.#preferredLeaderOf(spec);
    const isForgetful = (await memory?.isForgetful(spec)) ?? false;
    const replica: LocalReplica = await openReplica({
      spec,
      known: await this.#known.get(replicaSetId),
      preferredLeader,
      isForgetful,
      store,
      logs,
      peers,
      ...machineFor(replicaSetId),
      clock: this.#options.clock,
      logger,
      electionsWon: this.#electionsWon,
      // Clients wait until all brokers have applied a change of the cluster metadata.
      core: replicaSetId === METADATA_REPLICA_SET ? { ...this.#core, announcesCommits: true } : this.#core,
      // The cluster metadata has its own budget, because it must not wait for records.
      budget: replicaSetId === METADATA_REPLICA_SET ? new ReplicationBudget(this.#core.inflightBytesMax) : this.#budget,
      openingBytes: this.#openingBytes,
      delays: this.#delays,
      frames: this.#options,
      unsynced: replicaSetId === METADATA_REPLICA_SET ? undefined : unsynced && new UnsyncedShare(unsynced),
      events: {
        ticking: (self, isNeeded) => this.#setTicking(self, isNeeded),
        leadershipChanged: (self) => this.#onLeadershipChanged(self),
        changed: this.#changed,
        transferring: () => this.#links.reportReturns(replica),
        reconfigured: (self) => this.#links.reportDownMembers(self),
        failed: (self, why) => this.#onFailed(self, spec, why),
      },
    }).catch(async (error: unknown) => {
      this.parked.delete(replicaSetId);
      await this.#known.refresh(replicaSetId);
      throw error;
    });
    this.#known.add(spec);
    this.#specs.set(replicaSetId, spec);
    memory?.opened(replica, isForgetful);
    replica.log.configure(this.#logSettings.get(replicaSetId) ?? spec.logSettings);
    assert(!this.#replicas.has(replicaSetId), "a replica set has one replica per broker");
    this.#replicas.set(replicaSetId, replica);
    this.parked.delete(replicaSetId);
    this.#changed(replica);
    this.#setTicking(replica, replica.ticking);
    for (const nodeId of this.#links.down) replica.step({ kind: "peer-down", nodeId });
    this.#delivery.opened(replicaSetId);
    if (preferredLeader === replicaId) this.#options.clock.soon(() => this.#campaignFirst(replica));
    return replica;
  }

  /**
   * Gives the preferred leader of a new replica set its first tick early. The creation of replicas is paced already.
   */
  #campaignFirst(replica: LocalReplica): void {
    const { isCampaignDue, campaignAttempts } = replica.consensus;
    if (!isCampaignDue || campaignAttempts > 0 || this.#isStopped) return;
    replica.tick();
    this.#ticker.review(replica);
  }

  /** Returns the preferred leader of a new replica set: the first voter, unless its broker is down or sick. */
  #preferredLeaderOf({ initial }: ReplicaSpec): ReplicaId | undefined {
    const [first] = initial.voters;
    if (first === undefined || this.#links.down.has(first.nodeId)) return undefined;
    return (this.#options.diskHealthOf?.(first.nodeId) ?? "healthy") === "healthy" ? first.replicaId : undefined;
  }

  #onLeadershipChanged(replica: Replica): void {
    if (replica.role === "leader" && !replica.serving) this.#links.reportDownMembers(replica);
    this.#options.leadershipChanged(replica);
  }

  #onFailed(replica: Replica, spec: ReplicaSpec, { isLogDamaged }: { isLogDamaged: boolean }): void {
    this.#failures.add();
    this.#setTicking(replica, false);
    this.#options.leadershipChanged(replica);
    if (!isLogDamaged || !hasOtherVoters(replica)) return;
    const id = spec.replicaSetId;
    // The other replicas have the entries of the damaged log.
    const replaceLog = async (): Promise<void> => {
      if (this.#replicas.get(id) !== replica) return;
      await this.#close(id);
      await setAside(this.#options, spec);
      if (this.#options.staysClosed?.(id) !== true) await this.#open(spec);
    };
    this.#enqueue(id, replaceLog).catch((error: unknown) =>
      this.#options.logger.error(
        { replicaSetId: spec.replicaSetId, replicaId: spec.replicaId, error },
        "a replica with a damaged log could not be opened again",
      ),
    );
  }

  async #reopen(id: ReplicaSetId, whileClosed: (() => Promise<void>) | undefined): Promise<void> {
    if (this.parked.get(id) !== undefined) return this.parked.onNeeded(id);
    const spec = this.#specs.get(id);
    if (spec === undefined) return;
    await this.#close(id);
    await whileClosed?.();
    await this.#open(spec);
  }

  async #close(id: ReplicaSetId): Promise<void> {
    const replica = this.#forget(id);
    const stopped = replica?.stop();
    if (replica !== undefined && replica.failure === undefined) this.#options.leadershipChanged(replica);
    await stopped;
  }

  /** Starts or stops the ticks of a replica. Does nothing if the replica was replaced or removed. */
  #setTicking(self: Replica, isNeeded: boolean): void {
    const replica = this.#replicas.get(self.replicaSetId);
    if (replica === undefined || replica !== self) return;
    this.#ticker.setTicking(replica, isNeeded);
    if (isNeeded) this.#links.reportReturns(replica);
  }
}
