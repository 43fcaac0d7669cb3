import { SMALL_REQUEST_BYTES } from "./listener-limits.js";

/**
 * Bounds the memory for the requests of all connections. Large requests get their memory in the order of their arrival. A request counts as at most half of the
 * budget, so that every request fits, and no single one stops all others.
 */
export class RequestBudget {
  readonly #bytesMax: number;
  readonly #waiting = new Map<() => void, number>();
  #bytes = 0;
  #asideBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Small requests pass even now, so each connection must limit itself to one. */
  get isExhausted(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns whether the bytes were taken. If not, they are taken later, and `granted` is called, unless `cancel` is called before. */
  take(bytes: number, granted: () => void): boolean {
    if (bytes > SMALL_REQUEST_BYTES && (this.hasWaiters || !this.#fits(this.#bytes, bytes))) {
      this.#waiting.set(granted, bytes);
      return false;
    }
    this.#bytes += this.#cost(bytes);
    return true;
  }

  cancel(granted: () => void): void {
    if (this.#waiting.delete(granted)) this.#grant();
  }

  release(bytes: number): void {
    this.#bytes -= this.#cost(bytes);
    if (this.hasWaiters) this.#grant();
  }

  /** Moves a request that waits for its quota to a second budget of the same size, where it delays no other client. Returns false if that one is full. */
  setAside(bytes: number): boolean {
    if (bytes > SMALL_REQUEST_BYTES && !this.#fits(this.#asideBytes, bytes)) return false;
    this.#asideBytes += this.#cost(bytes);
    this.release(bytes);
    return true;
  }

  takeBack(bytes: number): void {
    this.#asideBytes -= this.#cost(bytes);
    this.#bytes += this.#cost(bytes);
  }

  #grant(): void {
    for (const [granted, bytes] of this.#waiting) {
      if (!this.#fits(this.#bytes, bytes)) return;
      this.#waiting.delete(granted);
      this.#bytes += this.#cost(bytes);
      granted();
    }
  }

  #fits(used: number, bytes: number): boolean {
    return used + this.#cost(bytes) <= this.#bytesMax;
  }

  #cost(bytes: number): number {
    return Math.min(bytes, this.#bytesMax / 2);
  }
}
