import { SMALL_REQUEST_BYTES } from "./listener-limits.js";

/** Bounds the memory for the requests of all connections. Large requests get their memory in the order of their arrival. */
export class RequestBudget {
  readonly #bytesMax: number;
  readonly #waiting = new Map<() => void, number>();
  #bytes = 0;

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

  /** Returns whether the bytes were taken. If not, they are taken later, and `granted` is called, unless `cancel` is called before. */
  take(bytes: number, granted: () => void): boolean {
    if (bytes > SMALL_REQUEST_BYTES && (this.#waiting.size > 0 || !this.#fits(bytes))) {
      this.#waiting.set(granted, bytes);
      return false;
    }
    this.#bytes += bytes;
    return true;
  }

  cancel(granted: () => void): void {
    if (this.#waiting.delete(granted)) this.#grant();
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    if (this.#waiting.size > 0) this.#grant();
  }

  #grant(): void {
    for (const [granted, bytes] of this.#waiting) {
      if (!this.#fits(bytes)) return;
      this.#waiting.delete(granted);
      this.#bytes += bytes;
      granted();
    }
  }

  /** A request above half of the budget waits only for that half, because pending fetches and joins keep the budget from ever being unused. */
  #fits(bytes: number): boolean {
    return this.#bytes + Math.min(bytes, this.#bytesMax / 2) <= this.#bytesMax;
  }
}
