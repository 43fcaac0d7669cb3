/** The limit on jobs lasts this long after a failure, and after each delivery from a backlog. */
const LIMITED_MS = 120_000;
const SILENCE_FACTOR = 8;
const FAILURES_UNTIL_STUCK = 3;

/**
 * Limits the jobs in flight from one broker after they have come too late. A pong waits behind the jobs, and a worker
 * returns jobs that arrive without a recent pong. On a slow link, the broker would otherwise send the same jobs for
 * ever.
 *
 * The limit is the number of jobs that have arrived in about the last quarter of a lease, so the jobs in flight take
 * about that long. On a fast link, it doubles with each round trip. All times are monotonic.
 */
export class Congestion {
  readonly #leaseMs: number;
  readonly #silenceMs: number;
  readonly #onStuck: () => void;
  #limitedUntilMs = Number.NEGATIVE_INFINITY;
  /** A count of arrivals that decays exponentially, and its time. */
  #recentJobs = 0;
  #countedMs = 0;
  /** The failures since the last job that came in time. Those within one lease count as one. */
  #failures = 0;
  #failedMs = Number.NEGATIVE_INFINITY;

  /** @param onStuck called once if not even single jobs arrive in time */
  constructor({ leaseMs, silenceMs }: { readonly leaseMs: number; readonly silenceMs: number }, onStuck: () => void) {
    this.#leaseMs = leaseMs;
    this.#silenceMs = silenceMs;
    this.#onStuck = onStuck;
  }

  creditMax(nowMs: number): number {
    return nowMs < this.#limitedUntilMs ? Math.max(1, Math.round(this.#recentAt(nowMs))) : Number.POSITIVE_INFINITY;
  }

  /** A single large job can take longer than the client's `silenceMs`. */
  silenceMsMax(nowMs: number): number {
    return this.#silenceMs * (nowMs < this.#limitedUntilMs ? SILENCE_FACTOR : 1);
  }

  /** Counts jobs that have arrived in time. */
  arrived(jobs: number, hasMore: boolean, nowMs: number): void {
    this.#failures = 0;
    if (nowMs >= this.#limitedUntilMs) return;
    this.#recentJobs = this.#recentAt(nowMs) + jobs;
    this.#countedMs = nowMs;
    if (hasMore) this.#limitedUntilMs = nowMs + LIMITED_MS;
  }

  /** Notes that jobs have arrived too late, or that a stream has fallen silent. */
  failed(nowMs: number): void {
    // An idle worker gets no job that would reset the count between unrelated outages.
    if (nowMs > this.#limitedUntilMs + this.#leaseMs) this.#failures = 0;
    this.#limitedUntilMs = nowMs + LIMITED_MS;
    if (nowMs - this.#failedMs < this.#leaseMs) return;
    this.#failedMs = nowMs;
    this.#failures += 1;
    if (this.#failures === FAILURES_UNTIL_STUCK) this.#onStuck();
  }

  #recentAt(nowMs: number): number {
    return this.#recentJobs * Math.exp((this.#countedMs - nowMs) / (Math.min(this.#leaseMs, this.#silenceMs) / 4));
  }
}
