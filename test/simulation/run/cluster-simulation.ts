import assert from "node:assert/strict";
import { KIB } from "../../../src/base/limits.ts";
import { tierLimits } from "../../../src/core/broker/tiers/tiers-port.ts";
import { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { checkHistory } from "../checkers/check-history.ts";
import type { AnomalyName } from "../checkers/client-history.ts";
import { unexpectedError, Violation } from "../checkers/violation.ts";
import { World } from "../kernel/world.ts";
import { Aftermath, SETTLE_MS, timeoutOf } from "./aftermath/aftermath.ts";
import { Waits } from "./aftermath/waits.ts";
import { BrokenLink } from "./broken-link.ts";
import { ClusterObserver } from "./cluster-observer.ts";
import { areAllLinked, hasRecovered, managersOf } from "./cluster-state.ts";
import { CompactionClients } from "./compaction/compaction-clients.ts";
import { CompactionObserver } from "./compaction/compaction-observer.ts";
import { createBrokers } from "./create-brokers.ts";
import { createWorkload } from "./create-workload.ts";
import { PARTITION_MS_MAX } from "./fault-actions.ts";
import { FaultInjector } from "./fault-injector.ts";
import { FinalReads } from "./final-reads.ts";
import { GroupClients } from "./group-clients.ts";
import { GroupObserver } from "./group-observer.ts";
import { HistoryRecorder } from "./history-recorder.ts";
import { JobsClients } from "./jobs/jobs-clients.ts";
import { JobsObserver } from "./jobs/jobs-observer.ts";
import { LongOutage } from "./long-outage.ts";
import { countPairs } from "./mix/coverage.ts";
import { ClusterChanges } from "./operations/cluster-changes.ts";
import { Operator } from "./operator.ts";
import { PartitionNames } from "./partition-names.ts";
import { isTimeCertain, type Plan, type PlanOptions } from "./plan.ts";
import { planOf } from "./plan-of.ts";
import { ProducerObserver } from "./producer-observer.ts";
import { QueueClients } from "./queues/queue-clients.ts";
import { QueueObserver } from "./queues/queue-observer.ts";
import type { SimBroker } from "./sim-broker.ts";
import { type SimClient, timingOptions } from "./sim-client.ts";
import type { ProtocolClients, Workload } from "./simulated-protocol.ts";
import { addTally, emptyTally, type Tally } from "./tally.ts";
import { TierObserver } from "./tiers/tier-observer.ts";
import { tierOperator } from "./tiers/tier-operator.ts";
import { TransactionClients } from "./transactions/transaction-clients.ts";
import { TransactionObserver } from "./transactions/transaction-observer.ts";
import { TrimObserver } from "./trim-observer.ts";

export interface ClusterSimulationOptions extends PlanOptions {
  readonly seed: number;
  /** How many of the last lines of the trace are kept. */
  readonly linesMax?: number;
}

export interface Outcome {
  readonly hash: string;
  readonly tally: Tally;
  readonly violation: Violation | undefined;
  /** The last lines of the trace. */
  readonly lines: readonly string[];
}

const STEP_MS = 1_000;

/** These anomalies must not happen even after a loss that no broker could notice. */
const NEVER_ALLOWED: ReadonlySet<string> = new Set<AnomalyName>(["invented", "altered"]);

/** One run of a cluster with its clients: the faults of the plan, then a time without faults, and the final checks. */
export class ClusterSimulation {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plan: Plan;
  readonly recorder: HistoryRecorder;
  readonly observer: ClusterObserver;
  readonly operator: Operator;
  readonly brokers: readonly SimBroker[];
  /** The producers and readers, and all clients of consumer groups and queue groups. */
  readonly clients: readonly SimClient[];
  readonly groups: GroupClients;
  readonly queues: QueueClients | undefined;
  readonly transactions: TransactionClients | undefined;
  readonly compaction: CompactionClients | undefined;
  readonly protocols: readonly ProtocolClients[];
  readonly jobs: JobsClients | undefined;
  /** All of the above that the run has. */
  readonly workloads: readonly Workload[];
  readonly tally = emptyTally();
  readonly #faults: FaultInjector;
  readonly #changes: ClusterChanges | undefined;

  constructor({ seed, linesMax = 0, ...options }: ClusterSimulationOptions) {
    const world = new World({ seed, trace: { linesMax } });
    this.world = world;
    this.plan = planOf(world, options);
    this.network = new SimNetwork(world, world.random("network"));
    this.recorder = new HistoryRecorder(world);
    const { plan, network, recorder } = this;
    for (const { name, retention } of plan.topics) if (retention !== undefined) recorder.allowTrim(name);
    const now = (): number => world.nowMs;
    const onViolation = (violation: Violation): void => {
      if (!this.observer.isDeceived) world.fail(violation);
    };
    const names = new PartitionNames();
    const groupObserver = new GroupObserver(now, onViolation, { isMixed: plan.mix !== undefined });
    const queueObserver = plan.queues && new QueueObserver({ world, plan, names, recorder, onViolation });
    const transactionObserver =
      plan.transactions && new TransactionObserver({ world, plan: plan.transactions, names, recorder, onViolation });
    const compactionObserver = plan.compaction && new CompactionObserver(world, plan, names);
    const jobsObserver = plan.jobs && new JobsObserver({ world, plan, names, onViolation });
    const tiers = plan.tiers && new TierObserver({ world, plan: plan.tiers, onViolation });
    this.observer = new ClusterObserver({
      world,
      plan,
      names,
      trims: new TrimObserver({ plan, names, recorder, now, onViolation }),
      producers: new ProducerObserver(names, onViolation),
      groups: plan.groups.length > 0 ? groupObserver : undefined,
      queues: queueObserver,
      transactions: transactionObserver,
      compaction: compactionObserver,
      jobs: jobsObserver,
      tiers,
    });
    this.brokers = createBrokers(this, () => this.#faults.keeper);
    const brokers = this.addresses;
    this.operator = new Operator({ world, network, plan, brokers, recorder });
    const connect = { ...timingOptions(plan.pace, 30_000), readAheadBytes: 64 * KIB, adminTimeoutMs: 15_000 };
    this.groups = new GroupClients({
      world,
      network,
      plans: plan.groups,
      pace: plan.pace,
      brokers,
      connect,
      recorder,
      observer: groupObserver,
    });
    this.queues =
      plan.queues &&
      queueObserver &&
      new QueueClients({ world, network, plan: plan.queues, brokers, connect, recorder, observer: queueObserver });
    const isReady = (): boolean => this.operator.isReady;
    this.transactions =
      plan.transactions &&
      transactionObserver &&
      new TransactionClients({
        world,
        network,
        plan: plan.transactions,
        brokers,
        connect,
        observer: transactionObserver,
        isReady,
      });
    this.compaction =
      plan.compaction &&
      compactionObserver &&
      new CompactionClients({
        world,
        network,
        plan: plan.compaction,
        brokers,
        connect,
        observer: compactionObserver,
        isReady,
      });
    const surroundings = {
      world,
      network,
      brokers: this.brokers,
      isReady,
      isTimeCertain: isTimeCertain(plan),
      isTimeInDoubt: () => plan.wrongClock !== undefined && !areAllLinked(this.brokers),
      onViolation,
    };
    this.protocols = plan.protocols.map(({ createClients }) => createClients(surroundings));
    this.jobs =
      plan.jobs &&
      jobsObserver &&
      new JobsClients({ world, network, plan: plan.jobs, brokers, connect, observer: jobsObserver });
    const others = [
      ...(this.queues?.senders ?? []),
      ...(this.transactions?.others ?? []),
      ...(this.compaction?.writers ?? []),
    ];
    if (tiers !== undefined) others.push(tierOperator(this, tiers));
    const workloads = [this.groups, this.queues, this.transactions, this.compaction, ...this.protocols, this.jobs];
    this.workloads = workloads.filter((workload) => workload !== undefined);
    const finishers = this.workloads.flatMap(({ clients }) => clients);
    this.clients = [...createWorkload({ world, network, plan, brokers, recorder }), ...others, ...finishers];
    const twin = this.clients.find(({ name }, at) => this.clients.findIndex((other) => other.name === name) < at);
    assert(twin === undefined, `only one client is called ${twin?.name}`);
    this.#faults = new FaultInjector(this);
    this.#changes = plan.operations && new ClusterChanges(this, this.#faults.keeper, plan.operations);
    world.afterEvent = (actor) => this.observer.afterEvent(actor);
  }

  async run(): Promise<Outcome> {
    let violation: Violation | undefined;
    const realLimits = { ...tierLimits };
    Object.assign(tierLimits, this.plan.tiers?.limits);
    try {
      await this.#run();
    } catch (thrown) {
      violation = thrown instanceof Violation ? thrown : unexpectedError(thrown);
    }
    Object.assign(tierLimits, realLimits);
    const { world, tally, groups } = this;
    tally.events = world.events;
    tally.simulatedMs = world.nowMs;
    if (this.observer.isDeceived) tally.protocol["hidden losses"] = 1;
    tally.elections = this.observer.elections;
    tally.movedReplicas = this.observer.movedReplicas;
    tally.merged = this.observer.options.producers.mergedEntries;
    tally.handled = groups.observer.processedRecords;
    tally.commits = groups.observer.commits;
    this.queues?.observer.addTo(tally);
    this.transactions?.observer.addTo(tally);
    this.compaction?.observer.addTo(tally);
    for (const clients of this.protocols) {
      const own = emptyTally();
      clients.addTo(own);
      addTally(tally, own);
    }
    Object.assign(tally.jobs, this.observer.options.jobs?.figures);
    Object.assign(tally.tiers, this.observer.options.tiers?.figures);
    if (this.plan.mix !== undefined) countPairs(this.plan.mix, tally);
    return { hash: world.trace.hash, tally, violation, lines: world.trace.lines() };
  }

  get addresses(): string[] {
    return this.brokers.map(({ address }) => address);
  }

  /** Whether the run has only producers, readers and consumer groups, and no object store. */
  get isPlain(): boolean {
    const other =
      this.queues ?? this.transactions ?? this.compaction ?? this.protocols[0] ?? this.jobs ?? this.plan.tiers;
    return other === undefined;
  }

  /** The brokers whose disks a fault has damaged. */
  get damagedBrokers(): ReadonlySet<SimBroker> {
    return this.#faults.keeper.damaged;
  }

  async #run(): Promise<void> {
    await this.#start();
    this.#faults.start();
    const brokenLink = new BrokenLink(this);
    brokenLink.start();
    this.#changes?.client.start();
    await this.world.run(this.world.nowMs + this.plan.faultsMs);
    this.#faults.end();
    // In a mixed run, the link stays broken until the workloads have finished.
    if (this.isPlain) await brokenLink.checkAndMend();
    await this.#addLongOutage();
    const finalReads = new FinalReads(this);
    await new Aftermath(this, { faults: this.#faults, brokenLink, changes: this.#changes }).run(finalReads);
    finalReads.record();
    const verdict = checkHistory(this.recorder.history());
    this.tally.acknowledged = verdict.acknowledged;
    this.tally.read = verdict.read;
    const first = verdict.violations.find(({ invariant }) => !this.observer.isDeceived || NEVER_ALLOWED.has(invariant));
    if (first !== undefined) throw first;
    if (!this.observer.isDeceived) this.transactions?.observer.check();
  }

  async #start(): Promise<void> {
    const { brokers, plan } = this;
    for (const broker of brokers) broker.start();
    // The further brokers of a machine join first, so that they get replicas too.
    const further = brokers.slice(plan.brokers, plan.brokers + (plan.furtherBrokers?.length ?? 0));
    for (const broker of further) broker.join();
    if (!(await this.#until(() => further.every(({ routing }) => routing?.view.ready))))
      throw timeoutOf(this, "the further brokers of the machines join");
    for (const client of [this.operator.client, ...this.clients]) client.start();
    const parts = [this.operator, ...this.protocols, this.jobs];
    if (!(await this.#until(() => parts.every((part) => part?.isReady !== false))))
      throw timeoutOf(this, "the cluster starts and the topics are created");
  }

  /** A quarter of the runs with only producers, readers and consumer groups end their faults with a long outage. */
  async #addLongOutage(): Promise<void> {
    const { mode, operations } = this.plan;
    const random = this.world.random("long outage");
    if (mode !== "within" || !this.isPlain || operations !== undefined || !random.oneIn(4)) return;
    // The timers that end earlier partitions would end this one too.
    await this.world.run(this.world.nowMs + PARTITION_MS_MAX * this.plan.pace);
    // A cluster that does not recover from the other faults is reported afterwards.
    if (
      await this.#until(
        () => this.brokers.every(({ routing }) => routing?.view.ready) && hasRecovered(managersOf(this.brokers)),
      )
    )
      await new LongOutage(this, random).run();
  }

  /** Runs the simulation until `condition` holds. Returns false if the time is up. */
  #until(condition: () => boolean): Promise<boolean> {
    return new Waits(this.world, STEP_MS * this.plan.pace).until(condition, SETTLE_MS * this.plan.pace);
  }
}
