import { KIB } from "../../../base/limits.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { BackgroundLane } from "../../../base/scheduler/scheduler.ts";

/** A log with unwritten entries, which are synced in the journal but not yet in the log's own segments. */
export interface UnwrittenLog {
  readonly key: string;
  /** Whether the log writes its unwritten entries to the database, in one write with other logs. */
  readonly staysSmall: boolean;
  /** Asks the log to write its unwritten entries to its segments. */
  writeBehind(): void;
}

const CHECK_MS = 100;
/** The number of logs that write to their own files concurrently, within the scheduler's window. */
const FILES_MAX = 2;
/**
 * The same at the highest debt. The further logs do not wait for the window, because slow uploads or a slow disk must
 * not let the unwritten entries fill the memory.
 */
const FILES_IN_DEBT_MAX = 8;
/** The limits for small logs that write concurrently. A vote may wait for their shared write of the database. */
const SMALL_LOGS_MAX = 64;
const SMALL_BYTES_MAX = 256 * KIB;

export interface WriteBehindLimits {
  /**
   * The size of unwritten entries in memory, in bytes, above which more logs are asked to write them to their segments.
   * The entries of logs that were already asked do not count.
   */
  readonly bytesMax: number;
  readonly ageMsMax: number;
}

interface Unwritten {
  readonly log: UnwrittenLog;
  bytes: number;
  /** The number of the oldest journal file with an unwritten entry of the log. */
  readonly file: number;
  readonly sinceMs: number;
  /** Set when the log is asked. `smallBytes` is undefined if the log writes to its own files. */
  asked: { readonly smallBytes: number | undefined; leaveWindow?: () => void } | undefined;
}

/**
 * Asks logs to write their unwritten entries to their segments when the entries of all logs take too much memory, when
 * a log's entries are old, or when they prevent the removal of an old journal file. The log that has waited longest is
 * asked first.
 *
 * A log may write early when its entries have reached half of the maximum age. Each check selects a few such logs.
 * Otherwise, a thousand logs that began to wait at the same time would all reach the maximum age at the same time.
 */
export class WriteBehind {
  readonly #clock: Clock;
  readonly #lane: BackgroundLane;
  readonly #limits: WriteBehindLimits;
  /** By log key. The log that has waited longest is the first. */
  readonly #unwritten = new Map<string, Unwritten>();
  #askedFiles = 0;
  #askedSmallLogs = 0;
  #askedSmallBytes = 0;
  #bytes = 0;
  #askedBytes = 0;
  /** The number of logs that may still write early, before a limit requires it. Set by each check. */
  #earlyLeft = 0;
  /**
   * The number of a journal file. Logs with unwritten entries in earlier files have to write them, so that these files
   * can be removed.
   */
  #firstFile = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, lane: BackgroundLane, limits: WriteBehindLimits) {
    this.#lane = lane;
    this.#clock = clock;
    this.#limits = limits;
  }

  /**
   * Adds unwritten entries of a log. `file` is the number of the journal file that contains them, and `bytes` is the
   * memory that they take.
   */
  add(log: UnwrittenLog, file: number, bytes: number): void {
    const unwritten = this.#unwritten.get(log.key);
    this.#bytes += bytes;
    if (unwritten === undefined)
      this.#unwritten.set(log.key, { log, bytes, file, sinceMs: this.#clock.monotonicMs(), asked: undefined });
    else {
      unwritten.bytes += bytes;
      if (unwritten.asked !== undefined) this.#askedBytes += bytes;
    }
    this.#timer ??= this.#clock.after(CHECK_MS, () => this.#check());
    if (this.#bytes - this.#askedBytes > this.#limits.bytesMax) this.#ask();
  }

  /** Removes a log that has no unwritten entries any more or will not write them. */
  done(key: string): void {
    const unwritten = this.#unwritten.get(key);
    if (unwritten === undefined) return;
    this.#unwritten.delete(key);
    this.#bytes -= unwritten.bytes;
    this.#count(unwritten, -1);
    unwritten.asked?.leaveWindow?.();
    this.#ask();
  }

  /**
   * Asks logs to write the unwritten entries that are in journal files before `file`, so that these files can be
   * removed.
   */
  clear(file: number): void {
    this.#firstFile = file;
    this.#ask();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    this.#timer = this.#unwritten.size > 0 ? this.#clock.after(CHECK_MS, () => this.#check()) : undefined;
    this.#earlyLeft = Math.ceil((this.#unwritten.size * CHECK_MS) / (this.#limits.ageMsMax / 2));
    this.#lane.owe(this.#debt());
    this.#ask();
  }

  /** Rises from 0 at the limit of size or age to 1 at twice the limit. */
  #debt(): number {
    const { bytesMax, ageMsMax } = this.#limits;
    const [oldest] = this.#unwritten.values();
    const ageMs = oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest.sinceMs;
    return Math.min(1, Math.max(1, this.#bytes / bytesMax, ageMs / ageMsMax) - 1);
  }

  #ask(): void {
    const { bytesMax, ageMsMax } = this.#limits;
    const nowMs = this.#clock.monotonicMs();
    for (const unwritten of this.#unwritten.values()) {
      if (unwritten.asked !== undefined) continue;
      const ageMs = nowMs - unwritten.sinceMs;
      const isDue = this.#bytes - this.#askedBytes > bytesMax || unwritten.file < this.#firstFile || ageMs >= ageMsMax;
      if (!isDue && (this.#earlyLeft === 0 || ageMs < ageMsMax / 2)) return;
      const { staysSmall } = unwritten.log;
      if (!this.#hasRoom(staysSmall)) return;
      if (!isDue) this.#earlyLeft -= 1;
      this.#begin(unwritten, staysSmall);
    }
  }

  #hasRoom(isSmall: boolean): boolean {
    if (isSmall) return this.#askedSmallLogs < SMALL_LOGS_MAX && this.#askedSmallBytes < SMALL_BYTES_MAX;
    return this.#askedFiles < FILES_MAX || (this.#askedFiles < FILES_IN_DEBT_MAX && this.#debt() === 1);
  }

  #begin(unwritten: Unwritten, isSmall: boolean): void {
    const { log } = unwritten;
    const asked: Unwritten["asked"] = { smallBytes: isSmall ? unwritten.bytes : undefined };
    unwritten.asked = asked;
    this.#count(unwritten, 1);
    const isWaiting = (): boolean => this.#unwritten.get(log.key) === unwritten;
    if (isSmall || this.#askedFiles > FILES_MAX) return this.#lane.run(() => void (isWaiting() && log.writeBehind()));
    const write = (leaveWindow: () => void): void => {
      if (!isWaiting()) return leaveWindow();
      asked.leaveWindow = leaveWindow;
      log.writeBehind();
    };
    void this.#lane.admit(1, () => new Promise<void>(write));
  }

  /** Adds an asked log to the totals, or subtracts it. */
  #count({ asked, bytes }: Unwritten, sign: 1 | -1): void {
    if (asked === undefined) return;
    this.#askedBytes += sign * bytes;
    if (asked.smallBytes === undefined) this.#askedFiles += sign;
    else {
      this.#askedSmallLogs += sign;
      this.#askedSmallBytes += sign * asked.smallBytes;
    }
  }
}
