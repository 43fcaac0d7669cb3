import assert from "node:assert/strict";
import { KIB } from "../../../src/base/limits.js";
import { tierLimits } from "../../../src/core/broker/tiers/tiers-port.js";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.js";
import { SimNetwork } from "../../../src/testing/network/sim-network.js";
import { checkHistory } from "../checkers/check-history.js";
import type { AnomalyName } from "../checkers/client-history.js";
import { unexpectedError, Violation } from "../checkers/violation.js";
import { World } from "../kernel/world.js";
import { BrokenLink } from "./broken-link.js";
import { ClusterObserver } from "./cluster-observer.js";
import { describeReplicas, hasRecovered, mayHaveHalted, whyClusterUnsettled } from "./cluster-state.js";
import { CompactionClients } from "./compaction/compaction-clients.js";
import { CompactionObserver } from "./compaction/compaction-observer.js";
import { createBrokers } from "./create-brokers.js";
import { createWorkload } from "./create-workload.js";
import { PARTITION_MS_MAX } from "./fault-actions.js";
import { FaultInjector } from "./fault-injector.js";
import { FinalReads } from "./final-reads.js";
import { GroupClients } from "./group-clients.js";
import { GroupObserver } from "./group-observer.js";
import { HistoryRecorder } from "./history-recorder.js";
import { JobsClients } from "./jobs/jobs-clients.js";
import { JobsObserver } from "./jobs/jobs-observer.js";
import { LongOutage } from "./long-outage.js";
import { countPairs } from "./mix/coverage.js";
import { ClusterChanges } from "./operations/cluster-changes.js";
import { bringBack, loseBroker } from "./operations/lose-broker.js";
import { whyOperationsUnfinished } from "./operations/unfinished-operations.js";
import { Operator } from "./operator.js";
import { PartitionNames } from "./partition-names.js";
import { isTimeCertain, type Plan, type PlanOptions } from "./plan.js";
import { planOf } from "./plan-of.js";
import { ProducerObserver } from "./producer-observer.js";
import { QueueClients } from "./queues/queue-clients.js";
import { QueueObserver } from "./queues/queue-observer.js";
import type { SimBroker } from "./sim-broker.js";
import { type SimClient, timingOptions } from "./sim-client.js";
import type { Ending, Goal, ProtocolClients } from "./simulated-protocol.js";
import { addTally, emptyTally, type Tally } from "./tally.js";
import { TierObserver } from "./tiers/tier-observer.js";
import { tierOperator } from "./tiers/tier-operator.js";
import { TransactionClients } from "./transactions/transaction-clients.js";
import { TransactionObserver } from "./transactions/transaction-observer.js";
import { TrimObserver } from "./trim-observer.js";
import { UnreadRot } from "./unread-rot.js";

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

/** The time limit for each step after the faults, at the default pace. */
const SETTLE_MS = 120_000;
const STEP_MS = 1_000;
/**
 * Longer than the time until leaders write the time for the last time: an eighth of the expiry time of producers, and
 * one check by the slowest clock.
 */
const LAST_TIME_ENTRY_MS = 150_000;

