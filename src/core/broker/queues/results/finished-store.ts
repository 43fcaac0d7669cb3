import { KIB } from "../../../../base/limits.ts";
import { ownCopy } from "../../../../base/own-buffer.ts";
import type { JobOutcome } from "../../../../base/queues/job-results.ts";
import { PackedResults } from "../../../../base/queues/packed-results.ts";
import type { ByteReader, PartsWriter } from "../../formats/bytes.ts";
import type { SettleStep } from "../state/queue-steps.ts";
import { UNTRIED } from "../state/tried-jobs.ts";
import { type FinishedJob, FinishedPage, type IdHashes, type NewFinishedJob, NO_ID } from "./finished-page.ts";
import type { Keeping } from "./finished-steps.ts";

/** What the stores of one partition share. */
export interface StoreOwner {
  /** The time of the entry that is being applied. */
  readonly timeMs: number;
  /** The number of discarded jobs that this entry may still list. */
  discardsLeft: number;
  idOf(offset: number): IdHashes;
  pageFilled(): void;
}

type JobEnding = Pick<NewFinishedJob, "attempts" | "error" | "result">;

/** Stands for the attempts of a job whose success was refused. */
export const REFUSED = -1;

/** The approximate size of the rows of one export. */
const EXPORT_BYTES = 256 * KIB;

/**
 * The finished jobs of one group and partition. Part of the replicated state.
 *
 * The jobs are in memory and in snapshots, so they need no files and hold back no retention. The price is a limit on
 * their size in a partition. Dead letters are not in the store, because a retry makes them unfinished again;
 * `sweep-ids` spares their ids instead.
 */
export class FinishedStore {
  #keeping: Keeping = { ms: 0, bytes: 0, version: 0 };
  readonly #owner: StoreOwner;
  /** Oldest first. All but the last are full. */
  readonly #pages: FinishedPage[] = [];
  #bytes = 0;
  /** The size of all dropped pages, which is the position of the first row for `export`. */
  #start = 0;

  constructor(owner: StoreOwner) {
    this.#owner = owner;
  }

  get keeping(): Keeping {
    return this.#keeping;
  }

