import { QuireError } from "../../../src/base/errors.ts";
import { METADATA_REPLICA_SET, type ReplicaId, type ReplicaSetId } from "../../../src/base/ids.ts";
import type { Configuration } from "../../../src/core/consensus/types.ts";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { ReplicaRecord } from "../../../src/core/storage/replica-store.ts";
import type { Actor } from "../../../src/testing/kernel/event-queue.ts";
import type { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { DurableDatabases } from "../checkers/durable-small-logs.ts";
import { whyUnsettled } from "../checkers/final-agreement.ts";
import { finalReplica } from "../checkers/final-replica.ts";
import type { FinalReplica } from "../checkers/observations.ts";
import { ReplicaSetChecker } from "../checkers/replica-set-checker.ts";
import type { World } from "../kernel/world.ts";
import { BrokerObserver } from "./broker-observer.ts";
import { replicasBySet } from "./cluster-state.ts";
import type { CompactionObserver } from "./compaction/compaction-observer.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { JobsObserver } from "./jobs/jobs-observer.ts";
import { isOfWorkload } from "./mix/feature.ts";
import type { PartitionNames } from "./partition-names.ts";
import type { Plan } from "./plan.ts";
import type { ProducerObserver } from "./producer-observer.ts";
import type { QueueObserver } from "./queues/queue-observer.ts";
import type { TierObserver } from "./tiers/tier-observer.ts";
import type { TransactionObserver } from "./transactions/transaction-observer.ts";
import type { TrimObserver } from "./trim-observer.ts";

export interface ClusterObserverOptions {
  readonly world: World;
  readonly plan: Plan;
  readonly names: PartitionNames;
  readonly trims: TrimObserver;
  readonly producers: ProducerObserver;
  /** Undefined in a run without consumer groups. */
  readonly groups: GroupObserver | undefined;
  /** Undefined in a run without queue groups. */
  readonly queues: QueueObserver | undefined;
  /** Undefined in a run without transactions. */
  readonly transactions: TransactionObserver | undefined;
  /** Undefined in a run without a compacted topic. */
  readonly compaction: CompactionObserver | undefined;
  /** Undefined in a run without `--jobs`. */
  readonly jobs: JobsObserver | undefined;
  /** Undefined in a run without a store. */
  readonly tiers: TierObserver | undefined;
}

/** Reports everything that happens in the brokers to the checkers of their replica sets. */
export class ClusterObserver {
  /**
   * A loss that no broker could notice has broken an invariant of a replica set. The guarantees no longer hold, and
   * only the history of the clients is checked. A deceptive fault alone does not set this.
   */
  isDeceived = false;
  readonly options: ClusterObserverOptions;
  readonly #checkers = new Map<ReplicaSetId, ReplicaSetChecker>();
  readonly #brokers = new Map<Actor, BrokerObserver>();
  readonly #damaged = new Set<Machine>();
  /** The disks that have deceived their brokers, with the boot of the machine in which their notes are complete. */
  readonly #deceivers = new Map<Machine, string | undefined>();
  /** The boot of each machine in which its broker has last opened a log, and so has written its notes. */
  readonly #notedBoots = new Map<Machine, string>();
  readonly #withoutDatabase = new Set<Machine>();
  readonly #replicasOnDisk = new Map<Machine, Map<ReplicaId, ReplicaRecord>>();
  #mayHaveForked = false;

  constructor(options: ClusterObserverOptions) {
    this.options = options;
  }

  get elections(): number {
    let sum = 0;
    for (const checker of this.#checkers.values()) sum += checker.elections;
    return sum;
  }

  get movedReplicas(): number {
    let sum = 0;
    for (const checker of this.#checkers.values()) sum += checker.movedReplicas;
    return sum;
  }

  /** Of all replica sets that have ever committed an entry. */
  configurations(): Configuration[] {
    return [...this.#checkers.values()].flatMap(({ configuration }) => configuration ?? []);
  }

  /** Observes a process of a broker until its death. `onCreated` gets its replica manager. */
  observe(
    process: SimProcess,
    disk: DurableDatabases,
    onCreated: (replicas: LocalReplicaManager) => void,
  ): BrokerObserver {
    return new BrokerObserver({
      cluster: this,
      process,
      disk,
      onCreated: (broker, replicas) => {
        this.#brokers.set(process, broker);
        onCreated(replicas);
        process.onDeath(() => this.#brokers.delete(process));
      },
    });
  }

  /** Checks the replicas that the event of an actor may have changed. @throws Violation */
  afterEvent(actor: Actor): void {
    if (!this.isDeceived) this.#brokers.get(actor)?.afterEvent();
  }

  /** @throws Violation that of the checker, unless a deceptive disk explains it */
  judge({ violation, isMisled }: ReplicaSetChecker): void {
    if (violation === undefined || this.isDeceived) return;
    // W disks that take lost entries for torn ones also agree that nothing is missing.
    const isOutvoted = this.options.plan.mode === "beyond" && this.#deceivers.size > 0;
    if (!isMisled && !isOutvoted) throw violation;
    this.isDeceived = true;
    this.options.world.log("checks", `a hidden loss ends most checks: ${violation.invariant}: ${violation.subject}`);
  }

  /** Returns the options without the observers of other workloads, which do not know the partition's records. */
  observersOf(id: ReplicaSetId): ClusterObserverOptions {
    const { plan, names, queues, transactions, compaction, jobs } = this.options;
    const topic = names.get(id)?.split("/")[0];
    const has = (workload: string): boolean => topic === undefined || isOfWorkload(plan, workload, topic);
    return {
      ...this.options,
      queues: has("queues") ? queues : undefined,
      transactions: has("transactions") ? transactions : undefined,
      compaction: has("compaction") ? compaction : undefined,
      jobs: has("jobs") ? jobs : undefined,
    };
  }

  findChecker(id: ReplicaSetId): ReplicaSetChecker | undefined {
    return this.#checkers.get(id);
  }

  checkerOf(id: ReplicaSetId): ReplicaSetChecker {
    let checker = this.#checkers.get(id);
    if (checker === undefined) {
      const { world, names } = this.options;
      const cutPolicy = id === METADATA_REPLICA_SET ? "state" : "records";
      checker = new ReplicaSetChecker({
        name: () => names.describe(id),
        now: () => world.nowMs,
        cutPolicy,
        isSyncDeferred: false,
      });
      this.#checkers.set(id, checker);
    }
    return checker;
  }

  /** The replicas on the disk of a machine. */
  replicasOnDisk(machine: Machine): Map<ReplicaId, ReplicaRecord> {
    return this.#replicasOnDisk.getOrInsertComputed(machine, () => new Map());
  }

  /** A disk has lost or changed some of its data. */
  diskDamaged(machine: Machine): void {
    this.#damaged.add(machine);
  }

  /** A disk has lost data without an error. @param path the file, if it is known */
  diskDeceives(machine: Machine, path?: string): void {
    if (path?.endsWith("/ends") === true) this.#deceivers.set(machine, undefined);
    else if (!this.#deceivers.has(machine))
      this.#deceivers.set(machine, this.#notedBoots.get(machine) ?? machine.bootId);
  }

  logOpened(machine: Machine): void {
    this.#notedBoots.set(machine, machine.bootId);
  }

  /** The notes on the ends of logs are not synced, so an earlier or later power loss can take the only evidence. */
  mayHideLoss(machine: Machine): boolean {
    return this.#deceivers.has(machine) && this.#deceivers.get(machine) !== machine.bootId;
  }

  /** Both copies of a database are damaged, so its writes may fail. */
  databasesDamaged(machine: Machine): void {
    this.#withoutDatabase.add(machine);
  }

  areDatabasesDamaged(machine: Machine): boolean {
    return this.#withoutDatabase.has(machine);
  }

  isDiskDamaged(machine: Machine): boolean {
    return this.#damaged.has(machine);
  }

  /** Whether a log could not be read because of a damaged disk. */
  isDamage(error: unknown): boolean {
    if (!(error instanceof QuireError) || this.#damaged.size === 0) return false;
    return error.reason === "LOG_CORRUPT" || (error.reason === "REPLICA_FAILED" && this.isDamage(error.cause));
  }

  /** A disk was put back to an older state, with its terms and votes. */
  diskWentBack(machine: Machine, rollback: { readonly isWitnessed: boolean }): void {
    this.#mayHaveForked ||= !rollback.isWitnessed;
    for (const { replicaSetId, replicaId } of this.#replicasOnDisk.get(machine)?.values() ?? [])
      this.#checkers.get(replicaSetId)?.wentBack(replicaId, rollback);
  }

  /** A broker gives up its entries, because the others have continued from a disk that went back in time. */
  historyGivenUp(): void {
    this.isDeceived ||= this.#mayHaveForked;
  }

  /** A disk was wiped or replaced. */
  diskLost(machine: Machine): void {
    for (const { replicaSetId, replicaId } of this.#replicasOnDisk.get(machine)?.values() ?? [])
      this.#checkers.get(replicaSetId)?.diskLost(replicaId);
    this.#replicasOnDisk.delete(machine);
    this.#withoutDatabase.delete(machine);
  }

  /**
   * Reads and compares all logs. Returns false if an entry was written meanwhile, because leaders write the time now
   * and then.
   * @throws Violation
   */
  async checkFinalState(managers: readonly LocalReplicaManager[], openRequests: readonly string[]): Promise<boolean> {
    for (const [id, replicas] of replicasBySet(managers)) {
      const checker = this.#checkers.get(id);
      const finals: FinalReplica[] = [];
      for (const replica of replicas) finals.push(await finalReplica(replica));
      if (whyUnsettled(finals) !== undefined) return false;
      checker?.checkFinalState(finals, openRequests);
      if (checker !== undefined) this.judge(checker);
    }
    return true;
  }
}
