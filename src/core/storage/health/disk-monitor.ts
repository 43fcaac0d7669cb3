import type { DiskHealth } from "../../../base/cluster/disk-health.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { DiskSpace } from "../disk-space.ts";
import { type Files, writeFile } from "../files.ts";
import { isOutOfSpace } from "../is-out-of-space.ts";
import { PendingCalls } from "./pending-calls.ts";
import { type DiskWatcher, watchFiles } from "./watched-ports.ts";

export interface DiskMonitorOptions {
  readonly files: Files;
  readonly folder: string;
  readonly space: Pick<DiskSpace, "room" | "measured" | "look" | "watch">;
  readonly reserveBytes: number;
  readonly hungAfterMs: number;
  readonly clock: Clock;
  readonly former?: FormerMonitor | undefined;
}

/** The monitor before the data folder was reopened. Its health lasts until its recovery time has passed. */
export type FormerMonitor = Pick<DiskMonitor, "health" | "recoveryMs">;

/** Durations as multiples of `hungAfterMs`, which is 2 s by default. */
const TIMES = {
  probePeriod: 0.25,
  /** A slower probe does not show that the disk is well. */
  goodProbeMax: 0.5,
  /** The time without a sign after which the disk is healthy. It doubles with each relapse, up to `recoveryMax`. */
  recoveryMin: 5,
  recoveryMax: 20,
  /** A disk that becomes sick within this time after its recovery has a relapse. */
  relapse: 30,
  /** Another broker needs at most this long to find out that its disk hangs too. */
  answerMax: 2,
  /** A disk on which all probes fail for this long needs a person, or a new mount. */
  broken: 15,
} as const;

const PROBE_FILE = "probe";
const PROBE_BYTES = 4 * KIB;
/** A start writes the entries of the journal to their segments, and new tables for both databases. */
const REOPENING_BYTES = 64 * MIB;

/**
 * Judges the health of a broker's disk from three signs: too little free space, a call that does not end, and a failed
 * write. The disk is sick from the first sign. It is healthy again after probes have succeeded for the recovery time
 * without a sign, so that leaderships do not move back and forth. A healthy disk is not probed and needs no timer.
 */
export class DiskMonitor {
  /** Watches the logs, the journal and the database, which write nothing after a failure (safety rule 11). */
  readonly essential: DiskWatcher;
  /** Watches the files whose writers try again. */
  readonly optional: DiskWatcher;
  readonly #options: DiskMonitorOptions;
  readonly #calls: PendingCalls;
  readonly #files: Files;
  readonly #watchers = new Set<() => void>();
  #health: DiskHealth;
  /** The first error since the last good probe, or the one that has stopped an essential part. */
  #failure: Error | undefined;
  #hasStoppedParts = false;
  #canReopen = false;
  #hasHung = false;
  #hasSign = false;
  #sickSinceMs: number;
  #lastSignMs: number;
  #failingSinceMs: number | undefined;
  #recoveredMs = Number.NEGATIVE_INFINITY;
  #recoveryMs: number;
  #timer: Timer | undefined;
  #probing: Promise<boolean> | undefined;
  #isRunning = false;

