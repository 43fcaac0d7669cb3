import { demotionIn } from "../../../../base/queues/fine-priority.js";
import { FifoLane } from "./fifo-lane.js";
import type { JobSlots } from "./job-slots.js";

/** Replaces the `FifoLane` of a priority when its first demoted job arrives. The lowest demotion leaves first. */
export class GradedLane {
  readonly #slots: JobSlots;
  /** By demotion. */
  readonly #lanes: (FifoLane | undefined)[];
  size: number;

  constructor(slots: JobSlots, undemoted: FifoLane) {
    this.#slots = slots;
    this.#lanes = [undemoted];
    this.size = undemoted.size;
  }

  get hasTried(): boolean {
    return this.#lanes.some((lane) => lane?.hasTried);
  }

  add(slot: number, isTried: boolean, wasDelayed: boolean): void {
    this.#laneFor(slot).add(slot, isTried, wasDelayed);
  }

  /** Makes the job that `take` has just returned the next one again. */
  putBack(slot: number): void {
    this.#laneFor(slot).putBack(slot);
  }

  /** Removes and returns the next job. The lane must have one that fits. */
  take(isTriedOnly: boolean): number {
    const first = this.#lanes.find((lane) => (isTriedOnly ? lane?.hasTried : lane?.size)) as FifoLane;
    this.size -= 1;
    return first.take(isTriedOnly);
  }

  /** Returns the lane to which the caller adds the job, and counts the job. */
  #laneFor(slot: number): FifoLane {
    const demotion = demotionIn(this.#slots.priorities[slot] as number);
    this.size += 1;
    this.#lanes[demotion] ??= new FifoLane(this.#slots);
    return this.#lanes[demotion];
  }
}
