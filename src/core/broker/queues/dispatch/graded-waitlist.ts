import { demotionIn } from "../../../../base/queues/fine-priority.js";
import { FifoWaitlist } from "./fifo-waitlist.js";
import type { JobSlots } from "./job-slots.js";

/** Replaces the `FifoWaitlist` of a priority when its first demoted job arrives. The lowest demotion leaves first. */
export class GradedWaitlist {
  readonly #slots: JobSlots;
  /** By demotion. */
  readonly #waitlists: (FifoWaitlist | undefined)[];
  size: number;

  constructor(slots: JobSlots, undemoted: FifoWaitlist) {
    this.#slots = slots;
    this.#waitlists = [undemoted];
    this.size = undemoted.size;
  }

  get hasTried(): boolean {
    return this.#waitlists.some((waitlist) => waitlist?.hasTried);
  }

  add(slot: number, isTried: boolean, wasDelayed: boolean): void {
    this.#waitlistFor(slot).add(slot, isTried, wasDelayed);
  }

  /** Makes the job that `take` has just returned the next one again. */
  putBack(slot: number): void {
    this.#waitlistFor(slot).putBack(slot);
  }

  /** Removes and returns the next job. The waitlist must have one that fits. */
  take(isTriedOnly: boolean): number {
    const first = this.#waitlists.find((waitlist) =>
      isTriedOnly ? waitlist?.hasTried : waitlist?.size,
    ) as FifoWaitlist;
    this.size -= 1;
    return first.take(isTriedOnly);
  }

  /** Returns the waitlist to which the caller adds the job, and counts the job. */
  #waitlistFor(slot: number): FifoWaitlist {
    const demotion = demotionIn(this.#slots.priorities[slot] as number);
    this.size += 1;
    this.#waitlists[demotion] ??= new FifoWaitlist(this.#slots);
    return this.#waitlists[demotion];
  }
}
