import { Fifo } from "../../base/algorithms/fifo.ts";
import { QuireError } from "../../base/errors.ts";

export interface WaitingSend {
  /** The monotonic time in milliseconds at which the send began. */
  readonly sentMs: number;
  /** Called when the buffer has room. */
  admit(): void;
  refuse(error: QuireError): void;
}

/**
 * Limits the memory for records that are not acknowledged yet. While the buffer is full, sends wait in order. The
 * number of waiting sends is limited, too.
 */
export class SendBuffer {
  readonly #bytesMax: number;
  readonly #waitingMax: number;
  readonly #waiting = new Fifo<WaitingSend>();
  #bytes = 0;
  #isAdmitting = false;

  constructor(bytesMax: number, waitingMax: number) {
    this.#bytesMax = bytesMax;
    this.#waitingMax = waitingMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Whether a record can be added now. False while sends wait, because the record would overtake them. The total size
   * can exceed the limit by one record.
   */
  get hasRoom(): boolean {
    return this.#bytes < this.#bytesMax && this.#waiting.size === 0;
  }

  /** Queues the send until the buffer has room, or refuses it with BUFFER_FULL if too many sends already wait. */
  wait(send: WaitingSend): void {
    if (this.#waiting.size < this.#waitingMax) this.#waiting.push(send);
    else {
      const message =
        `${this.#bytes} bytes are not acknowledged yet (bufferBytesMax ${this.#bytesMax}), ` +
        `and ${this.#waiting.size} sends wait for room (sendsWaitingMax)`;
      const details = { bufferedBytes: this.#bytes, bufferBytesMax: this.#bytesMax, sendsWaitingMax: this.#waitingMax };
      send.refuse(
        new QuireError("BUFFER_FULL", `${message}; await the promises that send returns, or use sendAll`, { details }),
      );
    }
  }

  /** Resolves when every send that waits now has been admitted or refused. */
  waitingDone(sentMs: number): Promise<void> {
    if (this.#waiting.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ sentMs, admit: resolve, refuse: () => resolve() }));
  }

  /**
   * Returns the lowest `sentMs` of the waiting sends, or infinity. A send that has waited for a lookup can be behind
   * later ones.
   */
  oldestWaitingMs(): number {
    let oldestMs = Number.POSITIVE_INFINITY;
    for (let at = 0; at < this.#waiting.size; at++)
      oldestMs = Math.min(oldestMs, (this.#waiting.at(at) as WaitingSend).sentMs);
    return oldestMs;
  }

  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Frees the memory of records that are acknowledged or rejected, and admits waiting sends. */
  release(bytes: number): void {
    this.#bytes -= bytes;
    // If `admit` calls `release`, the loop of the first call admits the next sends.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    while (this.#waiting.size > 0 && this.#bytes < this.#bytesMax) this.#waiting.shift()?.admit();
    this.#isAdmitting = false;
  }

  /** Refuses waiting sends that began before `sentMs`. */
  expire(sentMs: number, error: () => QuireError): void {
    for (
      let oldest = this.#waiting.at(0);
      oldest !== undefined && oldest.sentMs < sentMs;
      oldest = this.#waiting.at(0)
    ) {
      this.#waiting.shift();
      oldest.refuse(error());
    }
  }
}
