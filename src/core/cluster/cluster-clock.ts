import type { NodeId } from "../../base/ids.ts";
import type { Clock, ClusterTime, Logger, Moment, Timer } from "../../base/ports.ts";
import { agrees, STEADY_MS, type TimeState, timeAfter, unknownTime } from "./cluster-time.ts";
import { type Located, machineOf } from "./failure-domains.ts";

export interface ClockPeers {
  readonly peers: Iterable<NodeId>;
  isUp(peer: NodeId): boolean;
  /** Sends the time of this broker's system clock to all peers. */
  announceClock(): void;
}

export interface ClusterClockOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Stores cluster time on disk, so that the broker can continue from the last saved time after a restart. */
  readonly saved: { load(): Promise<number | undefined>; save(clusterTimeMs: number): Promise<void> };
}

/** The time between two announcements of this broker's clock. */
const PERIOD_MS = 10_000;
/**
 * A peer's clock is ignored after more than this many periods without an announcement. Periods in which this process
 * was suspended do not count, because it could not receive announcements.
 */
const SILENT_PERIODS_MAX = 3;
/**
 * The number of readings that are kept for each peer's clock. The highest reading is used, because it is the most
 * accurate: the delay of a message makes a clock appear slow.
 */
const READINGS_KEPT = 3;
const SAVE_MS = 60_000;

const JUMPED =
  "the system clock has jumped, or this broker was off. " +
  "Until the clock is trusted again, the age of records increases only while the broker runs. " +
  `Correct the clock if it is wrong. A clock is trusted after ${STEADY_MS / 3_600_000} hours without a jump`;

/**
 * Provides cluster time on this broker. Collects readings of the other brokers' clocks, and logs when this broker's
 * system clock differs from cluster time.
 */
export class ClusterClock implements ClusterTime {
  readonly #options: ClusterClockOptions;
  #state: TimeState;
  readonly #startedMs: number;
  /** The `earliestMs` of the last returned `Moment`. */
  #lastMs = 0;
  #peers: ClockPeers | undefined;
  /**
   * The machines of the peers. A peer that is missing here does not count, because it may share the machine of another
   * broker.
   */
  #machines: ReadonlyMap<NodeId, string> = new Map();
  #ownMachine: string | undefined;
  /** The last readings of each peer's clock, newest first. */
  readonly #readings = new Map<NodeId, { readonly offsetsMs: readonly number[]; silentPeriods: number }>();
  readonly #timers: Timer[] = [];
  /**
   * Whether `#report` has logged that the system clock differs from cluster time, and has not logged yet that they
   * agree again.
   */
  #isStray = false;
  /**
   * Whether enough system clocks to compute cluster time were known at least once since this broker started. Before
   * that, the time is uncertain, because the broker may have been off for any length of time.
   */
  #isConfirmed = false;
  /**
   * Whether the clock of another machine agrees with cluster time. A system clock that is ahead is then wrong, even
   * without a majority. Otherwise it may be right, because the monotonic clock stops while a machine is suspended.
   */
  #isWitnessed = false;
  /**
   * The offset of the latest clock of another machine, if that disagrees with this broker's. While the time is unknown,
   * either may be right. Records that were dated by a clock of the past would expire as soon as the time is known.
   * A system clock that is not behind the saved time is kept: it is at most as slow as this broker was off, and a
   * peer's clock of the future would otherwise end valid credentials here too.
   */
  #disputingOffsetMs = Number.NEGATIVE_INFINITY;

  /** Creates a clock that continues from the last saved time. */
  static async open(options: ClusterClockOptions): Promise<ClusterClock> {
    return new ClusterClock(options, await options.saved.load());
  }

  private constructor(options: ClusterClockOptions, savedMs: number | undefined) {
    this.#options = options;
    this.#startedMs = options.clock.monotonicMs();
    this.#state =
      savedMs === undefined ? unknownTime : { ...unknownTime, offsetMs: savedMs - options.clock.monotonicMs() };
  }

