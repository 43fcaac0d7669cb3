/**
 * A group is busy if this broker has served its workers more than `SERVINGS_MAX` times in the present or the last
 * `WINDOW_MS`.
 */
const WINDOW_MS = 250;
const SERVINGS_MAX = 50;
const BUSY_SHARE_MIN = 10;

/**
 * Decides how many jobs a worker gets at once. Jobs are spread evenly, so that all workers help. In a busy group, every
 * worker soon has its turn anyway, and a lease costs three messages and two steps however few jobs it has. A worker
 * then gets several jobs, if it has room for them.
 */
export class WorkerShare {
  #windowEndMs = 0;
  #servings = 0;
  #wasBusy = false;
  readonly #servingsMax: number;

  constructor(servingsMax = SERVINGS_MAX) {
    this.#servingsMax = servingsMax;
  }

  get isBusy(): boolean {
    return this.#wasBusy || this.#servings > this.#servingsMax;
  }

  /** Returns the share of the next worker among `workers` that have room. */
  of(jobs: number, workers: number): number {
    return Math.max(Math.ceil(jobs / workers), this.isBusy ? BUSY_SHARE_MIN : 1);
  }

  /** Must be called before each round of deliveries. `nowMs` is monotonic. */
  advance(nowMs: number): void {
    if (nowMs < this.#windowEndMs) return;
    this.#wasBusy = this.#servings > this.#servingsMax && nowMs < this.#windowEndMs + WINDOW_MS;
    this.#windowEndMs = nowMs + WINDOW_MS;
    this.#servings = 0;
  }

  served(): void {
    this.#servings += 1;
  }
}
