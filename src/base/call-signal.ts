/** The signal of a short call, which seldom has a listener. */

/**
 * Behaves like the signal of an `AbortController`, which Node 20 takes several times as long to create and to abort.
 * `AbortSignal.any` and `fetch` accept only Node's own class, so give them a signal of their own.
 */
export class CallSignal extends EventTarget implements AbortSignal {
  aborted = false;
  reason: unknown;
  /** Never called. Use `onAbort`. */
  readonly onabort = null;
  #hasListeners = false;

  override addEventListener(...parts: Parameters<EventTarget["addEventListener"]>): void {
    this.#hasListeners = true;
    super.addEventListener(...parts);
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason;
  }

  /** Only the creator of the signal calls it. Does nothing after the first time. */
  abort(reason: Error): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    if (this.#hasListeners) this.dispatchEvent(new Event("abort"));
  }
}
