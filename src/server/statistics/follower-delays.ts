import type { Clock } from "../../base/ports.ts";
import { RecentDurations } from "./recent-durations.ts";

/** Two such intervals are the last ten seconds. */
const SAMPLE_MS = 5_000;
/** A single pause of either broker delays only a few messages, which this quantile leaves out. */
const QUANTILE = 0.9;

type Delays = ReadonlyMap<number, number>;

/** Measures how long other brokers recently took to have entries on their disks. */
export class FollowerDelays {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #recent = new Map<number, RecentDurations>();
  #sampledMs: number;
  #earlier: Delays = new Map();
  #later: Delays = new Map();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#sampledMs = clock.monotonicMs();
  }

  /** Returns the object that records the delays of a broker in seconds. */
  recent(nodeId: number): RecentDurations {
    return this.#recent.getOrInsertComputed(nodeId, () => new RecentDurations());
  }

  /** Takes a sample if the last one is old enough. */
  update(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sampledMs < SAMPLE_MS) return;
    this.#sampledMs = nowMs;
    this.#earlier = this.#later;
    const delays = new Map<number, number>();
    for (const [nodeId, recent] of this.#recent) {
      const seconds = recent.take(QUANTILE);
      if (seconds !== undefined) delays.set(nodeId, seconds * 1_000);
    }
    this.#later = delays;
  }

  /** Returns the delay of a broker in milliseconds. Undefined if nothing was sent to it. */
  of(nodeId: number): number | undefined {
    const a = this.#earlier.get(nodeId);
    const b = this.#later.get(nodeId);
    return a === undefined || b === undefined ? (a ?? b) : Math.max(a, b);
  }
}
