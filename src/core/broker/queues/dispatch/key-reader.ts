import { HASH_WORDS, KeyHash, newKeySecret } from "../../compaction/key-hash.ts";
import { readableOffset } from "../../readable-range.ts";
import { type JobBatch, type JobRecords, withRecord } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import type { JobLoader } from "./job-loader.ts";
import type { JobWaitlists } from "./job-waitlists.ts";
import { type KeyOrder, UNKNOWN } from "./key-order.ts";
import type { UnfitJobs } from "./unfit-jobs.ts";

/** The number of fingerprints that one call to `advance` makes, which takes a few milliseconds. */
const JOBS_PER_SLICE = 4_096;
/**
 * The reads in a second while other jobs are ready. Nearly all jobs that are asked for do have the key for which they
 * wait, so their reads gain nothing.
 */
const BUSY_READS_PER_TICK = 4;

export interface KeyReaderParts {
  readonly partition: LedQueuePartition;
  readonly state: GroupState;
  readonly loader: Pick<JobLoader, "find">;
  readonly unfit: UnfitJobs;
  readonly wake: () => void;
}

/**
 * Makes the fingerprints for the `KeyOrder` of one group and partition. A fingerprint is a hash of 52 bits with a
 * secret that never leaves this leader, so no producer can choose keys that share one.
 */
export class KeyReader {
  readonly #parts: KeyReaderParts;
  readonly #words = new Int32Array(HASH_WORDS);
  #hash: KeyHash | undefined;
  /**
   * The offset at which the search continues. It goes through the log again and again, so that the jobs of a batch
   * share a read.
   */
  #next = 0;
  /** The last read, until its first use. It has no batch if the record is missing. */
  #loaded: { readonly offset: number; readonly batch: JobBatch | undefined } | undefined;
  #reading: "no" | "yes" | "failed" = "no";
  #busyReads = 0;

  constructor(parts: KeyReaderParts) {
    this.#parts = parts;
  }

  /** Returns the fingerprint of a record's key, or `UNKNOWN` in a group without order. The record must be readable. */
  fingerprintOf(records: JobRecords, position: number): number {
    if (!this.#parts.state.isOrdered) return UNKNOWN;
    const { services } = this.#parts.partition;
    const bytes = records.slice(position, position);
    const cursor = services.records.cursor(bytes);
    cursor.next();
    this.#hash ??= new KeyHash(newKeySecret(services.random));
    this.#hash.write(bytes, Math.max(0, cursor.keyStart), Math.max(0, cursor.keyEnd), this.#words, 0);
    return 1 + ((this.#words[0] as number) >>> 0) + ((this.#words[1] as number) >>> 12) * 2 ** 32;
  }

  /** Answers what the waitlists ask for, as far as the records are in memory, and begins to read the next one. */
  advance(waitlists: JobWaitlists): void {
    const { partition, unfit, wake } = this.#parts;
    const { keys } = waitlists;
    const loaded = this.#loaded;
    this.#loaded = undefined;
    if (keys.asked.size === 0 || this.#reading !== "no" || !this.#parts.state.isOrdered) return;
    // A restore adds dead letters before their records.
    const end = readableOffset(partition.replica);
    for (let left = JOBS_PER_SLICE; !unfit.isFull; left--) {
      if (left === 0) return wake();
      const following = keys.asked.next(this.#next);
      const offset = following < end ? following : keys.asked.next(0);
      if (offset >= end) return;
      this.#next = offset;
      if (this.#answer(keys, offset, loaded?.batch)) continue;
      if (loaded?.offset === offset) keys.leaveUnknown(offset);
      else return this.#read(offset, waitlists.ready > 0);
    }
  }

  /** Called every second. */
  tick(): void {
    this.#busyReads = 0;
    if (this.#reading === "failed") this.#reading = "no";
  }

  /** Returns false if the record must be read. */
  #answer(keys: KeyOrder, offset: number, loaded: JobBatch | undefined): boolean {
    const { state, loader, unfit } = this.#parts;
    if (!state.isUnfinished(offset) && !state.dead.holding.has(offset)) {
      keys.dismiss(offset);
      return true;
    }
    const records = withRecord(loaded, offset) ?? loader.find(offset);
    if (records === undefined) return false;
    const position = records.positionOf(offset);
    const problem = records.problem(position);
    if (problem === undefined) keys.identify(offset, this.fingerprintOf(records, position));
    // Behind a held dead letter, an unreadable job would keep all keys with its hash waiting.
    else if (keys.dismiss(offset) && !unfit.has(offset)) unfit.unreadable(offset, problem);
    return true;
  }

  #read(offset: number, isBusy: boolean): void {
    if (isBusy && this.#busyReads++ >= BUSY_READS_PER_TICK) return;
    const { partition, wake } = this.#parts;
    this.#reading = "yes";
    partition.batches.load(offset).then(
      (batch) => {
        this.#reading = "no";
        this.#loaded = { offset, batch };
        wake();
      },
      () => {
        // The jobs go on waiting as if they had one key. `JobLoader` reports a log that cannot be read.
        this.#reading = "failed";
        this.#next = offset + 1;
      },
    );
  }
}
