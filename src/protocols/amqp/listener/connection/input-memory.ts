import { KIB } from "../../../../base/limits.ts";
import type { RequestBudget } from "../../../../server/listener/request-budget.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";

const STEP_BYTES = 256 * KIB;
/**
 * A connection that only reads ahead stays within this much. Otherwise a full disk would let blocked publishers exhaust
 * the budget.
 */
const FREE_BYTES = amqpLimits.readAheadBytes + amqpLimits.frameBytes;

/** The state that the connections of a listener share. */
export class InputBudget {
  readonly requests: RequestBudget;
  readonly waiting = new Set<InputMemory>();
  /**
   * The one connection that may exceed the budget. Channels interleave their frames, so incomplete messages could
   * otherwise fill the budget, and none could be completed.
   */
  overdrawn: InputMemory | undefined;

  constructor(requests: RequestBudget) {
    this.requests = requests;
  }
}

/**
 * The memory of one connection's input. It is taken from the budget as the bytes arrive, so a declared size reserves
 * nothing.
 */
export class InputMemory {
  /** The messages that are being received. */
  incompleteBytes = 0;
  /** The methods and messages that wait for their channels. */
  queuedBytes = 0;
  /** The large messages that are being written. The client cannot speed them up. */
  writingBytes = 0;
  /** The time for which other clients have waited for the memory that this one holds. `Liveness` advances it. */
  neededMs = 0;
  readonly #budget: InputBudget;
  readonly #resume: () => void;
  #steps = 0;
  #isWaiting = false;

  /** @param resume called when `cover` should be tried again */
  constructor(budget: InputBudget, resume: () => void) {
    this.#budget = budget;
    // Another connection releases the memory, in the middle of its own work.
    this.#resume = () => queueMicrotask(resume);
  }

  get pendingBytes(): number {
    return this.incompleteBytes + this.queuedBytes;
  }

  get isInTheWay(): boolean {
    return this.pendingBytes > FREE_BYTES && !this.#isWaiting && this.#budget.requests.hasWaiters;
  }

  /** Takes or releases memory to match the counts. Returns whether the connection may read on. */
  cover(): boolean {
    const budget = this.#budget;
    const steps = Math.max(0, Math.ceil((this.pendingBytes + this.writingBytes - FREE_BYTES) / STEP_BYTES));
    if (steps <= this.#steps) {
      this.#shrinkTo(steps);
      return true;
    }
    while (this.#steps < steps && !this.#isWaiting && budget.overdrawn !== this) {
      if (budget.requests.take(STEP_BYTES, this.#granted)) this.#steps += 1;
      else if (budget.overdrawn === undefined) this.#overdraw();
      else this.#setWaiting(true);
    }
    return !this.#isWaiting;
  }

  #shrinkTo(steps: number): void {
    const budget = this.#budget;
    if (this.#isWaiting) this.#stopWaiting();
    for (; this.#steps > steps; this.#steps -= 1) {
      this.neededMs = 0;
      budget.requests.release(STEP_BYTES);
    }
    if (budget.overdrawn !== this) return;
    budget.overdrawn = undefined;
    this.neededMs = 0;
    const [next] = budget.waiting;
    if (next === undefined) return;
    next.#overdraw();
    next.#resume();
  }

  #overdraw(): void {
    this.#budget.overdrawn = this;
    this.#stopWaiting();
  }

  #stopWaiting(): void {
    this.#setWaiting(false);
    this.#budget.requests.cancel(this.#granted);
  }

  #setWaiting(isWaiting: boolean): void {
    this.#isWaiting = isWaiting;
    if (isWaiting) this.#budget.waiting.add(this);
    else this.#budget.waiting.delete(this);
  }

  readonly #granted = (): void => {
    this.#steps += 1;
    this.#setWaiting(false);
    this.#resume();
  };
}