  constructor(options: DiskMonitorOptions) {
    const { clock, hungAfterMs, files, former } = options;
    this.#options = options;
    this.#health = former?.health ?? "healthy";
    this.#sickSinceMs = clock.monotonicMs();
    this.#lastSignMs = this.#sickSinceMs;
    this.#recoveryMs = former?.recoveryMs ?? TIMES.recoveryMin * hungAfterMs;
    const calls = new PendingCalls({ clock, hungAfterMs, onHung: () => this.#onHung() });
    this.#calls = calls;
    this.essential = { calls, onFailed: (error) => this.#onFailed(error, { isEssential: true }) };
    this.optional = { calls, onFailed: (error) => this.#onFailed(error, { isEssential: false }) };
    this.#files = watchFiles(files, this.optional);
  }

  get health(): DiskHealth {
    return this.#health;
  }

  /** The time since the disk became sick. Undefined while it is healthy, and while it recovers without a sign. */
  get sickForMs(): number | undefined {
    return this.#hasSign ? this.#options.clock.monotonicMs() - this.#sickSinceMs : undefined;
  }

  /** The time without a sign after which the disk is healthy again. */
  get recoveryMs(): number {
    return this.#recoveryMs;
  }

  get answerMsMax(): number {
    return TIMES.answerMax * this.#options.hungAfterMs;
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Whether a failed write has stopped a log, the journal or the database, and the disk can write again. */
  get canReopen(): boolean {
    return this.#canReopen;
  }

  /** Whether all probes have failed for a long time, for another reason than a lack of space. */
  get isBroken(): boolean {
    const { clock, hungAfterMs } = this.#options;
    const sinceMs = this.#failingSinceMs;
    return sinceMs !== undefined && clock.monotonicMs() - sinceMs >= TIMES.broken * hungAfterMs;
  }

  /** Calls `changed` when `health` or `canReopen` changes, and when a sign appears or ends. */
  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  /** Begins to judge. Earlier signs count too. Tools that only read a data folder do not call it. */
  start(): void {
    this.#isRunning = true;
    this.#lastSignMs = this.#options.clock.monotonicMs();
    this.#options.space.watch(() => this.#judgeSoon());
    this.#judge();
  }

  /** Probes the disk, and resolves with whether it has written in time. An idle broker has no other sign. */
  probe(): Promise<boolean> {
    if (!this.#isRunning) return Promise.resolve(false);
    this.#probing ??= this.#probe().finally(() => {
      this.#probing = undefined;
      this.#judge();
    });
    return this.#probing;
  }

  close(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
    this.#calls.close();
  }

  #onHung(): void {
    this.#hasHung = true;
    this.#judge();
  }

  #onFailed(error: Error, { isEssential }: { readonly isEssential: boolean }): void {
    // Stopped parts only repeat their error. Other files can still show that a full disk has begun to fail.
    const isWorse = !isEssential && isOutOfSpace(this.#failure) && !isOutOfSpace(error);
    if (this.#hasStoppedParts && !isWorse) return;
    this.#hasStoppedParts ||= isEssential;
    this.#failure = error;
    this.#judgeSoon();
  }

  #judgeSoon(): void {
    this.#options.clock.soon(() => this.#judge());
  }

  /** Writes a new file, because the blocks of an existing one could be overwritten on a full disk. Never rejects. */
  async #probe(): Promise<boolean> {
    const { folder, clock, space } = this.#options;
    const path = `${folder}/${PROBE_FILE}`;
    const beganMs = clock.monotonicMs();
    const failureBefore = this.#failure;
    const looking = space.look();
    try {
      await writeFile(this.#files, path, zeroedBuffer(PROBE_BYTES), { sync: true });
      await this.#files.remove(path);
    } catch (error) {
      // An error such as EMFILE leaves the disk healthy, and no later probe would then clear the time.
      const isFailing = this.#failure !== undefined && !isOutOfSpace(error);
      this.#failingSinceMs = isFailing ? (this.#failingSinceMs ?? beganMs) : undefined;
      // No probe succeeds on a full disk, which would otherwise stay hung until it has space.
      if (isOutOfSpace(error) && this.#hasAnswered(beganMs)) this.#hasHung = false;
      return false;
    } finally {
      await looking;
    }
    this.#failingSinceMs = undefined;
    if (!this.#hasAnswered(beganMs)) return false;
    this.#hasHung = false;
    if (this.#failure !== failureBefore) return false;
    if (this.#hasStoppedParts) this.#allowReopening();
    else this.#failure = undefined;
    return true;
  }

  /** Whether a probe has ended in time, and no other call hangs. */
  #hasAnswered(beganMs: number): boolean {
    const { clock, hungAfterMs } = this.#options;
    return !this.#calls.isHung && clock.monotonicMs() - beganMs <= TIMES.goodProbeMax * hungAfterMs;
  }

  #allowReopening(): void {
    const { space, reserveBytes } = this.#options;
    if (this.#canReopen || space.measured.freeBytes < Math.min(reserveBytes / 2, REOPENING_BYTES)) return;
    this.#canReopen = true;
    this.#notify();
  }

  #sign(): DiskHealth | undefined {
    const failure = this.#failure;
    if (failure !== undefined && !isOutOfSpace(failure)) return "failing";
    if (this.#hasHung) return "hung";
    return failure !== undefined || this.#options.space.room !== "enough" ? "full" : undefined;
  }

  #judge(): void {
    if (!this.#isRunning) return;
    const { clock, hungAfterMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const before = { health: this.#health, hasSign: this.#hasSign };
    const sign = this.#sign();
    if (sign !== undefined || before.hasSign) this.#lastSignMs = nowMs;
    this.#hasSign = sign !== undefined;
    if (sign !== undefined && before.health === "healthy") this.#becomeSick(nowMs);
    if (sign !== undefined) this.#health = sign;
    else if (before.health !== "healthy" && nowMs - this.#lastSignMs >= this.#recoveryMs) {
      this.#health = "healthy";
      this.#recoveredMs = nowMs;
    }
    if (this.#health === "healthy") {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else this.#timer ??= clock.every(TIMES.probePeriod * hungAfterMs, () => void this.probe());
    if (this.#health !== before.health || this.#hasSign !== before.hasSign) this.#notify();
  }

  #becomeSick(nowMs: number): void {
    const { hungAfterMs } = this.#options;
    const isRelapse = nowMs - this.#recoveredMs < TIMES.relapse * hungAfterMs;
    this.#sickSinceMs = nowMs;
    this.#recoveryMs = isRelapse
      ? Math.min(2 * this.#recoveryMs, TIMES.recoveryMax * hungAfterMs)
      : TIMES.recoveryMin * hungAfterMs;
  }

  #notify(): void {
    for (const changed of [...this.#watchers]) changed();
  }
}
