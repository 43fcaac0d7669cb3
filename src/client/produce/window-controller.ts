export interface WindowControllerOptions {
  /** The delay in milliseconds that the window may add to the base delay. */
  readonly targetMs: number;
  readonly bytesMin: number;
  readonly bytesMax: number;
}

/** The measurement of one acknowledged batch. */
export interface WindowSample {
  readonly bytes: number;
  /** The bytes in the window when the batch entered it, including the batch. */
  readonly loadBytes: number;
  /** The time from then until the acknowledgement. */
  readonly delayMs: number;
  /** The bytes that are still in the window at the acknowledgement. */
  readonly remainingBytes: number;
  /**
   * The measurements of `PinnedLoad`. `oldestMs` includes this batch, and `waitedByteMs` counts from the last sample.
   */
  readonly pinned?: { readonly oldestMs: number; readonly waitedByteMs: number };
}

/**
 * The mean load and delay of a round, weighted by bytes. By Little's law, their quotient is the rate of the
 * acknowledgements.
 */
type Round = Omit<WindowSample, "bytes" | "pinned">;

interface Probe {
  /** The delay before the last halving of the window. */
  readonly delayMs: number;
  /** The highest rate since the round that started the probe, in bytes per millisecond. */
  readonly rate: number;
  /**
   * The limit for the window after the probe. If the rate has fallen during the probe, the former rate times the new
   * delay would be far too much.
   */
  readonly bytesMax: number;
}

/** A round lasts until as many bytes are acknowledged as are in the window, and for at least this many batches. */
const ROUND_BATCHES_MIN = 8;
/** A simulated clock can measure a delay of 0. */
const DELAY_MS_MIN = 0.01;
/** The window is in use if the load is at least this fraction of it. */
const USED_PART = 0.6;
/** While the added delay is below this fraction of the target, the window is at least twice the load. */
const IDLE_PART = 0.25;
/** If half the window leaves more than this fraction of the delay, the rest is not a queue that the window causes. */
const DRAINED_PART = 0.75;
/**
 * A window that falls below this fraction of its peak during several long rounds starts a probe, because the cause can
 * be a longer base delay.
 */
const FALLEN_PART = 0.7;
const LONG_ROUNDS_FOR_PROBE = 4;
/**
 * A single long round is usually a pause of some process. It shrinks the window only if its delay is this many times
 * too long.
 */
const OUTLIER_FACTOR = 2;
/** The first probe accepts no base delay that is this many times longer than the target after the fastest batch. */
const IMPLAUSIBLE_FACTOR = 4;
const PROBE_INTERVAL_MS_MIN = 5_000;
/** A probe costs the throughput of about two base delays. This many lie between two probes. */
const PROBE_INTERVAL_DELAYS = 100;
/**
 * A base delay that has risen can be the effect of a short stall. It is checked after this fraction of the interval.
 */
const RECHECK_PART = 0.2;

/**
 * Calculates how many unacknowledged bytes keep the brokers busy without a long queue: the rate times the sum of base
 * delay and target. The product is that of BBR (Cardwell et al., BBR: Congestion-Based Congestion Control), and the
 * target above the base delay is that of LEDBAT (RFC 6817). The target is not 0, because brokers need a short queue to
 * write and replicate in large steps.
 *
 * The base delay is the delay without a queue. A probe finds it by halving the window until the delay no longer
 * follows. It is a mean, not BBR's minimum: one near leader among distant ones, or one fast sync among slow ones, would
 * make all other delays look like a queue.
 */
export class WindowController {
  readonly #options: WindowControllerOptions;
  #bytes: number;
  /** The largest window since the last probe. */
  #peakBytes: number;
  #baseMs = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  /** The delay of the last round, or of a slower batch since then. */
  #recentDelayMs = 0;
  /** The number of consecutive rounds whose delay was above base delay plus target. */
  #longRounds = 0;
  #probe: Probe | undefined;
  #nextProbeMs = 0;
  /** The bytes that entered before the probe halved the window. Their delays say nothing about the new window. */
  #skipBytes = 0;
  #halvedMs = Number.NEGATIVE_INFINITY;
  #sums = { batches: 0, bytes: 0, load: 0, delay: 0, waited: 0 };

  /** The window begins at its maximum, so a short transfer does not wait for it to grow. */
  constructor(options: WindowControllerOptions) {
    this.#options = options;
    this.#bytes = options.bytesMax;
    this.#peakBytes = options.bytesMax;
  }

  /** The size of the window. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The load below which a full window is filled again. The gap is half of the queue, so the brokers stay busy. Batches
   * then leave in groups that share messages and syncs, instead of one for each acknowledgement.
   */
  get refillBytes(): number {
    return this.#bytes * (1 - this.#options.targetMs / 2 / this.goalMs);
  }

