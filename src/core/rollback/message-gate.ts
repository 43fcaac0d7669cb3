import type { NodeId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../base/ports.ts";

/** Later messages are dropped, as if they were lost. */
const HELD_MAX = 10_000;

/**
 * Holds the messages for this broker's replicas while a witness may yet report a rollback, or has just done so.
 * Otherwise the first peer to connect could get a vote that the second one would have prevented.
 */
export class MessageGate {
  readonly #heard = new Set<NodeId>();
  #held: (() => void)[] = [];
  #isStarting = true;
  #isRepairing = false;
  #onHeard: (() => void) | undefined;

  get isOpen(): boolean {
    return !this.#isStarting && !this.#isRepairing;
  }

  /** Keeps a delivery until the gate opens. */
  hold(deliver: () => void): void {
    if (this.#held.length < HELD_MAX) this.#held.push(deliver);
  }

  /** Notes that a broker has greeted this one, or cannot be reached. */
  heard(broker: NodeId): void {
    this.#heard.add(broker);
    this.#onHeard?.();
  }

  /** Ends the hold of the start when all witnesses were heard, but after `waitMs` at the latest. */
  async awaitWitnesses(witnesses: readonly NodeId[], clock: Clock, waitMs: number): Promise<void> {
    let timer: Timer | undefined;
    await new Promise<void>((resolve) => {
      timer = clock.after(waitMs, resolve);
      this.#onHeard = () => {
        if (witnesses.every((witness) => this.#heard.has(witness))) resolve();
      };
      this.#onHeard();
    });
    timer?.cancel();
    this.#onHeard = undefined;
    this.#isStarting = false;
    this.#release();
  }

  /** Holds messages while `work` runs. They stay held if it fails, until it is repeated with success. */
  async closedDuring(work: () => Promise<void>): Promise<void> {
    this.#isRepairing = true;
    await work();
    this.#isRepairing = false;
    this.#release();
  }

  #release(): void {
    if (!this.isOpen) return;
    const held = this.#held;
    this.#held = [];
    for (const deliver of held) deliver();
  }
}
