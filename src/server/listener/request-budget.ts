import { SMALL_REQUEST_BYTES } from "./listener-limits.ts";

/**
 * Bounds the memory for the requests of all connections. Large requests get their memory in the order of their arrival.
 * A request counts as at most half of the budget, so that every request fits, and no single one stops all others. Small
 * requests never wait, so they take no room from large ones, which they could starve.
 */
export class RequestBudget {
  readonly #bytesMax: number;
  readonly #waiting = new Map<() => void, number>();
  #largeBytes = 0;
  #smallBytes = 0;
  #asideBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#largeBytes + this.#smallBytes;
  }

  /** Small requests pass even now, so each connection must limit itself to one. */
  get isExhausted(): boolean {
    return this.bytes >= this.#bytesMax;
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Returns whether the bytes were taken. If not, they are taken later, and `granted` is called, unless `cancel` is
   * called before.
   */
  take(bytes: number, granted: () => void): boolean {
    if (bytes > SMALL_REQUEST_BYTES && (this.hasWaiters || !this.#fits(this.#largeBytes, bytes))) {
      this.#waiting.set(granted, bytes);
      return false;
    }
    this.#count(bytes, 1);
    return true;
  }

  cancel(granted: () => void): void {
    if (this.#waiting.delete(granted)) this.#grant();
  }

  release(bytes: number): void {
    this.#count(bytes, -1);
    if (this.hasWaiters) this.#grant();
  }

  /**
   * Moves a request that waits, for example for its quota, to a second budget of the same size, where it delays no
   * other client. Returns false if that one is full.
   */
  setAside(bytes: number): boolean {
    if (bytes > SMALL_REQUEST_BYTES) {
      if (!this.#fits(this.#asideBytes, bytes)) return false;
      this.#asideBytes += this.#cost(bytes);
    }
    this.release(bytes);
    return true;
  }

  takeBack(bytes: number): void {
    if (bytes > SMALL_REQUEST_BYTES) this.#asideBytes -= this.#cost(bytes);
    this.#count(bytes, 1);
  }

  #grant(): void {
    for (const [granted, bytes] of this.#waiting) {
      if (!this.#fits(this.#largeBytes, bytes)) return;
      this.#waiting.delete(granted);
      this.#count(bytes, 1);
      granted();
    }
  }

  #count(bytes: number, sign: 1 | -1): void {
    if (bytes > SMALL_REQUEST_BYTES) this.#largeBytes += sign * this.#cost(bytes);
    else this.#smallBytes += sign * bytes;
  }

  #fits(used: number, bytes: number): boolean {
    return used + this.#cost(bytes) <= this.#bytesMax;
  }

  #cost(bytes: number): number {
    return Math.min(bytes, this.#bytesMax / 2);
  }
}
