export interface DueRecords {
  readonly atMs: number;
  readonly records: number;
}

/**
 * The times at which records are due at a fixed rate. They do not depend on the times at which earlier records were
 * sent.
 */
export class SendSchedule {
  readonly #startMs: number;
  readonly #perSecond: number;
  #taken = 0;

  constructor(startMs: number, perSecond: number) {
    this.#startMs = startMs;
    this.#perSecond = perSecond;
  }

  /**
   * Yields the records that have become due since the last call. Due times are whole milliseconds after the start,
   * because timers have that resolution.
   */
  *takeDue(nowMs: number): Generator<DueRecords> {
    for (let atMs = this.#nextMs; atMs <= nowMs; atMs = this.#nextMs) {
      const before = this.#taken;
      while (this.#nextMs === atMs) this.#taken += 1;
      yield { atMs, records: this.#taken - before };
    }
  }

  get #nextMs(): number {
    return this.#startMs + Math.ceil(((this.#taken + 1) * 1e3) / this.#perSecond);
  }
}
