import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { BrokerKeeper } from "./broker-keeper.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import { createFaultActions } from "./fault-actions.ts";
import { ALL_FAULT_KINDS, type FaultKind } from "./fault-kinds.ts";
import { besideOf } from "./machines.ts";
import { Rollbacks } from "./rollbacks.ts";
import { SickDisks } from "./sick-disks.ts";
import type { SimBroker } from "./sim-broker.ts";
import { AimedFaults } from "./transactions/aimed-faults.ts";

const DAY_MS = 86_400_000;
/** The free space on every disk after the faults. */
const FREE_BYTES_AFTER_FAULTS = 64 * 1024 * 1024;

/** Injects the faults of the plan at random times. */
export class FaultInjector {
  readonly keeper: BrokerKeeper;
  readonly sickDisks: SickDisks;
  readonly #simulation: ClusterSimulation;
  readonly #random: RandomStream;
  readonly #actions: Readonly<Record<FaultKind, () => unknown>>;
  readonly #aimed: AimedFaults | undefined;
  readonly #rollbacks: Rollbacks;
  #isOver = false;

  constructor(simulation: ClusterSimulation) {
    this.#simulation = simulation;
    // Another name would give each seed another run.
    this.#random = simulation.world.random("nemesis");
    this.keeper = new BrokerKeeper(simulation, this.#random);
    this.sickDisks = new SickDisks(simulation);
    this.#rollbacks = new Rollbacks(simulation, this.keeper);
    this.#actions = createFaultActions({ simulation, random: this.#random, keeper: this.keeper });
    this.#aimed = simulation.plan.transactions && new AimedFaults(simulation, simulation.plan.transactions.aimedMs);
    if (simulation.transactions !== undefined)
      simulation.transactions.observer.onStep = (step, process) => this.#aimed?.applied(step, process);
  }

  start(): void {
    const { faultSeconds, wrongClock } = this.#simulation.plan;
    for (const kind of ALL_FAULT_KINDS) {
      const seconds = faultSeconds[kind];
      // If one clock is wrong by days, all others must be correct.
      const isClockFault = kind === "clock rate" || kind === "clock jump";
      if (seconds !== undefined && !(isClockFault && wrongClock !== undefined)) this.#repeat(kind, seconds * 1_000);
    }
    this.sickDisks.start();
    this.#disturbClock();
    this.#aimed?.start();
    this.#rollbacks.start();
    this.#simulation.observer.options.tiers?.store.startFaults();
    this.keeper.restartFailed();
  }

  /** Ends all faults, makes room on the disks, and starts all dead brokers. */
  end(): void {
    this.#isOver = true;
    this.sickDisks.end();
    this.#aimed?.end();
    this.#rollbacks.end();
    this.#simulation.observer.options.tiers?.store.endFaults();
    const { network, brokers, clients, world } = this.#simulation;
    world.note("faults", "all faults end");
    network.faults.endAll();
    // In a long run, the load and the logs that were set aside can fill a disk. A disk that was wiped needs as much
    // room as the others, because it will soon have their data.
    const usedBytesMax = Math.max(...brokers.map(({ disk }) => disk.capacityBytes - disk.freeBytes));
    for (const { disk, machine, process } of brokers) {
      disk.heal();
      disk.capacityBytes = Math.max(disk.capacityBytes, usedBytesMax + FREE_BYTES_AFTER_FAULTS);
      machine.setRate(1);
      process?.resume();
      process?.dieAtEffect(Number.POSITIVE_INFINITY);
    }
    for (const client of clients) client.process?.resume();
    this.keeper.startAll();
  }

  #repeat(kind: FaultKind, meanMs: number): void {
    const { world, tally } = this.#simulation;
    const delayMs = -Math.log(1 - this.#random.fraction()) * meanMs;
    world.after(delayMs, "fault", () => {
      if (this.#isOver) return;
      if (this.#actions[kind]() !== false) tally.faults[kind] = (tally.faults[kind] ?? 0) + 1;
      this.#repeat(kind, meanMs);
    });
  }

  /** Lets the wrong clock of the plan, if there is one, jump by days again and again. */
  #disturbClock(): void {
    const { world, brokers, plan, tally } = this.#simulation;
    const { wrongClock } = plan;
    if (wrongClock === undefined || this.#isOver) return;
    world.after(2 * this.#random.fraction() * wrongClock.seconds * 1_000, "wrong clock", () => {
      const byMs = this.#random.between(-30, 30) * DAY_MS;
      for (const { machine } of besideOf(brokers[wrongClock.broker] as SimBroker, brokers))
        machine.adjustWallClock(byMs);
      tally.faults["wrong clock"] = (tally.faults["wrong clock"] ?? 0) + 1;
      this.#disturbClock();
    });
  }
}
