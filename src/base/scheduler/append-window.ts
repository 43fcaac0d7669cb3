import type { Clock } from "../ports.ts";
import { type Admission, type AdmissionSource, type WindowSize, WorkWindow } from "./work-window.ts";

/** A broker with at most this many busy partitions never waits. An append among so few is quiet. */
const APPENDS_MIN = 16;
const APPENDS_MAX = 8_192;
/** The window grows while an append takes less than this multiple of a quiet one, plus `QUEUE_MS`. */
const QUIET_TIMES = 2;
const QUEUE_MS = 40;
/**
 * A quiet append raises the mean only if the event loop was idle for this share of it. The delay of a busy CPU thus
 * does not count as that of a link, and the window stays small.
 */
const IDLE_SHARE_MIN = 0.5;
/** The share of a new measurement in the mean. */
const MEAN_SHARE = 1 / 16;
/** The shortest time after which a stuck place is freed. */
const HOLD_MS_MIN = 250;
/** After this time without a quiet append, the window drains once, because their mean may be out of date. */
const MEASURE_MS = 10_000;
/**
 * After this time with few appends, the window begins small again, like that of TCP (RFC 5681, section 4.1). A size
 * that suited busy partitions would admit hundreds of sleeping ones at once, and each of those costs more.
 */
const RESTART_MS = 5_000;

/** Call it once. Only an append that has been written counts as a measurement. */
export type EndAppend = (isWritten: boolean) => void;

type WindowClock = Pick<Clock, "monotonicMs" | "idleMs" | "after">;

/** The appends that begin before the next one ends. They share their syncs and messages, and so take equally long. */
interface Flight {
  isQuiet: boolean;
}

/**
 * The window for the partitions with an append in progress. No fixed size suits both a busy CPU, where each further
 * append only lengthens the queues, and a slow link or disk, where thousands must overlap. The size therefore follows
 * the delay, like that of TCP Vegas (Brakmo and Peterson 1995).
 */
export class AppendWindow implements WindowSize {
  /** A connection with at most this many appends is light, and does not wait. */
  readonly lightCostMax = 4;
  readonly #clock: WindowClock;
  readonly #window: WorkWindow;
  #size = APPENDS_MIN;
  /** The mean duration of quiet appends. */
  #quietMs = 0;
  /** When the latest quiet append ended. */
  #measuredMs = 0;
  /** The number of quiet appends that must end before the window has its size again. */
  #toMeasure = 0;
  #flight: Flight = { isQuiet: true };
  /** When an append last began among more than `APPENDS_MIN`. */
  #crowdedMs = 0;

  constructor(clock: WindowClock) {
    this.#clock = clock;
    this.#window = new WorkWindow(clock, this);
  }

  get root(): WorkWindow["root"] {
    return this.#window.root;
  }

  get costMax(): number {
    return this.#toMeasure > 0 ? APPENDS_MIN : this.#size;
  }

  get holdMsMax(): number {
    return Math.max(HOLD_MS_MIN, 2 * this.#targetMs());
  }

  #targetMs(): number {
    return QUIET_TIMES * this.#quietMs + QUEUE_MS;
  }

  /** Calls `start` when the window has room. */
  enter(source: AdmissionSource, start: (end: EndAppend) => void): void {
    const isLarge = this.#size > APPENDS_MIN && this.#window.held < APPENDS_MIN;
    if (isLarge && this.#clock.monotonicMs() - this.#crowdedMs > RESTART_MS) this.#size = APPENDS_MIN;
    const begin = (): void => {
      const beganMs = this.#clock.monotonicMs();
      const flight = this.#began(beganMs);
      const idleMs = this.#idleMs();
      // An append that waits for an election says nothing about the links.
      const countedMsMax = this.holdMsMax;
      start((isWritten) => {
        if (isWritten) {
          const tookMs = Math.min(countedMsMax, this.#clock.monotonicMs() - beganMs);
          if (flight.isQuiet) this.#measured(tookMs, this.#idleMs() - idleMs);
          this.#written(tookMs);
        }
        this.#window.leave(admission, isWritten);
      });
    };
    const admission: Admission = { source, cost: 1, begin };
    this.#window.enter(admission);
  }

  #began(nowMs: number): Flight {
    if (this.#window.held > APPENDS_MIN) {
      this.#crowdedMs = nowMs;
      this.#flight.isQuiet = false;
      if (nowMs - this.#measuredMs > MEASURE_MS) this.#toMeasure = APPENDS_MIN;
    }
    return this.#flight;
  }

  #idleMs(): number {
    return this.#clock.idleMs?.() ?? this.#clock.monotonicMs();
  }

  /** A busy CPU must not pass for a slow link, because more appends at a time would only make all of them wait. */
  #measured(tookMs: number, idleMs: number): void {
    if (tookMs < this.#quietMs || idleMs >= IDLE_SHARE_MIN * tookMs)
      this.#quietMs += (tookMs - this.#quietMs) * MEAN_SHARE;
    this.#measuredMs = this.#clock.monotonicMs();
    this.#toMeasure = Math.max(0, this.#toMeasure - 1);
  }

  /** The size at most doubles or halves in the time of one append, and changes less near the target. */
  #written(tookMs: number): void {
    this.#flight = { isQuiet: true };
    const change = Math.min(1, Math.max(-0.5, this.#targetMs() / tookMs - 1));
    const isInUse = this.root.hasItems && this.#toMeasure === 0;
    if (change < 0 || isInUse) this.#size = Math.min(APPENDS_MAX, Math.max(APPENDS_MIN, this.#size + change));
  }
}
