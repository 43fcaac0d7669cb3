import { QuireError } from "../../../src/base/errors.ts";
import type { ReplicaId, ReplicaSetId } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { MetadataMachine } from "../../../src/core/cluster/metadata/metadata-machine.ts";
import type { PaceLimits } from "../../../src/core/replica/pace-limits.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { ReplicaManagerOptions } from "../../../src/core/replica/replica-manager-options.ts";
import type { Committed, Proposal, StateMachine } from "../../../src/core/replica/replica-ports.ts";
import { isDamage } from "../../../src/core/storage/database/database.ts";
import type { Log } from "../../../src/core/storage/log.ts";
import type { ReplicaRecord, ReplicaStore } from "../../../src/core/storage/replica-store.ts";
import type { ReplicaManagerObserver } from "../../../src/node/create-replica-manager.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { DurableEntries } from "../checkers/durable-entries.ts";
import { DurableJournal } from "../checkers/durable-journal.ts";
import { type DurableDatabases, withSmallLogs } from "../checkers/durable-small-logs.ts";
import type { ReplicaSetChecker } from "../checkers/replica-set-checker.ts";
import { Violation } from "../checkers/violation.ts";
import { watchLog } from "../checkers/watch-log.ts";
import type { ClusterObserver } from "./cluster-observer.ts";

const LOW_PACE_LIMITS: PaceLimits = {
  directMax: 1,
  urgentCampaignsMax: 2,
  idleCampaignsMax: 1,
  probesMax: 1,
  openingBytesMax: 1,
};

export interface BrokerObserverOptions {
  readonly cluster: ClusterObserver;
  readonly process: SimProcess;
  readonly disk: DurableDatabases;
  readonly onCreated: (observer: BrokerObserver, replicas: LocalReplicaManager) => void;
}

/**
 * Observes one process of a broker. It wraps the ports of the replica manager and reports their use to the checkers, in
 * the order in which it happens: a call to a checker must never wait for another call. A process may die during an
 * event; what its code does in the rest of the event has no effect and is not reported.
 */
export class BrokerObserver implements ReplicaManagerObserver {
  readonly #options: BrokerObserverOptions;
  readonly #replicaIds = new Map<ReplicaSetId, ReplicaId>();
  readonly #observed = new Set<LocalReplica>();
  #replicas: LocalReplicaManager | undefined;
  #metadata: MetadataMachine | undefined;
  #violation: Violation | undefined;

  constructor(options: BrokerObserverOptions) {
    this.#options = options;
  }

  decorate(options: ReplicaManagerOptions): ReplicaManagerOptions {
    const { cluster, process, disk } = this.#options;
    const journal = new DurableJournal(disk, "/data/journal");
    return {
      ...options,
      // A run has too few partitions to reach the real limits.
      ...(process.world.random("pace").below(2) === 0 && { paceLimits: LOW_PACE_LIMITS }),
      store: this.#observedStore(options.store),
      machineFor: (id) => {
        const chosen = options.machineFor(id);
        this.#observeMachine(id, chosen.machine);
        return chosen;
      },
      logs: {
        open: (record, settings, callbacks) => this.#openLog(options, journal, [record, settings, callbacks]),
        setAside: (record) => options.logs.setAside(record),
        unload: async (record) => options.logs.unload?.(record),
        delete: async (record) => {
          this.#deleting(record);
          await options.logs.delete(record);
          cluster.replicasOnDisk(process.machine).delete(record.replicaId);
          cluster.findChecker(record.replicaSetId)?.removed(record.replicaId);
        },
      },
      peers: {
        queuedBytes: (to) => options.peers.queuedBytes(to),
        trackTransit: (to, withLarge) => options.peers.trackTransit?.(to, withLarge),
        takesRecords: (to) => options.peers.takesRecords(to),
        send: (to, envelope) => {
          if (process.isAlive)
            cluster.findChecker(envelope.replicaSetId)?.sent(envelope.from, envelope.to, envelope.message);
          return options.peers.send(to, envelope);
        },
      },
    };
  }

