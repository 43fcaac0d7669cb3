import type { LocalReplicaManager } from "../../../../src/core/replica/replica-manager.ts";
import { Violation } from "../../checkers/violation.ts";
import type { BrokenLink } from "../broken-link.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import { describeReplicas, managersOf, mayHaveHalted, whyClusterUnsettled } from "../cluster-state.ts";
import type { FaultInjector } from "../fault-injector.ts";
import type { FinalReads } from "../final-reads.ts";
import type { ClusterChanges } from "../operations/cluster-changes.ts";
import { bringBack, loseBroker } from "../operations/lose-broker.ts";
import { whyOperationsUnfinished } from "../operations/unfinished-operations.ts";
import { isSplitForGood } from "../rollbacks.ts";
import type { SimBroker } from "../sim-broker.ts";
import { type Ending, EVERY_BROKER, type Goal, obstacleOf, stillWorking } from "../simulated-protocol.ts";
import { UnreadRot } from "../unread-rot.ts";
import { LastingFaults } from "./lasting-faults.ts";
import { Waits } from "./waits.ts";

/** The time limit for each goal, at the default pace. */
export const SETTLE_MS = 120_000;
/** The limit in a run that may have halted. */
const HALTED_MS = SETTLE_MS / 6;
const STEP_MS = 250;
/**
 * Longer than the time until leaders write the time for the last time: an eighth of the expiry time of producers, and
 * one check by the slowest clock.
 */
const LAST_TIME_ENTRY_MS = 150_000;

interface AftermathParts {
  readonly faults: FaultInjector;
  readonly brokenLink: BrokenLink;
  readonly changes: ClusterChanges | undefined;
}

/**
 * The time after the faults. The workloads reach their goals, in some runs while faults last outside a core. Then the
 * whole cluster is healed, and all logs are compared.
 */
export class Aftermath {
  readonly #simulation: ClusterSimulation;
  readonly #parts: AftermathParts;
  readonly #waits: Waits;
  readonly #lasting: LastingFaults;
  readonly #ending: Ending;
  /** Resolves when no fault lasts any more. */
  #healed: Promise<void> = Promise.resolve();
  /** The workloads that have not finished, and those of them that wait for every broker. */
  #unfinished = 0;
  #parked = 0;