  /** The time in milliseconds in which a batch is normally acknowledged at present. */
  get expectedDelayMs(): number {
    return Math.max(this.goalMs, this.#recentDelayMs);
  }

  /** @param nowMs the monotonic time of the acknowledgement */
  acknowledged(sample: WindowSample, nowMs: number): void {
    this.#recentDelayMs = Math.max(this.#recentDelayMs, sample.delayMs);
    this.#fastestMs = Math.min(this.#fastestMs, sample.delayMs);
    // Later batches of fast partitions can use up `skipBytes`. The old queue of a slow partition would then be taken
    // for the base delay.
    const hasOldBatches = sample.pinned !== undefined && sample.pinned.oldestMs <= this.#halvedMs;
    if (this.#skipBytes > 0 || hasOldBatches) {
      this.#skipBytes -= sample.bytes;
      return;
    }
    const round = this.#collect(sample);
    if (round === undefined) return;
    this.#recentDelayMs = round.delayMs;
    if (this.#probe === undefined) this.#adjust(round, nowMs);
    else this.#continueProbe(this.#probe, round, nowMs);
  }

  /** The delay in milliseconds at which the window aims. */
  get goalMs(): number {
    return this.#baseMs + this.#options.targetMs;
  }

  /** Returns the round if this sample completes it. */
  #collect({ bytes, loadBytes, delayMs, remainingBytes, pinned }: WindowSample): Round | undefined {
    const sums = this.#sums;
    sums.batches += 1;
    sums.bytes += bytes;
    sums.load += loadBytes * bytes;
    sums.delay += delayMs * bytes;
    sums.waited += pinned?.waitedByteMs ?? 0;
    if (sums.batches < ROUND_BATCHES_MIN || sums.bytes < remainingBytes) return undefined;
    this.#sums = { batches: 0, bytes: 0, load: 0, delay: 0, waited: 0 };
    // By Little's law, both sums are equal in a steady state. While a queue grows, only `waited` includes the batches
    // in it.
    const delay = Math.max(sums.delay, sums.waited);
    return { loadBytes: sums.load / sums.bytes, delayMs: Math.max(DELAY_MS_MIN, delay / sums.bytes), remainingBytes };
  }

  #adjust(round: Round, nowMs: number): void {
    const { targetMs, bytesMin } = this.#options;
    const { loadBytes, delayMs } = round;
    // The smallest window would not have shortened the delay of such a load.
    this.#baseMs = loadBytes <= bytesMin ? delayMs : Math.min(this.#baseMs, delayMs);
    const isDue = nowMs >= this.#nextProbeMs && loadBytes >= this.#bytes * USED_PART;
    const rate = loadBytes / delayMs;
    const wantedBytes = rate * this.goalMs;
    const halfwayBytes = (Math.min(this.#bytes, loadBytes) + wantedBytes) / 2;
    this.#longRounds = delayMs > this.goalMs ? this.#longRounds + 1 : 0;
    // Only a long delay shrinks the window. A low rate alone can mean that the program has little to send.
    if (this.#longRounds > 1 || delayMs > this.goalMs * OUTLIER_FACTOR)
      this.#resize(Math.min(this.#bytes, halfwayBytes));
    else if (delayMs < this.#baseMs + targetMs * IDLE_PART)
      this.#resize(Math.max(this.#bytes, wantedBytes, 2 * loadBytes));
    else if (this.#longRounds === 0) this.#resize(Math.max(this.#bytes, (this.#bytes + wantedBytes) / 2));
    this.#peakBytes = Math.max(this.#peakBytes, this.#bytes);
    const hasFallen = this.#longRounds >= LONG_ROUNDS_FOR_PROBE && this.#bytes < this.#peakBytes * FALLEN_PART;
    if (isDue || hasFallen) this.#halve(round, { rate, bytesMax: Math.max(this.#bytes, loadBytes) }, nowMs);
  }

  #continueProbe(probe: Probe, round: Round, nowMs: number): void {
    const rate = Math.max(probe.rate, round.loadBytes / round.delayMs);
    // Beside the target, a short base delay matters too little to pay throughput for a more exact value.
    const canHalve = this.#bytes > this.#options.bytesMin && round.delayMs > this.#options.targetMs / 3;
    // The first probe begins with a full send buffer. Its queues drain unevenly, so a delay that has not followed may
    // still be the rest of the longest one.
    const isImplausible =
      this.#nextProbeMs === 0 && round.delayMs > (this.#fastestMs + this.#options.targetMs) * IMPLAUSIBLE_FACTOR;
    if (canHalve && (isImplausible || round.delayMs < probe.delayMs * DRAINED_PART)) {
      this.#halve(round, { rate, bytesMax: probe.bytesMax }, nowMs);
      return;
    }
    const hasRisen = round.delayMs > this.#baseMs + this.#options.targetMs / 2;
    const intervalMs = Math.max(PROBE_INTERVAL_MS_MIN, round.delayMs * PROBE_INTERVAL_DELAYS);
    this.#nextProbeMs = nowMs + (hasRisen ? Math.min(intervalMs * RECHECK_PART, PROBE_INTERVAL_MS_MIN) : intervalMs);
    this.#probe = undefined;
    this.#longRounds = 0;
    this.#baseMs = round.delayMs;
    this.#resize(Math.min(rate * this.goalMs, probe.bytesMax));
    this.#peakBytes = this.#bytes;
  }

  #halve({ loadBytes, delayMs, remainingBytes }: Round, probe: Omit<Probe, "delayMs">, nowMs: number): void {
    this.#halvedMs = nowMs;
    this.#probe = { ...probe, delayMs };
    this.#skipBytes = remainingBytes;
    this.#resize(loadBytes / 2);
  }

  #resize(bytes: number): void {
    this.#bytes = Math.min(Math.max(bytes, this.#options.bytesMin), this.#options.bytesMax);
  }
}
