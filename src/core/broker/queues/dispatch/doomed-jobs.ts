import type { IdEffects } from "../state/id-effects.ts";
import type { JobWaitlists } from "./job-waitlists.ts";

/**
 * Holds back the jobs that an open transaction replaces. Its commit returns before the marker arrives, and after a
 * failover long before, so the job could otherwise begin although its sender knows that it is replaced.
 */
export class DoomedJobs {
  #waitlists: JobWaitlists | undefined;
  #slots: number[] = [];
  #mayReturn = false;

  /** Sets a taken job aside. It keeps its key, because an abort must not change the order. */
  park(waitlists: JobWaitlists, slot: number): void {
    // Waitlists that are built again have all jobs again.
    if (waitlists !== this.#waitlists) this.#slots = [];
    this.#waitlists = waitlists;
    waitlists.setAside(slot);
    this.#slots.push(slot);
  }

  /** Must be called when a transaction with id options has ended. Returns whether `advance` has work. */
  transactionEnded(): boolean {
    this.#mayReturn = this.#slots.length > 0;
    return this.#mayReturn;
  }

  /** Returns the jobs of ended transactions to their waitlists. The replaced ones are dropped when they are taken. */
  advance(waitlists: JobWaitlists, effects: IdEffects): void {
    if (!this.#mayReturn) return;
    const slots = waitlists === this.#waitlists ? this.#slots : [];
    this.#mayReturn = false;
    this.#slots = [];
    for (const slot of slots) {
      if (effects.isDoomed(waitlists.slots.offsets[slot] as number)) this.#slots.push(slot);
      else waitlists.enter(slot);
    }
    if (this.#slots.length === 0) this.#waitlists = undefined;
  }
}