  /** Begins to exchange clock readings with the other brokers, and to save cluster time regularly. */
  start(peers: ClockPeers): void {
    const { clock } = this.#options;
    this.#peers = peers;
    this.#check();
    this.#timers.push(
      clock.every(PERIOD_MS, () => {
        peers.announceClock();
        for (const [peer, reading] of this.#readings)
          if (++reading.silentPeriods > SILENT_PERIODS_MAX) this.#readings.delete(peer);
        this.#check();
      }),
      clock.every(SAVE_MS, () => void this.#save()),
    );
  }

  /** Sets the machines of the brokers. The brokers of a machine read the same system clock, so they count as one. */
  locate(self: Located, brokers: readonly Located[]): void {
    this.#ownMachine = machineOf(self);
    this.#machines = new Map(brokers.map((broker) => [broker.nodeId, machineOf(broker)]));
  }

  /** Adds a reading of another broker's clock, and computes cluster time again. */
  onPeerClock(from: NodeId, wallMs: number): void {
    const offsetMs = wallMs - this.#options.clock.monotonicMs();
    const before = this.#readings.get(from)?.offsetsMs ?? [];
    this.#readings.set(from, { offsetsMs: [offsetMs, ...before].slice(0, READINGS_KEPT), silentPeriods: 0 });
    this.#check();
  }

  /**
   * Returns the present cluster time. Its earliest bound does not go back, except to correct an error of at least
   * `AGREEMENT_MS`.
   */
  now(): Moment {
    const { clock } = this.#options;
    // The brokers of a test cluster share one clock, whose jumps are intended.
    if (clock.calendar !== undefined) return { earliestMs: clock.wallMs(), latestMs: clock.wallMs(), isCertain: true };
    const { offsetMs, basis } = this.#state;
    if (offsetMs === undefined || !this.#isConfirmed) {
      const knownMs = clock.monotonicMs() + Math.max(offsetMs ?? Number.NEGATIVE_INFINITY, this.#disputingOffsetMs);
      return { earliestMs: 0, latestMs: Math.max(clock.wallMs(), Math.floor(knownMs)), isCertain: false };
    }
    const nowMs = Math.floor(clock.monotonicMs() + offsetMs);
    if (nowMs > this.#lastMs || !agrees(nowMs, this.#lastMs)) this.#lastMs = nowMs;
    const earliestMs = this.#lastMs;
    if (basis === "majority") return { earliestMs, latestMs: earliestMs, isCertain: true };
    // Without a majority of clocks, the time is uncertain until this broker has run for `STEADY_MS`. The clock may
    // still be corrected, or be outvoted when the other brokers announce their clocks.
    return {
      earliestMs,
      latestMs: basis === "monotonic clock" && this.#isWitnessed ? earliestMs : Math.max(earliestMs, clock.wallMs()),
      isCertain: clock.monotonicMs() - this.#startedMs >= STEADY_MS,
    };
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) timer.cancel();
    await this.#save();
  }

  #check(): void {
    const peers = this.#peers;
    if (peers === undefined) return;
    const { clock } = this.#options;
    // A pause between these two readings would shift cluster time until the next check.
    const monotonicMs = clock.monotonicMs();
    const ownOffsetMs = clock.wallMs() - monotonicMs;
    this.#forgetAllBut(new Set(peers.peers));
    const announcing = [...peers.peers].filter((peer) => this.#machines.has(peer));
    const peerOffsetsMs = this.#offsetsOfOtherMachines();
    this.#state = timeAfter(this.#state, {
      monotonicMs,
      ownOffsetMs,
      peerOffsetsMs,
      machines: new Set([this.#ownMachine, ...announcing.map((peer) => this.#machines.get(peer))]).size,
    });
    this.#isConfirmed ||= this.#state.basis !== "monotonic clock";
    const { offsetMs } = this.#state;
    this.#isWitnessed = offsetMs !== undefined && peerOffsetsMs.some((peerMs) => agrees(peerMs, offsetMs));
    const isPlausible = offsetMs !== undefined && (ownOffsetMs > offsetMs || agrees(ownOffsetMs, offsetMs));
    const disputingMs = isPlausible ? [] : peerOffsetsMs.filter((peerMs) => !agrees(peerMs, ownOffsetMs));
    this.#disputingOffsetMs = Math.max(...disputingMs);
    this.#report();
  }

  #offsetsOfOtherMachines(): number[] {
    const highest = new Map<string, number>();
    for (const [peer, { offsetsMs }] of this.#readings) {
      const machine = this.#machines.get(peer);
      if (machine === undefined || machine === this.#ownMachine) continue;
      highest.set(machine, Math.max(highest.get(machine) ?? Number.NEGATIVE_INFINITY, ...offsetsMs));
    }
    return [...highest.values()];
  }

  /** The clock of a removed broker must not count towards a majority of the remaining brokers. */
  #forgetAllBut(peers: ReadonlySet<NodeId>): void {
    for (const peer of this.#readings.keys()) if (!peers.has(peer)) this.#readings.delete(peer);
  }

  /** Logs once when this broker's system clock begins to differ from cluster time, and once when they agree again. */
  #report(): void {
    const { clock, logger } = this.#options;
    const { stray, basis, offsetMs = 0 } = this.#state;
    // No warning is logged while too few clocks are known, because it is then uncertain which one is wrong.
    if (this.#isStray === (stray !== undefined) || (stray !== undefined && basis === "monotonic clock")) return;
    this.#isStray = stray !== undefined;
    const times = { systemClock: isoTime(clock.wallMs()), clusterTime: isoTime(clock.monotonicMs() + offsetMs) };
    if (stray === undefined) logger.info(times, "the system clock agrees with cluster time again");
    else if (basis === "majority")
      logger.warn(
        times,
        "the system clock differs from the clocks of the other brokers and is ignored; " +
          "correct it, for example with NTP",
      );
    else {
      const aheadMs = stray.offsetMs - offsetMs;
      // No warning is logged if the system clock is less than a day ahead of cluster time. Such a difference is normal,
      // for example after the machine was off for a night.
      logger[aheadMs > 0 && aheadMs < STEADY_MS ? "info" : "warn"](times, JUMPED);
    }
  }

  async #save(): Promise<void> {
    const { earliestMs } = this.now();
    // An unknown time is not saved, because the time that was saved earlier is still the best estimate.
    if (earliestMs === 0) return;
    await this.#options.saved
      .save(earliestMs)
      .catch((error: unknown) =>
        this.#options.logger.debug(
          { error },
          "cluster time was not saved; after a restart, the broker continues from an earlier saved time",
        ),
      );
  }
}

/** Formats a time for the log. The time of a wrong clock may be outside the range of `Date`. */
const isoTime = (ms: number): string => (Math.abs(ms) <= 8.64e15 ? new Date(ms).toISOString() : String(ms));
