import { assert } from "../../base/assert.ts";
import type { Timer } from "../../base/ports.ts";
import { type Actor, EventQueue } from "./event-queue.ts";
import { EventTrace, type EventTraceOptions } from "./event-trace.ts";
import { RandomStream } from "./random-stream.ts";

export interface TimelineOptions {
  /** An integer of at least 0 that determines the whole run. */
  readonly seed: number;
  readonly trace?: EventTraceOptions;
}

/** Simulated time, the events in it, and the random numbers of a seed. Subclasses decide when the events run. */
export abstract class Timeline {
  readonly seed: number;
  readonly trace: EventTrace;
  /** Milliseconds since the start of the run; may have a fraction. */
  nowMs = 0;
  protected readonly queue = new EventQueue();
  readonly #randomStreams = new Map<string, RandomStream>();
  readonly #worldActor: Actor = { name: "world", deliver: (run) => run() };

  constructor({ seed, trace }: TimelineOptions) {
    assert(Number.isSafeInteger(seed) && seed >= 0, () => `a seed is an integer of at least 0, not ${seed}`);
    this.seed = seed;
    this.trace = new EventTrace(trace);
  }

  /** Ends the run because of an error that nobody caught. */
  abstract fail(error: unknown): void;

  /** Calls `run` later in the current event. */
  abstract nextTick(run: () => void): void;

  /**
   * The random numbers for a purpose: always the same stream for the same name. Draws for one purpose do not change
   * those for others.
   */
  random(purpose: string): RandomStream {
    return this.#randomStreams.getOrInsertComputed(purpose, () => new RandomStream(this.seed, purpose));
  }

  /**
   * Schedules an event of `actor` in `delayMs`. With 0 it runs at the current time, after all events that are already
   * due.
   */
  after(delayMs: number, kind: string, run: () => void, actor: Actor = this.#worldActor): Timer {
    assert(delayMs >= 0 && delayMs < Number.POSITIVE_INFINITY, () => `an event cannot be ${delayMs} ms from now`);
    return this.queue.add({ atMs: this.nowMs + delayMs, actor, kind, run });
  }

  /** The number of scheduled events. */
  get pendingEvents(): number {
    return this.queue.size;
  }

  /** Writes a line to the trace and adds it to the hash: for decisions of the simulation, such as faults. */
  note(actor: string, text: string): void {
    this.trace.event(this.nowMs, actor, text);
    this.log(actor, text);
  }

  /** Writes a line to the trace, which does not change the hash. */
  log(actor: string, text: string | (() => string)): void {
    this.trace.log(this.nowMs, actor, text);
  }
}
