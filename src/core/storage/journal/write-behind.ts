import type { Clock, Timer } from "../../../base/ports.js";

/** A log with unwritten entries, which are synced in the journal but not yet in the log's own segments. */
export interface UnwrittenLog {
  readonly key: string;
  /** Asks the log to write its unwritten entries to its segments. */
  writeBehind(): void;
}

const CHECK_MS = 100;
/**
 * The maximum number of logs that are asked to write their unwritten entries concurrently. These writes and syncs slow
 * down appends that wait for an acknowledgement.
 */
const ASKED_MAX = 8;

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
  readonly #limits: WriteBehindLimits;
  /** By log key. The log that has waited longest is the first. */
  readonly #unwritten = new Map<string, Unwritten>();
  readonly #asked = new Set<string>();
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

  constructor(clock: Clock, limits: WriteBehindLimits) {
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
    if (unwritten === undefined) this.#unwritten.set(log.key, { log, bytes, file, sinceMs: this.#clock.monotonicMs() });
    else {
      unwritten.bytes += bytes;
      if (this.#asked.has(log.key)) this.#askedBytes += bytes;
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
    if (this.#asked.delete(key)) this.#askedBytes -= unwritten.bytes;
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
    this.#ask();
  }

  #ask(): void {
    const { bytesMax, ageMsMax } = this.#limits;
    const nowMs = this.#clock.monotonicMs();
    for (const [key, unwritten] of this.#unwritten) {
      if (this.#asked.size >= ASKED_MAX) return;
      if (this.#asked.has(key)) continue;
      const ageMs = nowMs - unwritten.sinceMs;
      const isDue = this.#bytes - this.#askedBytes > bytesMax || unwritten.file < this.#firstFile || ageMs >= ageMsMax;
      if (!isDue && (this.#earlyLeft === 0 || ageMs < ageMsMax / 2)) return;
      if (!isDue) this.#earlyLeft -= 1;
      this.#asked.add(key);
      this.#askedBytes += unwritten.bytes;
      unwritten.log.writeBehind();
    }
  }
}
