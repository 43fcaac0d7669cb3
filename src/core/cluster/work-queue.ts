import type { Clock, Timer } from "../../base/ports.js";

export interface WorkQueueOptions<Key> {
  readonly clock: Clock;
  readonly concurrency: number;
  /**
   * The pause after the first attempt that returns `again`. The pause doubles after each further such attempt, up to
   * `retryMsMax`.
   */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
  /** Works on a key. The result `again` means that another attempt is needed later. Must not reject. */
  readonly run: (key: Key) => Promise<"done" | "again">;
}

/**
 * Works on several keys concurrently, but never twice on the same key at the same time. Unfinished keys are tried again
 * later. The queue uses one timer for all keys, and starts it only if a key has to be tried again.
 */
export class WorkQueue<Key> {
  readonly #options: WorkQueueOptions<Key>;
  readonly #waiting = new Set<Key>();
  readonly #running = new Set<Key>();
  /** The time of the next attempt for each key that is pausing. */
  readonly #dueMs = new Map<Key, number>();
  readonly #delayMs = new Map<Key, number>();
  #timer: Timer | undefined;
  #timerDueMs = Number.POSITIVE_INFINITY;
  readonly #whenIdle: (() => void)[] = [];
  #stopped = false;

  constructor(options: WorkQueueOptions<Key>) {
    this.#options = options;
  }

  /** The number of unfinished keys. A key that was added again while it is being worked on counts twice. */
  get size(): number {
    return this.#waiting.size + this.#running.size + this.#dueMs.size;
  }

  /** Queues a key. If the key is pausing, its pause ends. The key's next pause is `retryMsMin` again. */
  add(key: Key): void {
    if (this.#stopped) return;
    this.#dueMs.delete(key);
    this.#delayMs.delete(key);
    this.#waiting.add(key);
    this.#pump();
  }

  /** Discards all waiting and pausing keys, and ignores new ones. Resolves when the running work has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#waiting.clear();
    this.#dueMs.clear();
    this.#delayMs.clear();
    if (this.#running.size > 0) await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
  }

  #pump(): void {
    for (const key of this.#waiting) {
      if (this.#running.size >= this.#options.concurrency) return;
      // The key was added again while it was being worked on. It stays in the queue until that work has ended.
      if (this.#running.has(key)) continue;
      this.#waiting.delete(key);
      this.#running.add(key);
      void this.#work(key);
    }
  }

  async #work(key: Key): Promise<void> {
    const outcome = await this.#options.run(key);
    this.#running.delete(key);
    if (this.#stopped) {
      if (this.#running.size === 0) for (const idle of this.#whenIdle.splice(0)) idle();
      return;
    }
    if (outcome === "done") this.#delayMs.delete(key);
    else if (!this.#waiting.has(key)) this.#tryLater(key);
    this.#pump();
  }

  #tryLater(key: Key): void {
    const { clock, retryMsMin, retryMsMax } = this.#options;
    const delayMs = Math.min((this.#delayMs.get(key) ?? retryMsMin / 2) * 2, retryMsMax);
    this.#delayMs.set(key, delayMs);
    this.#dueMs.set(key, clock.monotonicMs() + delayMs);
    this.#arm(clock.monotonicMs() + delayMs);
  }

  #arm(dueMs: number): void {
    if (dueMs >= this.#timerDueMs) return;
    this.#timer?.cancel();
    this.#timerDueMs = dueMs;
    this.#timer = this.#options.clock.after(Math.max(dueMs - this.#options.clock.monotonicMs(), 0), () => this.#due());
  }

  #due(): void {
    this.#timer = undefined;
    this.#timerDueMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#options.clock.monotonicMs();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [key, dueMs] of this.#dueMs) {
      // A timer may fire slightly early by the monotonic clock.
      if (dueMs > nowMs + 1) {
        nextMs = Math.min(nextMs, dueMs);
      } else {
        this.#dueMs.delete(key);
        this.#waiting.add(key);
      }
    }
    if (nextMs < Number.POSITIVE_INFINITY) this.#arm(nextMs);
    this.#pump();
  }
}
