import { AsyncResource } from "node:async_hooks";
import type { Timer } from "../base/ports.ts";
import { type Actor, EventQueue, type SimEvent } from "./kernel/event-queue.ts";
import type { SimProcess } from "./kernel/sim-process.ts";
import { Timeline } from "./kernel/timeline.ts";
import { realTimers } from "./real-timers.ts";

/** Events per turn of the real event loop. Between turns, Node handles the test's own timers and IO. */
const TURN_EVENTS = 64;
/** An event that is at most this far away runs at once, like a packet or a timer without a delay. */
const NEAR_MS = 2.5;
/**
 * An idle cluster keeps the process alive for this time, or `node:test` would cancel a test that waits for a short
 * delay. It is the default time limit of a test in Vitest and Jest. Without a limit, a forgotten `stop` would hang the
 * test.
 */
const HOLD_MS = 5_000;
/**
 * The cluster's own activity causes no hurry later than this after the test's last action. Otherwise an endless retry
 * would occupy a processor.
 */
const UNATTENDED_MS_MAX = 600_000;

export interface TestTimelineOptions {
  readonly seed: number;
  /** The first date of the calendar, in milliseconds since 1970. */
  readonly dateMs: number;
  /** Receives errors that events throw. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Runs the events of a test cluster by itself, beside the test's own timers and IO. README.md explains its two times:
 * `nowMs` is protocol time, and `dateMs` is the calendar. It never reads the system's clock, so the order of events
 * does not depend on the speed of the machine. That order depends only on the seed, and on the events after which the
 * test acts.
 */
export class TestTimeline extends Timeline {
  /** A whole number of milliseconds since 1970. */
  #dateMs: number;
  readonly #dated = new EventQueue();
  readonly #periodic = new Map<() => void, SimProcess>();
  readonly #onFailure: (error: unknown) => void;
  /**
   * Events must not inherit the asynchronous context of the call that wakes the timeline, such as a transaction or a
   * span.
   */
  readonly #context = new AsyncResource("QuireTestCluster");
  #state: "running" | "sleeping" | "stopped" = "sleeping";
  #sleep: NodeJS.Timeout | undefined;
  #hurryUntilMs = 0;
  #attendedMs = 0;
  #holdLeftMs = HOLD_MS;

  constructor({ seed, dateMs, onFailure }: TestTimelineOptions) {
    super({ seed });
    this.#dateMs = dateMs;
    this.#onFailure = onFailure;
  }

  get dateMs(): number {
    return this.#dateMs;
  }

  /** The date of the next event of the calendar; Infinity if there is none. */
  get nextDateMs(): number {
    return this.#dated.nextMs;
  }

  override after(delayMs: number, kind: string, run: () => void, actor?: Actor): Timer {
    this.#wake();
    return super.after(delayMs, kind, run, actor);
  }

  /** Schedules an event for the moment at which the calendar reaches a date. */
  atDate(dateMs: number, run: () => void, actor: Actor): Timer {
    this.#wake();
    return this.#dated.add({ atMs: dateMs, actor, kind: "date", run });
  }

  atStops(run: () => void, process: SimProcess): Timer {
    this.#periodic.set(run, process);
    return { cancel: () => void this.#periodic.delete(run) };
  }

  /** Schedules the functions of `atStops`. */
  startPeriodicWork(): void {
    for (const [run, process] of this.#periodic) {
      if (process.isAlive) this.atDate(this.#dateMs, () => this.#periodic.has(run) && run(), process);
      else this.#periodic.delete(run);
    }
  }

  /** Moves the calendar forward. No protocol time passes. */
  leapTo(dateMs: number): void {
    this.#dateMs = Math.max(this.#dateMs, dateMs);
    this.#wake();
  }

  /** Runs the next `durationMs` of protocol time as fast as possible, because the test has asked for something. */
  hurry(durationMs: number): void {
    this.#attend();
    this.hurryUnattended(durationMs);
  }

  /** Like `hurry`, because a broker or client has done something. */
  hurryUnattended(durationMs: number): void {
    this.#wake();
    if (this.nowMs - this.#attendedMs < UNATTENDED_MS_MAX)
      this.#hurryUntilMs = Math.max(this.#hurryUntilMs, this.nowMs + durationMs);
  }

  fail(error: unknown): void {
    this.#onFailure(error);
  }

  /** Uses a promise, because fake timers may have replaced `process.nextTick`. */
  nextTick(run: () => void): void {
    Promise.resolve().then(run).catch(this.#onFailure);
  }

  /** Runs no further event. */
  stop(): void {
    this.#state = "stopped";
    realTimers.clearTimeout(this.#sleep);
  }

  #attend(): void {
    this.#attendedMs = this.nowMs;
    this.#holdLeftMs = HOLD_MS;
  }

  /** No code of the cluster runs while the timeline sleeps, so only the test can wake it. */
  #wake(): void {
    if (this.#state !== "sleeping") return;
    this.#attend();
    this.#state = "running";
    if (this.#sleep !== undefined) realTimers.clearTimeout(this.#sleep);
    this.#context.runInAsyncScope(() => realTimers.setImmediate(this.#turn));
  }

  /**
   * Node runs all promise jobs between two callbacks of `setImmediate`, so each event has ended before the next one
   * begins.
   */
  readonly #turn = (): void => {
    if (this.#state !== "running") return;
    if (!this.#hasUrgentEvent()) return this.#sleepUntilNextEvent();
    for (let left = TURN_EVENTS; left > 0; left--) realTimers.setImmediate(this.#runUrgentEvent);
    realTimers.setImmediate(this.#turn);
  };

  #hasUrgentEvent(): boolean {
    return this.#dated.nextMs <= this.#dateMs || this.queue.nextMs <= this.#urgentUntilMs();
  }

  #urgentUntilMs(): number {
    return Math.max(this.#hurryUntilMs, this.nowMs + NEAR_MS);
  }

  readonly #runUrgentEvent = (): void => {
    if (this.#state !== "running") return;
    const dated = this.#dated.take(this.#dateMs);
    if (dated !== undefined) return this.#run(dated);
    const event = this.queue.take(this.#urgentUntilMs());
    if (event === undefined) return;
    this.nowMs = Math.max(this.nowMs, event.atMs);
    this.#run(event);
  };

  #run({ actor, run }: SimEvent): void {
    try {
      actor.deliver(run);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Lets both times pass like real time. If the test wakes the timeline earlier, no time has passed. */
  #sleepUntilNextEvent(): void {
    this.#state = "sleeping";
    const sleepMs = Math.floor(Math.min(this.queue.nextMs - this.nowMs, this.#dated.nextMs - this.#dateMs, HOLD_MS));
    this.#sleep = realTimers.setTimeout(() => {
      this.#state = "running";
      this.nowMs += sleepMs;
      this.#dateMs += sleepMs;
      this.#holdLeftMs -= sleepMs;
      this.#turn();
    }, sleepMs);
    if (this.#holdLeftMs <= 0) this.#sleep.unref();
  }
}
