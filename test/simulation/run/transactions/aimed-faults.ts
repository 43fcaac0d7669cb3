import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../../src/testing/kernel/sim-process.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import type { ProtocolStep } from "./observed-partition.ts";

const STEPS: readonly ProtocolStep[] = [
  "batch",
  "hold-offset",
  "hold-jobs",
  "commit",
  "commit",
  "abort",
  "marker",
  "marker",
  "fence",
  "complete",
];
const FAULTS = [
  "kill",
  "death during a call",
  "power loss",
  "pause",
  "isolation",
  "client crash",
  "client pause",
] as const;
/** Short, so that a run has many of these faults and still commits. */
const FAULT_MS_MAX = 2_500;

/**
 * Injects faults right after a step of the protocol: at the broker that has applied it, or at a client. Random times
 * seldom hit these moments.
 */
export class AimedFaults {
  readonly #simulation: ClusterSimulation;
  readonly #random: RandomStream;
  readonly #meanMs: number;
  /** The step after which the next fault happens. */
  #awaited: ProtocolStep | undefined;
  #isOver = false;

  constructor(simulation: ClusterSimulation, meanMs: number) {
    this.#simulation = simulation;
    this.#random = simulation.world.random("aimed faults");
    this.#meanMs = meanMs;
  }

  start(): void {
    this.#simulation.world.after(this.#random.between(0, 2 * this.#meanMs), "aim", () => {
      if (this.#isOver) return;
      this.#awaited = this.#random.pick(STEPS);
      this.start();
    });
  }

  end(): void {
    this.#isOver = true;
  }

  applied(step: ProtocolStep, process: SimProcess): void {
    if (step !== this.#awaited) return;
    this.#awaited = undefined;
    const { world, tally } = this.#simulation;
    world.after(this.#random.oneIn(2) ? 0 : this.#random.between(0, 3), "aimed fault", () => {
      if (this.#isOver || !process.isAlive) return;
      tally.faults[`after ${step}`] = (tally.faults[`after ${step}`] ?? 0) + 1;
      world.after(this.#random.between(50, FAULT_MS_MAX), "heal", this.#inject(process));
    });
  }

  /** Returns the function that ends the fault. */
  #inject(process: SimProcess): () => void {
    const { brokers, clients, network } = this.#simulation;
    const fault = this.#random.pick(FAULTS) ?? "kill";
    const client = this.#random.pick(clients);
    const restart = (): void => brokers.find(({ machine }) => machine === process.machine)?.start();
    switch (fault) {
      case "kill":
        process.die();
        return restart;
      case "death during a call":
        process.dieAtEffect(1 + this.#random.below(6));
        return restart;
      case "power loss":
        process.machine.losePower();
        return restart;
      case "isolation":
        // Clients still reach the broker, which does not know for a while that it is replaced.
        network.faults.isolate(
          process.name,
          brokers.map(({ machine }) => machine.name).filter((name) => name !== process.name),
        );
        return () => network.faults.heal();
      case "client crash":
        client?.crash();
        return () => client?.start();
      case "pause":
      case "client pause": {
        const paused = fault === "pause" ? process : client?.process;
        paused?.pause();
        return () => paused?.resume();
      }
    }
  }
}