  constructor(simulation: ClusterSimulation, parts: AftermathParts) {
    this.#simulation = simulation;
    this.#parts = parts;
    this.#waits = new Waits(simulation.world, STEP_MS * simulation.plan.pace);
    this.#lasting = new LastingFaults(simulation, parts);
    this.#ending = {
      reach: (goals) => this.#reach(goals),
      until: (condition) => this.#until(condition),
      timeout: (claim) => timeoutOf(simulation, claim),
      mayBeHalted: () => this.#mayBeHalted(),
      isDeceived: () => simulation.observer.isDeceived,
      areClocksSteady: simulation.tally.faults["clock rate"] === undefined,
      hasClockJumped: simulation.tally.faults["clock jump"] !== undefined,
    };
  }

  /** @throws Violation */
  async run(finalReads: FinalReads): Promise<void> {
    const { changes, brokenLink } = this.#parts;
    changes?.faultsEnded();
    this.#lasting.start();
    const isWhole = !this.#lasting.isOn && !brokenLink.isBroken;
    // Moves and removals need every broker too. If they can, they end while the clients still work.
    let lost = isWhole ? await this.#endOperations() : undefined;
    const finished = this.#finishWorkloads();
    this.#healed = isWhole ? this.#healed : this.#healAfter(finished);
    await this.#waits.all([finished, this.#healed]);
    if (!isWhole) lost = await this.#endOperations();
    if (!(await this.#readAll(finalReads))) return;
    // The comparison of the replicas needs all members, so an empty machine takes the lost broker's node id.
    if (lost !== undefined) bringBack(lost);
    await this.#compareAndVerify();
  }

  /** In the mode `beyond`, and after a loss that nobody could notice, the cluster may halt. */
  get #mustServe(): boolean {
    return this.#simulation.plan.mode === "within" && !this.#simulation.observer.isDeceived;
  }

  #mayBeHalted(): boolean {
    return !this.#mustServe || mayHaveHalted(this.#managers()) || isSplitForGood(this.#simulation.brokers);
  }

  /** Waits until all moves and removals are complete, and then tests a rebuild. Returns a broker that is still lost. */
  async #endOperations(): Promise<SimBroker | undefined> {
    const { changes } = this.#parts;
    if (changes === undefined) return undefined;
    const why = (): string | undefined =>
      changes.client.isDone ? whyOperationsUnfinished(this.#simulation.brokers) : "the last operation has not ended";
    const haveEnded = await this.#reach([["changes to the cluster end", obstacleOf(why)]]);
    changes.client.crash();
    return haveEnded && this.#mustServe ? await loseBroker(this.#simulation, this.#ending) : undefined;
  }

  /** The workloads finish side by side, because each one keeps the cluster busy until it has. */
  async #finishWorkloads(): Promise<void> {
    const { operator, clients, workloads, observer } = this.#simulation;
    const finishers = workloads.flatMap((workload) => workload.clients);
    const others = [operator.client, ...clients.filter((client) => !finishers.includes(client))];
    for (const workload of workloads) workload.faultsEnded();
    for (const client of others) client.end();
    await this.#reach([["every request is answered or refused", () => stillWorking(others)]]);
    this.#unfinished = workloads.length;
    await this.#waits.all(
      workloads.map(async (workload) => {
        try {
          await workload.settle(this.#ending);
        } finally {
          this.#unfinished -= 1;
        }
        // Other workloads check that no client has left anything behind.
        for (const client of workload.clients) client.end();
        for (const client of workload.clients) client.crash();
      }),
    );
    for (const client of others) client.crash();
    await this.#reach(observer.options.tiers?.goals() ?? []);
  }

  /** Ends the lasting faults when the workloads have got as far as they can without every broker. */
  async #healAfter(finished: Promise<void>): Promise<void> {
    const { brokenLink } = this.#parts;
    let isFinished = false;
    const finish = (): void => {
      isFinished = true;
    };
    void finished.then(finish, finish);
    const isIdle = (): boolean => isFinished || (this.#parked > 0 && this.#parked === this.#unfinished);
    await this.#waits.until(() => isIdle() || this.#lasting.lacksQuorum(), Number.POSITIVE_INFINITY);
    if (isFinished) await finished;
    const hasServed = isIdle();
    this.#lasting.end({ hasServed });
    if (hasServed) await brokenLink.checkAndMend();
    else brokenLink.mend();
  }

  /** Returns false if the run ends here, because the cluster has halted or may have. */
  async #readAll(finalReads: FinalReads): Promise<boolean> {
    finalReads.start();
    const isRead = await this.#reach([
      ["every partition has a leader and can be read", () => (finalReads.isDone ? [] : ["a read waits"])],
    ]);
    if (this.#mustServe && !isRead) this.#simulation.tally.halted += 1;
    return this.#mustServe && isRead;
  }

  async #compareAndVerify(): Promise<void> {
    const simulation = this.#simulation;
    const { world, plan, isPlain } = simulation;
    // This wait would be a third of a run with queue groups or transactions, and the other runs check what happens in
    // it.
    if (isPlain) await world.run(world.nowMs + LAST_TIME_ENTRY_MS * plan.pace);
    await this.#reach([["sick brokers return by themselves", () => this.#parts.faults.sickDisks.stillSick()]]);
    // Partitions can be read although the cluster metadata has halted.
    const unsettled = obstacleOf(() => whyClusterUnsettled(this.#managers()));
    if (!(await this.#reach([["all replicas have the same entries", unsettled]]))) {
      simulation.tally.halted += 1;
      return;
    }
    while (this.#mustServe && !(await this.#compareReplicas()));
    if (!this.#mustServe) return;
    const rot = new UnreadRot(simulation, { isQuiet: isPlain });
    await this.#during(rot.start());
    const isOver = await this.#until(() => rot.isOver && whyClusterUnsettled(this.#managers()) === undefined);
    rot.check();
    if (!isOver) throw timeoutOf(simulation, "every broker verifies and repairs its stored data");
  }

  /**
   * Returns false if it must be repeated: reading a log can reveal damage, after which the replica copies the log from
   * the others.
   */
  async #compareReplicas(): Promise<boolean> {
    const { observer, recorder } = this.#simulation;
    const isSettled = await this.#until(() => whyClusterUnsettled(this.#managers()) === undefined);
    if (!this.#mustServe) return false;
    if (!isSettled) throw timeoutOf(this.#simulation, "all replicas have the same entries");
    try {
      return await this.#during(observer.checkFinalState(this.#managers(), recorder.openSends()));
    } catch (error) {
      if (observer.isDamage(error)) return false;
      throw error;
    }
  }

  /** Returns false if a halt excuses a goal. The later ones are then left out. @throws Violation */
  async #reach(goals: Iterable<Goal>): Promise<boolean> {
    for (const [claim, obstacles, evidence] of goals) {
      if (claim === EVERY_BROKER[0]) await this.#park();
      if (await this.#until(() => obstacles().length === 0)) continue;
      if (this.#mayBeHalted()) return false;
      throw timeoutOf(this.#simulation, `${claim} (${obstacles().join("; ")})`, evidence?.());
    }
    return true;
  }

  async #park(): Promise<void> {
    this.#parked += 1;
    await this.#healed;
    this.#parked -= 1;
  }

  #until(condition: () => boolean): Promise<boolean> {
    return this.#waits.until(condition, (this.#mustServe ? SETTLE_MS : HALTED_MS) * this.#simulation.plan.pace);
  }

  /** Runs the simulation until `work` has ended. */
  async #during<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const done = work.finally(() => {
      isDone = true;
    });
    done.catch(() => undefined);
    if (!(await this.#until(() => isDone))) throw timeoutOf(this.#simulation, "all logs can be read");
    return await done;
  }

  #managers(): LocalReplicaManager[] {
    return managersOf(this.#simulation.brokers);
  }
}

/** Returns the violation for a goal that was not reached in time. */
export function timeoutOf(
  { brokers, plan }: ClusterSimulation,
  claim: string,
  events: readonly string[] = [],
): Violation {
  const managers = managersOf(brokers);
  const lasting = brokers.flatMap(({ machine, lastingFault }) =>
    lastingFault === undefined ? [] : `${machine.name} stays ${lastingFault}`,
  );
  const reasons = lasting.length > 0 ? lasting : (whyClusterUnsettled(managers) ?? []);
  return new Violation({
    invariant: "the cluster serves again after the faults",
    subject: claim,
    expected: `within ${(SETTLE_MS * plan.pace) / 1_000} simulated seconds`,
    actual: ["it has not happened", reasons].flat().join("; "),
    evidence: [...events, ...describeReplicas(managers)],
  });
}
