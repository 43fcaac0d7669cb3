import type { Timer } from "../../base/ports.ts";

/**
 * The receiver of events. It decides what becomes of them: a dead process ignores its events, a paused one handles them
 * later.
 */
export interface Actor {
  readonly name: string;
  deliver(run: () => void): void;
  /**
   * Receives errors that its events throw, and rejections that nobody handles. Without this method, they end the run.
   */
  handleUncaught?(error: unknown): void;
}

export class SimEvent implements Timer {
  readonly atMs: number;
  readonly sequence: number;
  readonly actor: Actor;
  readonly kind: string;
  readonly run: () => void;
  isCancelled = false;
  hasRun = false;
  readonly #queue: EventQueue;

  constructor(queue: EventQueue, sequence: number, { atMs, actor, kind, run }: EventOptions) {
    this.#queue = queue;
    this.sequence = sequence;
    this.atMs = atMs;
    this.actor = actor;
    this.kind = kind;
    this.run = run;
  }

  cancel(): void {
    if (this.isCancelled || this.hasRun) return;
    this.isCancelled = true;
    this.#queue.countCancelled();
  }
}

export interface EventOptions {
  readonly atMs: number;
  readonly actor: Actor;
  readonly kind: string;
  readonly run: () => void;
}

const isBefore = (a: SimEvent, b: SimEvent): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.sequence < b.sequence);

/** Events in the order of their times; events of the same time in the order of their creation. A binary heap. */
export class EventQueue {
  #heap: SimEvent[] = [];
  #created = 0;
  #cancelled = 0;

  /** The number of events that are not cancelled. */
  get size(): number {
    return this.#heap.length - this.#cancelled;
  }

  /** The time of the next event; Infinity if there is none. */
  get nextMs(): number {
    while (this.#heap[0]?.isCancelled === true) {
      this.#removeFirst();
      this.#cancelled -= 1;
    }
    return this.#heap[0]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  add(options: EventOptions): SimEvent {
    const event = new SimEvent(this, this.#created++, options);
    this.#heap.push(event);
    this.#rise(this.#heap.length - 1);
    return event;
  }

  /** Removes and returns the next event, if its time is `untilMs` or earlier. */
  take(untilMs: number): SimEvent | undefined {
    for (let first = this.#heap[0]; first !== undefined && first.atMs <= untilMs; first = this.#heap[0]) {
      this.#removeFirst();
      if (!first.isCancelled) {
        first.hasRun = true;
        return first;
      }
      this.#cancelled -= 1;
    }
    return undefined;
  }

  /**
   * Drops cancelled events once they are the majority. Every request sets a deadline and nearly always cancels it,
   * so they would fill the heap.
   */
  countCancelled(): void {
    this.#cancelled += 1;
    if (this.#cancelled < 1_000 || this.#cancelled * 2 < this.#heap.length) return;
    this.#heap = this.#heap.filter((event) => !event.isCancelled);
    this.#cancelled = 0;
    for (let at = (this.#heap.length >> 1) - 1; at >= 0; at--) this.#sink(at);
  }

  #removeFirst(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#sink(0);
  }

  #rise(from: number): void {
    const heap = this.#heap;
    const event = heap[from];
    if (event === undefined) return;
    let at = from;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = heap[above];
      if (parent === undefined || !isBefore(event, parent)) break;
      heap[at] = parent;
      at = above;
    }
    heap[at] = event;
  }

  #sink(from: number): void {
    const heap = this.#heap;
    const event = heap[from];
    if (event === undefined) return;
    let at = from;
    for (;;) {
      let below = 2 * at + 1;
      let child = heap[below];
      const right = heap[below + 1];
      if (child !== undefined && right !== undefined && isBefore(right, child)) {
        below += 1;
        child = right;
      }
      if (child === undefined || !isBefore(child, event)) break;
      heap[at] = child;
      at = below;
    }
    heap[at] = event;
  }
}
