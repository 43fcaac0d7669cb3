import type { Clock, Timer } from "../ports.ts";
import { Share } from "./share.ts";

export interface Admission {
  readonly source: AdmissionSource;
  readonly cost: number;
  readonly begin: () => void;
}

export interface AdmissionSource {
  readonly admissions: Share<Admission>;
  /** The cost of its work in the window. */
  held: number;
  /** Called after each admission that has waited. */
  dequeued(): void;
}

export interface WindowSize {
  /** No waiting work begins while the window holds this cost. The last admission may exceed it. */
  readonly costMax: number;
  /** A source that stays within this cost is light: it may use the reserve while the window is full. */
  readonly lightCostMax: number;
  /**
   * Stuck work leaves the window after this time. It probably waits for a leader or a remote store,
   * which costs nothing and must not hold up other work.
   */
  readonly holdMsMax: number;
}

/** The room for light sources. It lies beside the window, so that many of them cannot starve the waiting ones. */
const RESERVE_COST = 32;
const CHECKS_PER_HOLD = 4;

/**
 * Limits the work that has begun and not ended. Most of its cost arises later, in queues that all sources share, so the
 * window keeps these queues short.
 */
export class WorkWindow {
  readonly root = new Share<Admission>();
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #size: WindowSize;
  /** The work in the window and in the reserve with the time of its start, the oldest first. */
  readonly #holding = new Map<Admission, number>();
  readonly #inReserve = new Set<Admission>();
  #held = 0;
  #reserved = 0;
  /** When work was last done, and the latest start of such work. */
  #doneMs = 0;
  #passedMs = 0;
  #timer: Timer | undefined;
  #isServing = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">, size: WindowSize) {
    this.#clock = clock;
    this.#size = size;
  }

  /** The cost of the work in the window, without the reserve. */
  get held(): number {
    return this.#held;
  }

  /** Calls `begin` now or later. The caller must then call `leave`. */
  enter(admission: Admission): void {
    const { source, cost } = admission;
    const { costMax, lightCostMax } = this.#size;
    const isLight = source.held + cost <= lightCostMax && source.admissions.size === 0;
    if (this.#held < costMax && !this.root.hasItems) this.#begin(admission);
    else if (isLight && this.#reserved < RESERVE_COST) {
      this.#inReserve.add(admission);
      this.#begin(admission);
    } else {
      source.admissions.push(admission);
      if (this.#timer === undefined) this.#releaseOld();
      else this.#serve();
    }
  }

  /** @param isDone false if the work was refused or not needed, and so has not passed the shared queues */
  leave(admission: Admission, isDone = true): void {
    if (isDone) {
      this.#doneMs = this.#clock.monotonicMs();
      this.#passedMs = Math.max(this.#passedMs, this.#holding.get(admission) ?? 0);
    }
    this.#release(admission);
    this.#serve();
  }

  #begin(admission: Admission): void {
    this.#holding.set(admission, this.#clock.monotonicMs());
    this.#count(admission, admission.cost);
    admission.source.admissions.charge(admission.cost);
    admission.begin();
  }

  #release(admission: Admission): void {
    if (!this.#holding.delete(admission)) return;
    this.#count(admission, -admission.cost);
    this.#inReserve.delete(admission);
  }

  #count(admission: Admission, cost: number): void {
    if (this.#inReserve.has(admission)) this.#reserved += cost;
    else this.#held += cost;
    admission.source.held += cost;
  }

  #serve(): void {
    if (this.#isServing) return;
    this.#isServing = true;
    while (this.root.hasItems && this.#held < this.#size.costMax) {
      const admission = this.root.shift() as Admission;
      this.#begin(admission);
      admission.source.dequeued();
    }
    this.#isServing = false;
    if (this.root.hasItems) this.#timer ??= this.#clock.after(this.#size.holdMsMax / CHECKS_PER_HOLD, this.#releaseOld);
    else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  readonly #releaseOld = (): void => {
    this.#timer = undefined;
    const beforeMs = this.#clock.monotonicMs() - this.#size.holdMsMax;
    for (const [admission, sinceMs] of this.#holding) {
      // Work in a queue that moves is not stuck, and further work would only lengthen that queue.
      const isInLine = sinceMs >= this.#passedMs && this.#doneMs > beforeMs;
      if (sinceMs > beforeMs || isInLine) break;
      this.#release(admission);
    }
    this.#serve();
  };
}
