import type { Clock, Timer } from "../ports.js";
import { Share } from "./share.js";

/**
 * Work leaves the window after this time, also if it has not ended. It probably waits for a leader or a remote store,
 * which costs nothing and must not hold up other work.
 */
const HOLD_MS_MAX = 500;

export interface Admission {
  readonly source: AdmissionSource;
  readonly cost: number;
  readonly begin: () => void;
  /** When it entered the window. */
  heldSinceMs: number;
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
  /** A source that stays within this cost is light: it does not wait until the window holds twice `costMax`. */
  readonly lightCostMax: number;
}

/**
 * Limits the work that has begun and not ended. Most of its cost arises later, in queues that all sources share, so the
 * window keeps these queues short.
 */
export class WorkWindow {
  readonly root = new Share<Admission>();
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #size: WindowSize;
  /** The work in the window, the oldest first. */
  readonly #holding = new Set<Admission>();
  #held = 0;
  #timer: Timer | undefined;
  #isServing = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">, size: WindowSize) {
    this.#clock = clock;
    this.#size = size;
  }

  /** Calls `begin` now or later. The caller must then call `leave`. */
  enter(admission: Admission): void {
    const { source, cost } = admission;
    const { costMax, lightCostMax } = this.#size;
    const isLight = source.held + cost <= lightCostMax && source.admissions.size === 0;
    if (isLight ? this.#held < 2 * costMax : this.#held < costMax && !this.root.hasItems) this.#begin(admission);
    else {
      source.admissions.push(admission);
      this.#serve();
    }
  }

  leave(admission: Admission): void {
    this.#release(admission);
    this.#serve();
  }

  #begin(admission: Admission): void {
    admission.heldSinceMs = this.#clock.monotonicMs();
    this.#holding.add(admission);
    this.#held += admission.cost;
    admission.source.held += admission.cost;
    admission.source.admissions.charge(admission.cost);
    admission.begin();
  }

  #release(admission: Admission): void {
    if (!this.#holding.delete(admission)) return;
    this.#held -= admission.cost;
    admission.source.held -= admission.cost;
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
    if (this.root.hasItems) this.#timer ??= this.#clock.after(HOLD_MS_MAX / 4, this.#releaseOld);
    else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  readonly #releaseOld = (): void => {
    this.#timer = undefined;
    const beforeMs = this.#clock.monotonicMs() - HOLD_MS_MAX;
    for (const admission of this.#holding) {
      if (admission.heldSinceMs > beforeMs) break;
      this.#release(admission);
    }
    this.#serve();
  };
}
