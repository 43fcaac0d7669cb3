import { QuireError, type Reason } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import type { Committer } from "../transaction/committer.ts";
import type { StagedRecord } from "../transaction/staged-record.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { OwnedPartition, PartitionCommits } from "./partition-commits.ts";

export interface TransactionalCommitsParts {
  readonly group: string;
  readonly memberId: string;
  readonly commitIntervalMs: number;
  readonly clock: Clock;
  readonly committer: Committer;
  /** Called with an error that must end the consumer. */
  readonly onFailure: (error: QuireError) => void;
}

interface Range {
  readonly firstOffset: number;
  offset: number;
}

/**
 * With this many uncommitted bytes in one partition, or in all together, the consumer commits before the interval has
 * passed, and waits if it cannot.
 */
const PARTITION_BYTES_MAX = 4 * MIB;
const CONSUMER_BYTES_MAX = 32 * MIB;
/**
 * After these errors, the consumer claims the partition again if it still owns it, and continues at the committed
 * offset.
 */
const LOSES_PARTITION: ReadonlySet<Reason> = new Set([
  "STALE_GENERATION",
  "PARTITION_NOT_OWNED",
  "GROUP_NOT_FOUND",
  "ALREADY_PROCESSED",
  "OFFSET_OUT_OF_RANGE",
  "WRITE_OUTCOME_UNKNOWN",
  "CANCELLED",
]);

/**
 * Commits the progress of a transactional consumer together with the records that its handler has sent. All partitions
 * commit at the same moments.
 */
export class TransactionalCommits {
  readonly parts: TransactionalCommitsParts;
  /** The size of the records of all partitions that are not committed yet. */
  bytes = 0;
  readonly #dirty = new Set<PartitionTransactions>();
  #timer: Timer | undefined;

  constructor(parts: TransactionalCommitsParts) {
    this.parts = parts;
  }

  /** Schedules the commit of a partition that has none in progress. */
  schedule(partition: PartitionTransactions): void {
    this.#dirty.add(partition);
    this.#timer ??= this.parts.clock.after(this.parts.commitIntervalMs, () => this.flush());
  }

  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const dirty = [...this.#dirty];
    this.#dirty.clear();
    for (const partition of dirty) partition.commit();
  }
}

/**
 * The processed records of one owned partition, until they are committed. One commit is in progress at a time, while
 * the handler goes on.
 */
export class PartitionTransactions {
  readonly #all: TransactionalCommits;
  readonly #commits: PartitionCommits;
  readonly #signal: AbortSignal;
  #records: StagedRecord[] = [];
  #bytes = 0;
  /** The offsets that are processed and in no commit yet. */
  #range: Range | undefined;
  #committing: Promise<void> | undefined;
  /** Set when a commit has failed. No later one may follow, because it would skip the records of that one. */
  #isBroken = false;

  /** @param signal aborted when the consumer no longer owns the partition */
  constructor(all: TransactionalCommits, commits: PartitionCommits, signal: AbortSignal) {
    this.#all = all;
    this.#commits = commits;
    this.#signal = signal;
  }

  /** Notes that the offsets from `firstOffset` to before `offset` are processed, and what their handler has sent. */
  add(firstOffset: number, offset: number, tx?: Transaction): void {
    if (this.#isBroken) return;
    if (this.#range !== undefined) this.#range.offset = offset;
    else {
      this.#range = { firstOffset, offset };
      if (this.#committing === undefined) this.#all.schedule(this);
    }
    if (tx === undefined) return;
    for (const record of tx.records) this.#records.push(record);
    this.#bytes += tx.bytes;
    this.#all.bytes += tx.bytes;
  }

  /** Returns undefined if the handler may go on now. Otherwise commits, and resolves when it may. */
  room(): Promise<void> | undefined {
    if (this.#bytes < PARTITION_BYTES_MAX && (this.#all.bytes < CONSUMER_BYTES_MAX || this.#bytes === 0))
      return undefined;
    return this.#commitNow(this.#all.bytes >= CONSUMER_BYTES_MAX);
  }

  /** Commits everything. Resolves afterwards, or when the partition is lost. */
  drain(): Promise<void> {
    return this.#commitNow(true);
  }

  commit(): void {
    const { group, memberId, committer } = this.#all.parts;
    const range = this.#range;
    if (range === undefined || this.#committing !== undefined) return;
    const request = {
      records: this.#records,
      bytes: this.#bytes,
      offset: { ...this.#commits.owned, group, memberId, ...range },
    };
    this.#records = [];
    this.#bytes = 0;
    this.#range = undefined;
    this.#committing = new Promise<QuireError | undefined>((done) => {
      committer.add({ ...request, deadlineMs: Number.POSITIVE_INFINITY, signal: this.#signal, done });
    }).then((error) => this.#committed(request.bytes, range, error));
  }

  async #commitNow(awaitsResult: boolean): Promise<void> {
    await this.#untilCommitted();
    this.#all.flush();
    if (awaitsResult) await this.#untilCommitted();
  }

  #untilCommitted(): Promise<void> | undefined {
    const committing = this.#committing;
    if (committing === undefined || this.#signal.aborted) return undefined;
    return new Promise((resolve) => {
      const stopListening = onAbort(this.#signal, resolve);
      void committing.then(stopListening).then(resolve);
    });
  }

  #committed(bytes: number, { firstOffset, offset }: Range, error: QuireError | undefined): void {
    this.#committing = undefined;
    this.#all.bytes -= bytes;
    if (error === undefined) {
      this.#commits.onCommitted(offset);
      if (this.#range !== undefined) this.#all.schedule(this);
      return;
    }
    this.#isBroken = true;
    this.#all.bytes -= this.#bytes;
    this.#records = [];
    this.#bytes = 0;
    this.#range = undefined;
    const { topic, partition } = this.#commits.owned;
    if (!LOSES_PARTITION.has(error.reason) && !showsDeleted(error, this.#commits.owned)) {
      const message =
        `the output of offsets ${firstOffset} to ${offset - 1} of ${topic}/${partition} cannot be committed: ` +
        `${error.message}`;
      this.#all.parts.onFailure(new QuireError(error.reason, message, { details: error.details, cause: error }));
    }
    this.#commits.onRefused(error);
  }
}

/**
 * Whether the error says that this partition is deleted. Its topic may have been created again with fewer partitions.
 */
const showsDeleted = ({ reason, details }: QuireError, { topic, partition }: OwnedPartition): boolean =>
  details["topic"] === topic &&
  (reason === "TOPIC_NOT_FOUND" || (reason === "PARTITION_NOT_FOUND" && Number(details["partition"]) === partition));
