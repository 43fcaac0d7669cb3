import type { Clock, Logger } from "../../base/ports.ts";

/** A refusal that will not end by itself, and that its client may retry without telling its user. */
export interface LastingRefusal {
  /** Equal for the repetitions of one refusal. */
  readonly key: string;
  /** Names the client and the object, in one sentence without a final dot. */
  readonly summary: string;
  readonly remedy: string;
  /** Whether the cause is gone. Default: it is gone when the client has stopped for a while. */
  readonly isOver?: () => boolean;
}

export type StuckClient = Pick<LastingRefusal, "summary" | "remedy">;

interface Series {
  refusal: LastingRefusal;
  readonly firstMs: number;
  lastMs: number;
  count: number;
  isStuck: boolean;
}

/** A client is stuck after this many refusals, of which the first is this old. */
const REFUSALS_MIN = 3;
const STUCK_AFTER_MS = 10_000;
/** A series ends after this time without a refusal. Most clients retry at least every 30 seconds. */
const QUIET_MS = 65_000;
const SERIES_MAX = 1_000;
const LISTED_MAX = 20;
const TEXT_LENGTH_MAX = 600;

/** Notices the clients that repeat a refused request without end. Logs each once, and lists it for the status. */
export class StuckClients {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The longest quiet first. */
  readonly #series = new Map<string, Series>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  refused(refusal: LastingRefusal): void {
    const nowMs = this.#clock.monotonicMs();
    this.#forgetQuiet(nowMs);
    const known = this.#series.get(refusal.key);
    // A flood of new keys must not displace a client that is stuck.
    if (known === undefined && this.#series.size >= SERIES_MAX) return;
    const series = known ?? { refusal, firstMs: nowMs, lastMs: nowMs, count: 0, isStuck: false };
    series.refusal = refusal;
    series.lastMs = nowMs;
    series.count += 1;
    this.#series.delete(refusal.key);
    this.#series.set(refusal.key, series);
    if (series.isStuck || series.count < REFUSALS_MIN || nowMs - series.firstMs < STUCK_AFTER_MS) return;
    series.isStuck = true;
    const { summary: why, remedy } = shortened(refusal);
    this.#logger.warn({ why, remedy }, "a client repeats a request that cannot succeed");
  }

  list(): StuckClient[] {
    this.#forgetQuiet(this.#clock.monotonicMs());
    const stuck = [...this.#series.values()].filter(({ isStuck, refusal }) => isStuck && refusal.isOver?.() !== true);
    return stuck
      .sort((a, b) => a.firstMs - b.firstMs)
      .slice(0, LISTED_MAX)
      .map(({ refusal }) => shortened(refusal));
  }

  #forgetQuiet(nowMs: number): void {
    for (const [key, { lastMs }] of this.#series) {
      if (nowMs - lastMs < QUIET_MS) return;
      this.#series.delete(key);
    }
  }
}

const shortened = ({ summary, remedy }: StuckClient): StuckClient => ({
  summary: summary.slice(0, TEXT_LENGTH_MAX),
  remedy: remedy.slice(0, TEXT_LENGTH_MAX),
});
