import type { SimNetwork } from "../../../../src/testing/network/sim-network.ts";
import type { World } from "../../../simulation/kernel/world.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";

const SAMPLE_MS = 100;
/** The time in which two brokers connect again after a fault. It covers a retransmission. */
const RECOVERY_MS = 5_000;
/** A link with less bandwidth may take longer for a ping than a broker waits. */
const BYTES_PER_MS_MIN = 1_000;

/**
 * Knows which brokers could reach each other. A broker cannot route to a temporary queue of which it could not learn.
 */
export class BrokerContacts {
  readonly #world: World;
  readonly #network: SimNetwork;
  readonly #brokers: readonly SimBroker[];
  readonly #disturbedMs = new Map<string, number>();

  constructor(world: World, network: SimNetwork, brokers: readonly SimBroker[]) {
    this.#world = world;
    this.#network = network;
    this.#brokers = brokers;
    this.#sample();
  }

  /** Returns the brokers that have had a working link to `broker` since `sinceMs`, including itself. */
  of(broker: SimBroker, sinceMs: number): number[] {
    const isCalm = (other: SimBroker): boolean =>
      (this.#disturbedMs.get(pairOf(broker, other)) ?? Number.NEGATIVE_INFINITY) < sinceMs - RECOVERY_MS;
    return this.#brokers.filter(isCalm).map(({ nodeId }) => nodeId);
  }

  #sample(): void {
    for (const from of this.#brokers) {
      for (const to of this.#brokers.filter((other) => other !== from)) {
        const link = this.#network.link(from.machine.name, to.machine.name);
        const isSlow = link.blocks(true) || link.extraDelayMs > 0 || link.bytesPerMs < BYTES_PER_MS_MIN;
        if (isSlow || from.process?.isPaused !== false) this.#disturbedMs.set(pairOf(from, to), this.#world.nowMs);
      }
    }
    this.#world.after(SAMPLE_MS, "sample contacts", () => this.#sample());
  }
}

const pairOf = (a: SimBroker, b: SimBroker): string =>
  `${Math.min(a.nodeId, b.nodeId)} ${Math.max(a.nodeId, b.nodeId)}`;
