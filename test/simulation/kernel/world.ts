import { assert } from "../../../src/base/assert.ts";
import type { Actor, SimEvent } from "../../../src/testing/kernel/event-queue.ts";
import { Timeline } from "../../../src/testing/kernel/timeline.ts";
import { forbidNondeterminism, real, suspendGuard } from "./nondeterminism-guard.ts";

/** Events per turn of the real event loop. Between turns, Node handles signals. */
const TURN_EVENTS = 256;

interface Running {
  readonly untilMs: number;
  eventsLeft: number;
  readonly finish: (error: unknown) => void;
  /** The last event. Promise jobs that it started may still be running. */
  event: SimEvent | undefined;
}

/**
 * Simulated time and the events in it. Events run one at a time: all promise jobs and `nextTick` callbacks that an
 * event causes end before the next event starts. Only events move the time.
 */
export class World extends Timeline {
  /** The number of events so far. */
  events = 0;
  /** Called after each event and all promise jobs that it caused. An error that it throws ends the run. */
  afterEvent: (actor: Actor, kind: string) => void = () => undefined;
  #running: Running | undefined;
  #failure: { readonly error: unknown } | undefined;

  nextTick(run: () => void): void {
    process.nextTick(run);
  }

  /** Ends the run. `run` rejects with the first error of these calls. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Runs all events until `untilMs`. @throws the error given to `fail`, or one that nobody caught */
  run(untilMs: number): Promise<void> {
    return this.#runEvents(untilMs, Number.POSITIVE_INFINITY);
  }

  /** Runs the next event. False if there is none. */
  async step(): Promise<boolean> {
    const before = this.events;
    await this.#runEvents(Number.POSITIVE_INFINITY, 1);
    return this.events > before;
  }

  async #runEvents(untilMs: number, eventsMax: number): Promise<void> {
    assert(this.#running === undefined, "one run at a time");
    const release = forbidNondeterminism((error) => this.#handleUncaught(error), this.random("secrets"));
    try {
      await new Promise<void>((resolve, reject) => {
        const finish = (error: unknown): void => (error === undefined ? resolve() : reject(error));
        this.#running = { untilMs, eventsLeft: eventsMax, finish, event: undefined };
        this.#turn(this.#running);
      });
      if (untilMs !== Number.POSITIVE_INFINITY) this.nowMs = Math.max(this.nowMs, untilMs);
    } finally {
      this.#running = undefined;
      release();
    }
  }

  /**
   * Between two callbacks of `setImmediate`, also within one turn, Node (since 11) runs all promise jobs and `nextTick`
   * callbacks. So each event has a callback of its own, and many callbacks share a turn: one turn per event would be
   * ten times slower.
   */
  #turn(running: Running): void {
    if (this.#running !== running) return;
    suspendGuard(true);
    const next = (): void => this.#next(running);
    for (let left = Math.min(TURN_EVENTS, running.eventsLeft + 1); left > 0; left--) real.setImmediate(next);
    real.setImmediate(() => this.#turn(running));
  }

  #next(running: Running): void {
    if (this.#running !== running) return;
    suspendGuard(false);
    const before = running.event;
    running.event = undefined;
    try {
      if (before !== undefined) this.afterEvent(before.actor, before.kind);
    } catch (error) {
      this.fail(error);
    }
    const event = this.#failure === undefined && running.eventsLeft > 0 ? this.queue.take(running.untilMs) : undefined;
    if (event === undefined) {
      this.#running = undefined;
      running.finish(this.#failure === undefined ? undefined : (this.#failure.error ?? new Error("the run failed")));
      return;
    }
    running.event = event;
    running.eventsLeft -= 1;
    this.#run(event);
  }

  #run(event: SimEvent): void {
    assert(event.atMs >= this.nowMs, "time never goes back");
    this.nowMs = event.atMs;
    this.events += 1;
    this.trace.event(event.atMs, event.actor.name, event.kind);
    try {
      event.actor.deliver(event.run);
    } catch (error) {
      this.#handleUncaught(error);
    }
  }

  /** An error that nobody caught belongs to the actor of the event that caused it. */
  #handleUncaught(error: unknown): void {
    const actor = this.#running?.event?.actor;
    if (actor?.handleUncaught !== undefined) actor.handleUncaught(error);
    else this.fail(error);
  }
}