  created(replicas: LocalReplicaManager): void {
    const { process, onCreated } = this.#options;
    if (this.#replicas === undefined) process.onDeath(() => this.#stopped());
    // The broker has reopened its data folder.
    else if (process.isAlive) this.#stopped();
    this.#replicas = replicas;
    onCreated(this, replicas);
  }

  #stopped(): void {
    const { cluster } = this.#options;
    for (const { replicaSetId, replicaId } of this.#observed) cluster.findChecker(replicaSetId)?.stopped(replicaId);
    this.#observed.clear();
  }

  /** Checks all replicas of the process. @throws Violation */
  afterEvent(): void {
    if (this.#violation !== undefined) throw this.#violation;
    for (const replica of this.#replicas?.all() ?? []) {
      const checker = this.#options.cluster.findChecker(replica.replicaSetId);
      if (checker === undefined) continue;
      if (!this.#observed.has(replica)) this.#observeProposals(replica, checker);
      checker.observe(replica);
      this.#options.cluster.judge(checker);
      this.#options.cluster.options.tiers?.observeReplica(replica);
    }
  }

  #deleting({ replicaSetId, replicaId }: ReplicaRecord): void {
    const { cluster, process } = this.#options;
    if (process.isAlive && this.#metadata?.state.isDeleted(replicaSetId) === false)
      cluster.findChecker(replicaSetId)?.movedAway(replicaId);
  }

  #observeMachine(id: ReplicaSetId, machine: StateMachine): void {
    const { names, groups, queues, transactions, compaction, jobs, tiers, trims, producers } =
      this.#options.cluster.observersOf(id);
    if (machine instanceof MetadataMachine) {
      this.#metadata = machine;
      names.watch(machine);
      groups?.observeMetadata(machine);
      queues?.observeMetadata(machine);
      jobs?.observeMetadata(machine);
      tiers?.observeMetadata(machine);
      return;
    }
    trims.observe(id, machine);
    if (!(machine instanceof PartitionState)) return;
    producers.observe(id, machine);
    groups?.observePartition(id, machine);
    queues?.observePartition(id, machine);
    transactions?.observePartition(id, machine, this.#options.process);
    compaction?.observePartition(id, machine);
    jobs?.observePartition(id, machine);
    tiers?.observePartition(id, machine);
  }

  #observeProposals(replica: LocalReplica, checker: ReplicaSetChecker): void {
    const { cluster, process } = this.#options;
    const { world, queues, transactions, compaction, jobs } = cluster.observersOf(replica.replicaSetId);
    this.#observed.add(replica);
    const propose = replica.propose.bind(replica);
    replica.propose = (proposal, done, options) => {
      const atMs = world.nowMs;
      const refused = queues?.proposed(replica.replicaSetId, replica.term, proposal);
      transactions?.proposed(replica.replicaSetId, proposal);
      compaction?.proposed(proposal);
      jobs?.proposed(replica.replicaSetId, replica.term, proposal);
      propose(
        proposal,
        (outcome) => {
          if (outcome instanceof QuireError && outcome.reason !== "WRITE_OUTCOME_UNKNOWN") refused?.();
          if (process.isAlive) this.#answered(replica, checker, { ...proposal, atMs }, outcome);
          done(outcome);
        },
        options,
      );
    };
  }

  #answered(
    replica: LocalReplica,
    checker: ReplicaSetChecker,
    { kind, batch, atMs }: Proposal & { readonly atMs: number },
    outcome: Committed | Error,
  ): void {
    if (outcome instanceof Error || kind !== EntryKind.records) return;
    checker.observe(replica);
    const bodyCrc32 = batch?.crc32;
    const { baseOffset, term } = outcome;
    this.#options.cluster.options.trims.accepted(replica.replicaSetId, baseOffset, atMs);
    checker.acknowledged(bodyCrc32 === undefined ? { baseOffset, term } : { baseOffset, term, bodyCrc32 });
  }

  async #openLog(
    { logs, store }: ReplicaManagerOptions,
    journal: DurableJournal,
    [record, settings, callbacks]: Parameters<ReplicaManagerOptions["logs"]["open"]>,
  ): Promise<Log> {
    const { cluster, process, disk } = this.#options;
    const { machine } = process;
    const { replicaSetId, replicaId } = record;
    const checker = cluster.checkerOf(replicaSetId);
    this.#replicaIds.set(replicaSetId, replicaId);
    let durable: DurableEntries | undefined;
    const log = await logs.open(record, settings, {
      ...callbacks,
      onSynced: (last) => {
        // A log continues to write to a file that was lost while it was open. The disk cannot find these entries, so
        // the checker uses what the log reports.
        const through = cluster.isDiskDamaged(machine) ? last : durable?.synced(last);
        if (process.isAlive && through !== undefined) checker.synced(replicaId, through);
        callbacks.onSynced(last);
      },
    });
    durable = new DurableEntries({
      log,
      folder: `/data/logs/${replicaSetId}-${replicaId}`,
      disk: withSmallLogs(disk),
      journal: { journal, record },
    });
    const hardState = await store.hardState(replicaSetId);
    const snapshots = (await store.snapshots(replicaSetId)).map(({ index }) => index);
    cluster.replicasOnDisk(machine).set(replicaId, record);
    const { logStart: start, lastIndex, termRuns, doubt } = log;
    const isInDoubt = doubt !== undefined;
    checker.started(replicaId, {
      broker: machine.name,
      start,
      lastIndex,
      termRuns: [...termRuns],
      isInDoubt,
      mayHideLoss: cluster.mayHideLoss(machine),
      hardState,
      snapshots,
    });
    cluster.logOpened(machine);
    this.#observeLog(log, record, durable);
    return log;
  }