/** These anomalies must not happen even after a disk has deceived its broker. */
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
    const groupObserver = new GroupObserver(now, onViolation);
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
    this.clients = [...createWorkload({ world, network, plan, brokers, recorder }), ...others, ...this.#finishers];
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
  get #isPlain(): boolean {
    const other =
      this.queues ?? this.transactions ?? this.compaction ?? this.protocols[0] ?? this.jobs ?? this.plan.tiers;
    return other === undefined;
  }

  /** The brokers whose disks a fault has damaged. */
  get damagedBrokers(): ReadonlySet<SimBroker> {
    return this.#faults.keeper.damaged;
  }

  /** The clients that go on after the faults, until they have processed all records. */
  get #finishers(): SimClient[] {
    const finishers = [this.queues, this.transactions, this.compaction].flatMap(
      (workload) => workload?.finishers ?? [],
    );
    const others = [...this.protocols, this.jobs].flatMap((workload) => workload?.clients ?? []);
    return [...this.groups.clients, ...finishers, ...others];
  }

  async #run(): Promise<void> {
    for (const broker of this.brokers) broker.start();
    for (const client of [this.operator.client, ...this.clients]) client.start();
    const parts = [this.operator, ...this.protocols, this.jobs];
    if (!(await this.#until(() => parts.every((part) => part?.isReady !== false))))
      throw this.#timeout("the cluster starts and the topics are created");
    this.#faults.start();
    const brokenLink = new BrokenLink(this);
    // The runs of the other workloads are so short that the check of the status would be a large part of them.
    if (this.#isPlain) brokenLink.start();
    this.#changes?.client.start();
    await this.world.run(this.world.nowMs + this.plan.faultsMs);
    this.#faults.end();
    await brokenLink.checkAndMend();
    await this.#addLongOutage();
    const finalReads = new FinalReads(this);
    await this.#settle(finalReads);
    finalReads.record();
    const verdict = checkHistory(this.recorder.history());
    this.tally.acknowledged = verdict.acknowledged;
    this.tally.read = verdict.read;
    const first = verdict.violations.find(({ invariant }) => !this.observer.isDeceived || NEVER_ALLOWED.has(invariant));
    if (first !== undefined) throw first;
    if (!this.observer.isDeceived) this.transactions?.observer.check();
  }

  /** A quarter of the runs with only producers, readers and consumer groups end their faults with a long outage. */
  async #addLongOutage(): Promise<void> {
    const { mode, operations } = this.plan;
    const random = this.world.random("long outage");
    if (mode !== "within" || !this.#isPlain || operations !== undefined || !random.oneIn(4)) return;
    // The timers that end earlier partitions would end this one too.
    await this.world.run(this.world.nowMs + PARTITION_MS_MAX * this.plan.pace);
    // A cluster that does not recover from the other faults is reported afterwards.
    if (
      await this.#until(
        () => this.brokers.every(({ routing }) => routing?.view.ready) && hasRecovered(this.#managers()),
      )
    )
      await new LongOutage(this, random).run();
  }

  /**
   * Lets the cluster settle after the faults and compares all logs. In the mode `beyond`, the cluster may have halted.
   */
  async #settle(finalReads: FinalReads): Promise<void> {
    const clients = [this.operator.client, ...this.clients.filter((client) => !this.#finishers.includes(client))];
    const mustServe = this.plan.mode === "within";
    const lost = this.#changes && (await this.#settleOperations(this.#changes, mustServe));
    this.groups.faultsEnded();
    this.queues?.faultsEnded();
    this.transactions?.faultsEnded();
    this.compaction?.faultsEnded();
    for (const clients of this.protocols) clients.faultsEnded();
    this.jobs?.faultsEnded();
    for (const client of clients) client.end();
    const isAnswered = await this.#until(() => clients.every(({ isDone }) => isDone));
    if (mustServe && !isAnswered && !mayHaveHalted(this.#managers()))
      throw this.#timeout("every request is answered or refused");
    for (const protocol of this.protocols) {
      await protocol.settle(this.#ending(mustServe));
      // The later workloads check that no client has left anything behind.
      for (const client of protocol.clients) client.end();
      for (const client of protocol.clients) client.crash();
    }
    if (this.plan.groups.length > 0) await this.#settleGroups(mustServe);
    if (this.queues !== undefined) await this.#settleQueues(this.queues, mustServe);
    if (this.transactions !== undefined) await this.#settleTransactions(this.transactions, mustServe);
    if (this.compaction !== undefined) await this.#settleCompaction(this.compaction, mustServe);
    await this.#reachGoals(this.jobs?.goals(), mustServe);
    for (const client of [...clients, ...this.#finishers]) client.crash();
    await this.#reachGoals(this.observer.options.tiers?.goals(), mustServe);
    finalReads.start();
    const isRead = await this.#until(
      () => finalReads.isDone,
      mustServe || this.transactions === undefined ? SETTLE_MS : SETTLE_MS / 8,
    );
    if (!mustServe) return;
    if (!isRead && mayHaveHalted(this.#managers())) {
      this.tally.halted += 1;
      return;
    }
    if (!isRead) throw this.#timeout("every partition has a leader and can be read");
    // The comparison of the replicas needs all members, so an empty machine takes the lost broker's node id.
    if (lost !== undefined) bringBack(lost);
    // This wait would be a third of a run with queue groups or transactions, and the other runs check what happens in
    // it.
    if (this.#isPlain) await this.world.run(this.world.nowMs + LAST_TIME_ENTRY_MS * this.plan.pace);
    await this.#reachGoals([["sick brokers return by themselves", () => this.#faults.sickDisks.stillSick()]], true);
    while (!(await this.#compareReplicas()));
    await this.#verifyAfterRot(new UnreadRot(this, { isQuiet: this.#isPlain }));
  }

  async #verifyAfterRot(rot: UnreadRot): Promise<void> {
    await this.#during(rot.start());
    const isOver = await this.#until(() => rot.isOver && whyClusterUnsettled(this.#managers()) === undefined);
    rot.check();
    if (!isOver) throw this.#timeout("every broker verifies and repairs its stored data");
  }

  /** Waits, while the clients still work, until all moves and removals are complete. Returns a lost broker. */
  async #settleOperations(changes: ClusterChanges, mustServe: boolean): Promise<SimBroker | undefined> {
    changes.faultsEnded();
    const why = (): string | undefined =>
      changes.client.isDone ? whyOperationsUnfinished(this.brokers) : "the last operation has not ended";
    const isSettled = await this.#until(() => why() === undefined, mustServe ? SETTLE_MS : SETTLE_MS / 8);
    if (!isSettled && mustServe && !mayHaveHalted(this.#managers()))
      throw this.#timeout(`changes to the cluster end (${why()})`);
    changes.client.crash();
    return isSettled && mustServe ? await loseBroker(this, this.#ending(mustServe)) : undefined;
  }

  /** Waits until all consumer groups have processed all records, then until their members have left. */
  async #settleGroups(mustServe: boolean): Promise<void> {
    const { groups } = this;
    const isSettled = await this.#until(
      () => groups.whyUnsettled() === undefined,
      mustServe ? SETTLE_MS : SETTLE_MS / 4,
    );
    const mayBeHalted = (): boolean => !mustServe || mayHaveHalted(this.#managers());
    if (!isSettled && !mayBeHalted())
      throw this.#timeout(`consumer groups settle (${groups.whyUnsettled()})`, groups.observer.lastEvents());
    groups.end();
    const haveLeft = await this.#until(() => groups.clients.every(({ isDone }) => isDone));
    if (!haveLeft && !mayBeHalted())
      throw this.#timeout("all members leave their consumer groups", groups.observer.lastEvents());
  }

  /** Waits until all queue groups have finished the jobs that are due, then until their workers have closed. */
  async #settleQueues(queues: QueueClients, mustServe: boolean): Promise<void> {
    const isSettled = await this.#until(
      () => queues.whyUnsettled() === undefined,
      mustServe ? SETTLE_MS : SETTLE_MS / 4,
    );
    const mayBeHalted = (): boolean => !mustServe || mayHaveHalted(this.#managers());
    const { why, events } = queues.whyUnsettled() ?? {};
    if (!isSettled && !mayBeHalted()) throw this.#timeout(`queue groups finish their jobs (${why})`, events);
    for (const client of queues.finishers) client.end();
    const haveClosed = await this.#until(() =>
      queues.finishers.every(({ isDone, process }) => isDone || process === undefined),
    );
    if (!haveClosed && !mayBeHalted()) throw this.#timeout("all workers close");
    if (isSettled && haveClosed) queues.observer.checkAtEnd();
  }

  /**
   * Waits until the groups have processed all records, then until their clients have closed. No transaction may stay
   * open or committing.
   */
  async #settleTransactions({ observer, finishers }: TransactionClients, mustServe: boolean): Promise<void> {
    const waitFor = async (why: () => string | undefined): Promise<void> => {
      const isSettled = await this.#until(() => why() === undefined, mustServe ? SETTLE_MS : SETTLE_MS / 8);
      if (!isSettled && mustServe && !mayHaveHalted(this.#managers()))
        throw this.#timeout(`transactions end (${why()})`);
    };
    await waitFor(() => observer.whyUnsettled());
    for (const client of finishers) client.end();
    await waitFor(() =>
      finishers.every(({ isDone, process }) => isDone || process === undefined)
        ? observer.whyUnsettled()
        : "a client has not closed",
    );
  }

  /** Waits until compaction has done its work, and all readers have arrived at the last writes. */
  async #settleCompaction(compaction: CompactionClients, mustServe: boolean): Promise<void> {
    compaction.writersEnded();
    const isSettled = await this.#until(
      () => compaction.unfinished().length === 0,
      mustServe ? SETTLE_MS : SETTLE_MS / 4,
    );
    if (!this.observer.isDeceived) compaction.observer.check();
    if (isSettled || !mustServe || mayHaveHalted(this.#managers())) return;
    throw this.#timeout(
      `compaction removes all replaced records, and readers reach the end (${compaction.unfinished().join(", ")})`,
    );
  }

  #ending(mustServe: boolean): Ending {
    return {
      reach: (goals) => this.#reachGoals(goals, mustServe),
      until: (condition) => this.#until(condition, mustServe ? SETTLE_MS : SETTLE_MS / 8),
      timeout: (claim) => this.#timeout(claim),
      mayBeHalted: () => !mustServe || mayHaveHalted(this.#managers()),
      isDeceived: () => this.observer.isDeceived,
      areClocksSteady: this.tally.faults["clock rate"] === undefined,
    };
  }

  async #reachGoals(goals: Iterable<Goal> | undefined, mustServe: boolean): Promise<void> {
    for (const [claim, obstacles] of goals ?? []) {
      if (await this.#until(() => obstacles().length === 0, mustServe ? SETTLE_MS : SETTLE_MS / 8)) continue;
      if (!mustServe || mayHaveHalted(this.#managers())) return;
      throw this.#timeout(`${claim} (${obstacles().join("; ")})`);
    }
  }

  /**
   * Returns false if it must be repeated: reading a log can reveal damage, after which the replica copies the log from
   * the others.
   */
  async #compareReplicas(): Promise<boolean> {
    if (!(await this.#until(() => whyClusterUnsettled(this.#managers()) === undefined)))
      throw this.#timeout("all replicas have the same entries");
    try {
      return await this.#during(this.observer.checkFinalState(this.#managers(), this.recorder.openSends()));
    } catch (error) {
      if (this.observer.isDamage(error)) return false;
      throw error;
    }
  }

  /** Runs the simulation until `condition` holds. Returns false if the time is up. */
  async #until(condition: () => boolean, withinMs = SETTLE_MS): Promise<boolean> {
    const end = this.world.nowMs + withinMs * this.plan.pace;
    while (!condition()) {
      if (this.world.nowMs >= end) return false;
      await this.world.run(this.world.nowMs + STEP_MS * this.plan.pace);
    }
    return true;
  }

  /** Runs the simulation until `work` has ended. */
  async #during<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const done = work.finally(() => {
      isDone = true;
    });
    done.catch(() => undefined);
    if (!(await this.#until(() => isDone))) throw this.#timeout("all logs can be read");
    return await done;
  }

  #managers(): LocalReplicaManager[] {
    return this.brokers.flatMap(({ replicas }) => (replicas === undefined ? [] : [replicas]));
  }

  #timeout(condition: string, events: readonly string[] = []): Violation {
    const managers = this.#managers();
    const unsettled = whyClusterUnsettled(managers);
    return new Violation({
      invariant: "the cluster serves again after the faults",
      subject: condition,
      expected: `within ${(SETTLE_MS * this.plan.pace) / 1_000} simulated seconds`,
      actual: `it has not happened${unsettled === undefined ? "" : `; ${unsettled}`}`,
      evidence: [...events, ...describeReplicas(managers)],
    });
  }
}
