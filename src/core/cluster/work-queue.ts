import { Fifo } from "../../base/algorithms/fifo.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";

export interface WorkQueueOptions<Key> {
  readonly clock: Clock;
  readonly concurrency: number;
  /** If present, each attempt begins as a step of this lane. */
  readonly lane?: Pick<Lane, "run">;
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
  /** The waiting keys by their source, except those that are also running. No line is empty. */
  readonly #lines = new Map<unknown, Fifo<Key>>();
  /** The sources in `#lines`, in the order of their turns. */
  readonly #turns = new Fifo<unknown>();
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

  /**
   * Queues a key. If the key is pausing, its pause ends. The key's next pause is `retryMsMin` again.
   *
   * @param source the keys of one source keep their order, and the sources take turns
   */
  add(key: Key, source?: unknown): void {
    if (this.#stopped) return;
    this.#dueMs.delete(key);
    this.#delayMs.delete(key);
    this.#wait(key, source);
    this.#pump();
  }

  /** Discards all waiting and pausing keys, and ignores new ones. Resolves when the running work has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#waiting.clear();
    this.#lines.clear();
    this.#turns.clear();
    this.#dueMs.clear();
    this.#delayMs.clear();
    if (this.#running.size > 0) await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
  }

  #wait(key: Key, source?: unknown): void {
    if (this.#waiting.has(key)) return;
    this.#waiting.add(key);
    // The key joins a line when its running work has ended.
    if (this.#running.has(key)) return;
    const line = this.#lines.get(source) ?? new Fifo<Key>();
    if (line.size === 0) {
      this.#lines.set(source, line);
      this.#turns.push(source);
    }
    line.push(key);
  }

  #pump(): void {
    const { concurrency, lane } = this.#options;
    while (this.#turns.size > 0 && this.#running.size < concurrency) {
      const source = this.#turns.shift();
      const line = this.#lines.get(source) as Fifo<Key>;
      const key = line.shift() as Key;
      if (line.size > 0) this.#turns.push(source);
      else this.#lines.delete(source);
      this.#waiting.delete(key);
      this.#running.add(key);
      if (lane === undefined) void this.#work(key);
      else lane.run(() => void this.#work(key));
    }
  }

  async #work(key: Key): Promise<void> {
    const outcome = this.#stopped ? "done" : await this.#options.run(key);
    this.#running.delete(key);
    if (this.#stopped) {
      if (this.#running.size === 0) for (const idle of this.#whenIdle.splice(0)) idle();
      return;
    }
    if (this.#waiting.delete(key)) this.#wait(key);
    else if (outcome === "done") this.#delayMs.delete(key);
    else this.#tryLater(key);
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
        this.#wait(key);
      }
    }
    if (nextMs < Number.POSITIVE_INFINITY) this.#arm(nextMs);
    this.#pump();
  }
}