  #observeLog(log: Log, { replicaSetId, replicaId }: ReplicaRecord, durable: DurableEntries): void {
    const { cluster, process } = this.#options;
    const checker = cluster.checkerOf(replicaSetId);
    const replica = (): LocalReplica | undefined => {
      const found = process.isAlive ? this.#replicas?.get(replicaSetId) : undefined;
      return found?.replicaId === replicaId ? found : undefined;
    };
    watchLog(log, {
      id: replicaId,
      checker,
      durable,
      isAlive: () => process.isAlive,
      isLeader: () => replica()?.role === "leader",
      observe: () => {
        const found = replica();
        if (found !== undefined) checker.observe(found);
      },
    });
  }

  /** While one copy of a database is intact, a write may fail, but not because of damage. */
  readonly #writeFailed = (error: unknown): never => {
    const { cluster, process } = this.#options;
    if (isDamage(error) && !cluster.areDatabasesDamaged(process.machine)) {
      this.#violation ??= new Violation({
        invariant: "damage to one copy of the database fails no write",
        subject: process.machine.name,
        expected: "the write succeeds in the other copy",
        actual: error.message,
        evidence: [],
      });
    }
    throw error;
  };

  #observedStore(store: ReplicaStore): ReplicaStore {
    const report = (id: ReplicaSetId, saved: (checker: ReplicaSetChecker, replica: ReplicaId) => void): void => {
      const [checker, replica] = [this.#options.cluster.findChecker(id), this.#replicaIds.get(id)];
      if (checker !== undefined && replica !== undefined && this.#options.process.isAlive) saved(checker, replica);
    };
    return {
      replicas: () => store.replicas(),
      createReplica: (record, initial) => store.createReplica(record, initial),
      saveReplica: (record) => store.saveReplica(record).catch(this.#writeFailed),
      removeReplica: (id) => store.removeReplica(id),
      hardState: (id) => store.hardState(id),
      saveHardState: async (id, hardState) => {
        await store.saveHardState(id, hardState).catch(this.#writeFailed);
        report(id, (checker, replica) => checker.hardStateSaved(replica, hardState));
      },
      snapshots: (id, isWanted) => store.snapshots(id, isWanted),
      saveSnapshot: async (id, snapshot, keep) => {
        await store.saveSnapshot(id, snapshot, keep).catch(this.#writeFailed);
        report(id, (checker, replica) => checker.snapshotsSaved(replica, [snapshot.index, ...keep]));
      },
      largestSnapshotBytes: (id) => store.largestSnapshotBytes(id),
      logPages: (only) => store.logPages(only),
      hasLogPages: (logKey) => store.hasLogPages(logKey),
      saveLogPages: (logKey, changes) => store.saveLogPages(logKey, changes).catch(this.#writeFailed),
      get: (key) => store.get(key),
      put: (key, value) => store.put(key, value),
      verify: () => store.verify(),
      lastWrite: () => store.lastWrite(),
      watchWrites: (written) => store.watchWrites(written),
      close: () => store.close(),
    };
  }
}
