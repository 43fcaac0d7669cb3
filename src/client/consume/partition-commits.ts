import type { QuireError } from "../../base/errors.ts";

export interface OwnedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly generation: number;
}

interface Waiter {
  readonly offset: number;
  readonly resolve: () => void;
  readonly reject: (error: QuireError) => void;
}

export interface PartitionCommitsEvents {
  /** Called when there is an offset to commit. */
  onChange(commits: PartitionCommits, isUrgent: boolean): void;
  /**
   * Called at most once, when a broker has permanently refused a commit. Usually, the partition then has another owner.
   */
  onLost(error: QuireError): void;
}

/** Tracks up to which offset an owned partition is processed and committed. */
export class PartitionCommits {
  readonly owned: OwnedPartition;
  readonly #events: PartitionCommitsEvents;
  #waiters: Waiter[] = [];
  #processed = -1;
  #committed: number;
  /** The latest range of offsets without records. */
  #gap: { readonly from: number; readonly to: number } | undefined;
  #error: QuireError | undefined;
  /**
   * Whether a commit of this partition is in flight. The `OffsetCommitter` uses this field, `failuresInRow` and
   * `retryMs`.
   */
  isInFlight = false;
  failuresInRow = 0;
  retryMs = 0;

  constructor(owned: OwnedPartition, committed: number, events: PartitionCommitsEvents) {
    this.owned = owned;
    this.#committed = committed;
    this.#events = events;
  }

  /**
   * The highest offset that was passed to `markProcessed` or `commit`; -1 before the first call. With the consumer
   * option `commit: "before"`, records before this offset may not be processed yet.
   */
  get processed(): number {
    return this.#processed;
  }

  /** The committed offset; -1 if there is none. */
  get committed(): number {
    return this.#committed;
  }

  /** Whether there is an offset to commit. */
  get isDirty(): boolean {
    return this.#error === undefined && this.#processed > this.#committed;
  }

  get hasWaiters(): boolean {
    return this.#waiters.length > 0;
  }

  /** Marks all records before `offset` as processed. The offset becomes part of the next automatic commit. */
  markProcessed(offset: number): void {
    if (offset <= this.#processed) return;
    const wasDirty = this.isDirty;
    this.#processed = offset === this.#gap?.from ? this.#gap.to : offset;
    if (!wasDirty && this.#error === undefined) this.#events.onChange(this, false);
  }

  /** Notes a range of offsets without records. It counts as processed as soon as all records before it are. */
  markGap(from: number, to: number): void {
    this.#gap = { from: this.#gap?.to === from ? this.#gap.from : from, to };
    if (Math.max(this.#processed, this.#committed) >= from) this.markProcessed(to);
  }

  /**
   * Marks all records before `offset` as processed, and commits this offset immediately.
   *
   * @throws QuireError if the offset can no longer be committed
   */
  commit(offset: number): Promise<void> {
    this.markProcessed(offset);
    return this.settled(offset);
  }

  /**
   * Commits immediately. Resolves when `offset` is committed. By default, `offset` is the offset after the last
   * processed record.
   *
   * @throws QuireError if the offset can no longer be committed
   */
  settled(offset: number = this.#processed): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#committed >= offset) return resolve();
      if (this.#error !== undefined) return reject(this.#error);
      this.#waiters.push({ offset, resolve, reject });
      this.#events.onChange(this, true);
    });
  }

  onCommitted(offset: number): void {
    this.#committed = Math.max(this.#committed, offset);
    this.failuresInRow = 0;
    const done = this.#waiters.filter((waiter) => waiter.offset <= this.#committed);
    if (done.length === 0) return;
    this.#waiters = this.#waiters.filter((waiter) => waiter.offset > this.#committed);
    for (const waiter of done) waiter.resolve();
  }

  /** Ends the commits of this partition and calls `onLost`, because a broker has permanently refused a commit. */
  onRefused(error: QuireError): void {
    if (this.#error !== undefined) return;
    this.close(error);
    this.#events.onLost(error);
  }

  /** Ends the commits of this partition. Pending calls to `commit` and `settled` reject with `error`. */
  close(error: QuireError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
  }
}
