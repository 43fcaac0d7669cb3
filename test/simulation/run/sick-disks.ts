import { isWritable } from "../../../src/base/cluster/disk-health.ts";
import type { NodeId } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { Violation } from "../checkers/violation.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import type { SimBroker } from "./sim-broker.ts";

const KINDS = ["hung", "failing", "filled"] as const;
const CHECK_MS = 500;
/** Ten seconds on the slowest clock. */
const HAND_OVER_MS_MAX = 10_000 / 0.7;
/** Ten seconds on the fastest clock, less the time between two checks. */
const SICK_MS_MIN = 10_000 / 1.4 - 2 * CHECK_MS;
/** Less than the reserve of the simulated brokers. */
const FILLED_FREE_BYTES = 0.75 * MIB;

/**
 * Lets disks hang, fail or fill up for many seconds, one at a time or all together, in half of all runs. Checks in all
 * runs that a sick broker gives up its leaderships, and that its health does not change back and forth.
 */
export class SickDisks {
  readonly #simulation: ClusterSimulation;
  readonly #random: RandomStream;
  /** Since when each leader on a sick disk could have handed over. */
  #keptSinceMs = new Map<LocalReplica, number>();
  readonly #sickSinceMs = new Map<SimProcess, number>();
  #isOver = false;

  constructor(simulation: ClusterSimulation) {
    this.#simulation = simulation;
    this.#random = simulation.world.random("sick disks");
  }

  start(): void {
    if (this.#simulation.plan.mix?.has("sick disks") ?? this.#random.oneIn(2))
      this.#injectSoon(this.#random.between(5_000, this.#simulation.plan.mix === undefined ? 40_000 : 10_000));
    this.#checkSoon();
  }

  end(): void {
    this.#isOver = true;
  }

  /** Names the running brokers that do not count as healthy. */
  stillSick(): string[] {
    return this.#simulation.brokers
      .filter(({ diskHealth }) => diskHealth !== undefined && diskHealth !== "healthy")
      .map(({ machine, diskHealth }) => `${machine.name} is ${diskHealth}`);
  }

  #injectSoon(meanMs: number): void {
    const { world, plan, brokers, tally } = this.#simulation;
    const random = this.#random;
    world.after(random.between(0, 2 * meanMs) * plan.pace, "sick disk", () => {
      if (this.#isOver) return;
      const kind = random.pick(KINDS) ?? "hung";
      const forMs = random.between(1_000, 25_000) * plan.pace;
      const first = random.below(brokers.length);
      const hit = random.oneIn(4) ? brokers : brokers.slice(first, first + 1);
      for (const broker of hit) this.#inject(broker, kind, forMs);
      tally.faults[`${kind} disk`] = (tally.faults[`${kind} disk`] ?? 0) + 1;
      tally.protocol["sick disk"] = (tally.protocol["sick disk"] ?? 0) + 1;
      this.#injectSoon(meanMs);
    });
  }

  #inject({ disk, machine }: SimBroker, kind: (typeof KINDS)[number], forMs: number): void {
    const { world } = this.#simulation;
    world.note(machine.name, `disk is ${kind} for ${Math.round(forMs)} ms`);
    if (kind === "hung") return disk.hang(forMs);
    if (kind === "failing") return disk.failWrites("EIO", forMs);
    disk.capacityBytes = disk.capacityBytes - disk.freeBytes + FILLED_FREE_BYTES;
    world.after(forMs, "heal", () => {
      disk.capacityBytes = Math.max(disk.capacityBytes, 64 * MIB);
    });
  }

  #checkSoon(): void {
    const { world, plan } = this.#simulation;
    world.after(CHECK_MS * plan.pace, "check sick brokers", () => {
      this.#checkLeaders();
      this.#checkRecoveries();
      if (!this.#isOver) this.#checkSoon();
    });
  }

  #checkLeaders(): void {
    const { world, plan, brokers } = this.#simulation;
    const kept = new Map<LocalReplica, number>();
    for (const broker of brokers.filter(hasSign)) {
      for (const replica of broker.replicas?.all() ?? []) {
        if (!replica.serving || !this.#couldHandOver(broker, replica)) continue;
        const sinceMs = this.#keptSinceMs.get(replica) ?? world.nowMs;
        kept.set(replica, sinceMs);
        if (world.nowMs - sinceMs <= HAND_OVER_MS_MAX * plan.pace) continue;
        this.#fail(broker, "a broker with a sick disk gives up its leaderships", {
          expected: `another leader of replica set ${replica.replicaSetId} within ten seconds`,
          actual: `it has led for ${Math.round(world.nowMs - sinceMs)} ms beside a complete replica on a healthy disk`,
        });
      }
    }
    this.#keptSinceMs = kept;
  }

  /** Whether a voter on a healthy disk has all committed entries, and enough voters can write to elect it. */
  #couldHandOver(leader: SimBroker, replica: LocalReplica): boolean {
    const { voters, learners, incoming, w, r } = replica.configuration;
    const view = leader.routing?.view;
    if (view === undefined || incoming !== undefined || learners.length > 0) return false;
    const canWrite = (nodeId: NodeId): boolean => {
      const broker = this.#simulation.brokers[nodeId - 1];
      const isRunning = broker?.process?.isPaused === false && broker.disk.speed.slowness === 1;
      return isRunning && !broker.disk.isBlocking && view.isAlive(nodeId) && isWritable(view.diskHealthOf(nodeId));
    };
    const writers = voters.filter(({ nodeId }) => canWrite(nodeId));
    const hasSuccessor = writers.some(
      ({ nodeId, replicaId }) =>
        nodeId !== view.self &&
        view.diskHealthOf(nodeId) === "healthy" &&
        replica.progressOf(replicaId)?.isInDoubt === false &&
        (replica.matchOf(replicaId) ?? 0) >= replica.commitIndex,
    );
    return hasSuccessor && writers.length >= Math.max(w, r);
  }

  #checkRecoveries(): void {
    const { world, plan, brokers } = this.#simulation;
    for (const broker of brokers) {
      const { process, diskHealth } = broker;
      if (process === undefined || diskHealth === undefined) continue;
      const sinceMs = this.#sickSinceMs.get(process);
      if (diskHealth !== "healthy") this.#sickSinceMs.set(process, sinceMs ?? world.nowMs);
      else this.#sickSinceMs.delete(process);
      if (diskHealth !== "healthy" || sinceMs === undefined || world.nowMs - sinceMs >= SICK_MS_MIN * plan.pace)
        continue;
      this.#fail(broker, "a sick disk becomes healthy slowly", {
        expected: "ten seconds without a sign",
        actual: `it was sick for ${Math.round(world.nowMs - sinceMs)} ms`,
      });
    }
  }

  #fail(
    { machine }: SimBroker,
    invariant: string,
    found: { readonly expected: string; readonly actual: string },
  ): void {
    const { world, observer } = this.#simulation;
    const evidence = world.trace.lines().slice(-30);
    if (!observer.isDeceived) world.fail(new Violation({ invariant, subject: machine.name, ...found, evidence }));
  }
}

/** Whether a broker that has started has met a fault of its disk that still lasts. */
function hasSign({ process, disk, diskHealth }: SimBroker): boolean {
  if (process === undefined || process.isPaused || diskHealth === undefined) return false;
  return disk.hasBlocked(process) || (diskHealth === "full" && disk.freeBytes < MIB);
}