  get pages(): readonly FinishedPage[] {
    return this.#pages;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Ignores settings that are older than the present ones, because they could drop jobs that must be kept. */
  keep({ ms, bytes, version }: Keeping): void {
    if (version < this.#keeping.version) return;
    this.#keeping = { ms, bytes, version };
    while (this.#bytes > (ms === 0 ? 0 : bytes)) this.dropOldest();
  }

  add(offset: number, outcome: JobOutcome, { attempts, error, result }: JobEnding): void {
    if (this.#keeping.ms > 0)
      this.#append({
        offset,
        timeMs: this.#owner.timeMs,
        id: this.#owner.idOf(offset),
        outcome,
        attempts,
        error,
        result,
      });
  }

  /** Adds the jobs of a successful settlement. `attempts` has a number for each, or `REFUSED`. */
  addDone({ offsets = [], results, error = "" }: SettleStep, attempts: readonly number[]): void {
    if (this.#keeping.ms <= 0) return;
    const { timeMs } = this.#owner;
    const result = PackedResults.from(results);
    // One object serves all jobs, because every replica does this for every job.
    const job = { offset: 0, timeMs, id: NO_ID, outcome: "done" as const, attempts: 0, error, result, position: 0 };
    for (let at = 0; at < offsets.length; at++) {
      if (attempts[at] === REFUSED) continue;
      job.offset = offsets[at] as number;
      job.id = this.#owner.idOf(job.offset);
      job.attempts = attempts[at] as number;
      job.position = at;
      this.#append(job);
    }
  }

  /** Adds the unfinished jobs of a range, which end without a result. */
  addRange(
    group: { nextUnfinished(offset: number): number },
    { from, to }: { readonly from: number; readonly to: number },
    outcome: JobOutcome,
    { attempts, error } = UNTRIED,
  ): void {
    for (let offset = group.nextUnfinished(from); offset < to; offset = group.nextUnfinished(offset + 1)) {
      if (outcome === "discarded" && this.#owner.discardsLeft-- <= 0) return;
      this.add(offset, outcome, { attempts, error, result: "" });
    }
  }

  get(offset: number): FinishedJob | undefined {
    for (let at = this.#pages.length - 1; at >= 0; at--) {
      const page = this.#pages[at] as FinishedPage;
      const row = page.rowOf(offset);
      if (row !== undefined) return page.jobAt(row);
    }
    return undefined;
  }

  /** Returns the highest offset before `end` of a job with an id that is no duplicate. */
  offsetOf(id: IdHashes, end = Number.POSITIVE_INFINITY): number | undefined {
    const offset = this.#pages.reduceRight(
      (highest, page) => (page.offsetMax > highest ? Math.max(highest, page.offsetOf(id, end)) : highest),
      -1,
    );
    return offset < 0 ? undefined : offset;
  }

  /** Whether the time of all jobs in the oldest page is over. */
  hasExpired(nowMs: number): boolean {
    return (this.#pages[0]?.timeMsMax ?? Number.POSITIVE_INFINITY) + this.#keeping.ms <= nowMs;
  }

  dropOldest(): void {
    const bytes = this.#pages.shift()?.length ?? 0;
    this.#bytes -= bytes;
    this.#start += bytes;
  }

  /**
   * Returns the next rows for an `import-finished` step, oldest first; none at the end. `from` is 0 or an earlier
   * `next`. Positions are the same on all replicas and only rise, so a mirror can keep one and later get only the new
   * jobs.
   */
  export(from: number): { readonly rows: Buffer; readonly next: number } {
    const parts: Buffer[] = [];
    let next = this.#start;
    for (const page of this.#pages) {
      if (next - Math.max(from, this.#start) >= EXPORT_BYTES) break;
      const skipped = from - next;
      if (skipped < page.length)
        parts.push(page.bytes.subarray(page.rows().find((row) => row >= skipped) ?? page.length));
      next += page.length;
    }
    return { rows: Buffer.concat(parts), next };
  }

  /**
   * Adds the exported jobs whose offsets the store lacks, and returns their number. Malformed rows are skipped, because
   * applying a step must not fail.
   */
  import(rows: Buffer): number {
    if (this.#keeping.ms === 0) return 0;
    const page = new FinishedPage(rows);
    const jobs = page.rows().map((row) => page.jobAt(row));
    // A copy cancels a replaced job that its source was already running.
    const isNews = ({ outcome }: FinishedJob, known: FinishedJob | undefined): boolean =>
      known === undefined || (outcome === "done" && known.outcome !== "done");
    const missing = jobs.filter((job) => job.error.length <= KIB && isNews(job, this.get(job.offset)));
    for (const job of missing) this.#append(job);
    return missing.length;
  }

  write(writer: PartsWriter): void {
    const { ms, bytes, version } = this.#keeping;
    for (const value of [ms, bytes, version, this.#start, this.#pages.length]) writer.number(value);
    for (const page of this.#pages) writer.sharedBytes(page.bytes);
  }

  read(reader: ByteReader): void {
    this.#keeping = { ms: reader.number(), bytes: reader.number(), version: reader.number() };
    this.#start = reader.number();
    for (let left = reader.number(); left > 0; left--) this.#pages.push(new FinishedPage(ownCopy(reader.bytes())));
    this.#bytes = this.#pages.reduce((sum, { length }) => sum + length, 0);
  }

  #append(job: NewFinishedJob): void {
    let page = this.#pages.at(-1);
    if (page === undefined || page.isFull) {
      page = new FinishedPage();
      this.#pages.push(page);
    }
    this.#bytes += page.add(job, this.#pages.length > 1);
    while (this.#bytes > this.#keeping.bytes) this.dropOldest();
    if (page.isFull) this.#owner.pageFilled();
  }
}
