import { QuireError } from "../../../base/errors.ts";

export interface FairQueueLimits {
  readonly runningMax: number;
  readonly waitingMax: number;
  readonly waitingPerSourceMax: number;
}

/**
 * Runs a limited number of tasks at a time. Sources take turns, and each runs one task at a time, so one source cannot
 * keep the others waiting.
 */
export class FairQueue {
  readonly #limits: FairQueueLimits;
  /** The waiting tasks of each source that has a waiting or a running task. */
  readonly #waiting = new Map<string, (() => void)[]>();
  /** The sources that have a waiting task and no running one, in the order of their turns. */
  readonly #turns = new Set<string>();
  #waitingCount = 0;
  #runningCount = 0;

  constructor(limits: FairQueueLimits) {
    this.#limits = limits;
  }

  /** @throws QuireError THROTTLED if too many tasks wait */
  async run<Result>(source: string, task: () => Promise<Result>): Promise<Result> {
    const { waitingMax, waitingPerSourceMax } = this.#limits;
    const known = this.#waiting.get(source);
    if (known !== undefined && known.length >= waitingPerSourceMax)
      throw tooManyWaiting(waitingPerSourceMax, " from this address");
    // A source's first task has extra room, so that a few sources cannot fill the queue for all others.
    if (this.#waitingCount >= (known === undefined ? 2 * waitingMax : waitingMax)) throw tooManyWaiting(waitingMax, "");
    await new Promise<void>((start) => {
      this.#waitingCount += 1;
      if (known !== undefined) return void known.push(start);
      this.#waiting.set(source, [start]);
      this.#turns.add(source);
      this.#startNext();
    });
    try {
      return await task();
    } finally {
      this.#runningCount -= 1;
      if (this.#waiting.get(source)?.length === 0) this.#waiting.delete(source);
      else this.#turns.add(source);
      this.#startNext();
    }
  }

  #startNext(): void {
    for (const source of this.#turns) {
      if (this.#runningCount >= this.#limits.runningMax) return;
      this.#turns.delete(source);
      this.#waitingCount -= 1;
      this.#runningCount += 1;
      this.#waiting.get(source)?.shift()?.();
    }
  }
}

const tooManyWaiting = (limit: number, from: string): QuireError =>
  new QuireError("THROTTLED", `${limit} credentials${from} are waiting to be checked; try again in a moment`, {
    details: { limit },
    retryAfterMs: 500,
  });
