import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import { mayRetryRead, retryDelayMs } from "../../base/retry.ts";
import { tombstoneRetentionOf } from "../../base/topics/cleanup.ts";
import { abortable, anySignal, pause } from "../../base/waiting.ts";
import type { Admin } from "../admin/admin.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { OffsetLookup } from "../read/offset-lookup.ts";
import type { ReaderParts } from "../read/reader.ts";
import { latest } from "../read/topic-position.ts";
import type { Moment, PartitionProgress } from "./partition-progress.ts";
import type { TableFeed } from "./table-feed.ts";
import type { TableRows } from "./table-rows.ts";

/** @internal */
export interface CatchUpParts<Value> extends ReaderParts<Value> {
  readonly admin: Admin;
  readonly offsets: OffsetLookup;
}

/** The minimum time between two checks that a table makes by itself. */
const CHECK_PAUSE_MS = 1_000;

/**
 * Waits until a table is current, and removes the keys whose tombstones it has missed. `PartitionProgress` has the
 * rules.
 *
 * @internal
 */
export class CatchUp<Value> {
  readonly #parts: CatchUpParts<Value>;
  readonly #feed: TableFeed<Value>;
  readonly #rows: TableRows<Value>;
  readonly #stop: AbortSignal;
  #topicId: string | undefined;
  /** The number of passes that were repeated because a tombstone may have been missed. */
  #repetitions = 0;

  constructor(parts: CatchUpParts<Value>, feed: TableFeed<Value>, rows: TableRows<Value>, stop: AbortSignal) {
    this.#parts = parts;
    this.#feed = feed;
    this.#rows = rows;
    this.#stop = stop;
  }

  /**
   * Resolves when the table has all records that were committed before the call.
   *
   * @throws QuireError DEADLINE, TOPIC_NOT_FOUND
   */
  toEnd(limits: CallLimits): Promise<void> {
    return this.#within(limits, "", (signal) => this.#check(signal, true));
  }

  /**
   * Resolves when the table has a record that was just written, or a later one of its key.
   *
   * @throws QuireError DEADLINE, TOPIC_NOT_FOUND
   */
  toRecord(
    { partition, offset }: { readonly partition: number; readonly offset: number },
    limits: CallLimits,
  ): Promise<void> {
    return this.#within(limits, "the record is written, but ", async (signal) => {
      this.#feed.include(partition + 1);
      const progress = this.#feed.partitions[partition];
      await this.#feed.until(() => progress?.hasReached(offset + 1) === true, signal, partition);
      if (offset < 0 || progress?.isInDoubt === true) await this.#check(signal);
    });
  }

  /**
   * Follows added partitions, and checks the table after gaps and if the topic seems to be gone.
   *
   * @throws an error that must end the table
   */
  async watch(): Promise<void> {
    const { topic, metadata, ports, options } = this.#parts;
    const feed = this.#feed;
    const stop = this.#stop;
    const follow = (): void => {
      const route = metadata.cache.topic(topic);
      if (route !== undefined && route.topicId === this.#topicId) feed.include(route.partitions.length);
      feed.progressed();
    };
    // An added partition is read from a follower only after a check.
    const needsCheck = ({ isInDoubt, isPassConfirmed }: PartitionProgress): boolean =>
      isInDoubt || (options.rack !== undefined && !isPassConfirmed);
    onAbort(stop, metadata.onChange(follow));
    follow();
    while (!stop.aborted) {
      await feed.until(
        () => metadata.cache.topic(topic)?.topicId !== this.#topicId || feed.partitions.some(needsCheck),
        stop,
      );
      await this.#check(stop).catch((error: unknown) => {
        if (!(error instanceof QuireError) || !mayRetryRead(error)) throw error;
        options.logger.debug({ topic, error }, "the table could not be checked");
      });
      await pause(ports.clock, CHECK_PAUSE_MS, stop);
    }
  }

  /** @param needsAllPartitions false for the checks of known partitions, which then work without a controller */
  async #check(signal: AbortSignal, needsAllPartitions = false): Promise<void> {
    const { topic, offsets } = this.#parts;
    const feed = this.#feed;
    for (;;) {
      const asked = feed.now();
      const tombstoneRetentionMs = await this.#ask(() => this.#describe(signal, needsAllPartitions), signal);
      const partitions = feed.partitions.slice();
      const passes = partitions.map(({ pass }) => pass);
      const { restarts } = feed;
      const fencesReached = feed.fencesReached();
      const ends = await this.#ask(
        () => offsets.offsets(topic, [...partitions.keys()], latest, { signal }, signal),
        signal,
      );
      const isReached = allReached(partitions, ends);
      // After a new pass has begun, the end offsets may belong to records that no longer exist.
      const isOutdated = (): boolean =>
        feed.restarts !== restarts && partitions.some(({ pass }, at) => pass !== passes[at]);
      while (!isReached() && !isOutdated()) await feed.until(() => isReached() || isOutdated(), signal);
      signal.throwIfAborted();
      // Compaction may have removed a record before a fence because a child has a successor beyond these ends.
      if (feed.fencesReached() > fencesReached) continue;
      if (!isOutdated() && this.#confirm(partitions, asked, tombstoneRetentionMs)) return;
    }
  }

  /**
   * Repeats a request that a broker refuses because it does not know the topic or a new partition yet, although this
   * client does.
   */
  async #ask<Answer>(request: () => Promise<Answer>, signal: AbortSignal): Promise<Answer> {
    const { topic, metadata, ports, options } = this.#parts;
    for (let attempt = 1; ; attempt++) {
      try {
        return await request();
      } catch (error) {
        const isMissing =
          error instanceof QuireError && (error.reason === "PARTITION_NOT_FOUND" || error.reason === "TOPIC_NOT_FOUND");
        if (!isMissing || this.#topicId === undefined || metadata.cache.topic(topic)?.topicId !== this.#topicId)
          throw error;
      }
      await pause(ports.clock, retryDelayMs(attempt, options, ports.random), signal);
      signal.throwIfAborted();
    }
  }

  /** Returns false if a partition must be read again. */
  #confirm(partitions: readonly PartitionProgress[], asked: Moment, tombstoneRetentionMs: number): boolean {
    const { topic, options, metadata } = this.#parts;
    const isOutdated = ({ partition }: { readonly partition: number }): boolean =>
      partitions[partition]?.isFromFormerLeader(metadata.cache.topic(topic)?.partitions[partition]?.term) === true;
    const completed = new Map<number, number>();
    const again = new Set<number>();
    for (const [partition, progress] of partitions.entries()) {
      const mayKeepOldRow = progress.hasGap && this.#feed.ancestorsOf(partition).some(isOutdated);
      if (!mayKeepOldRow && !progress.mayHaveMissedTombstone(tombstoneRetentionMs)) continue;
      options.logger.info({ topic, partition }, "the table may have missed a tombstone, and reads the partition again");
      this.#repetitions += 1;
      if (!again.has(partition)) for (const member of this.#feed.familyOf(partition)) again.add(member);
    }
    for (const partition of again) this.#feed.readAgain(partition, true);
    for (const [partition, progress] of partitions.entries())
      if (!again.has(partition) && progress.confirm(asked, tombstoneRetentionMs))
        completed.set(partition, progress.pass);
    if (completed.size > 0) this.#rows.removeUnseen(completed);
    return again.size === 0;
  }

  /**
   * Begins to read new partitions, and returns the present `tombstoneRetentionMs`.
   *
   * @throws QuireError TOPIC_NOT_FOUND
   */
  async #describe(signal: AbortSignal, needsAllPartitions: boolean): Promise<number> {
    const { topic, admin, metadata, options } = this.#parts;
    const { topicId, partitions, settings } = await admin.getTopic(
      topic,
      { timeoutMs: options.deliveryTimeoutMs, signal },
      needsAllPartitions,
    );
    this.#topicId ??= topicId;
    if (topicId !== this.#topicId) {
      throw new QuireError(
        "TOPIC_NOT_FOUND",
        `topic ${topic} was deleted, and another one has its name now; open a new table`,
        { details: { topic } },
      );
    }
    // The metadata stream may come from a broker that is cut off, and never name the leaders of the new partitions.
    if (partitions > this.#feed.partitions.length) await metadata.topic(topic, { signal }, partitions - 1);
    this.#feed.include(partitions);
    return tombstoneRetentionOf(settings);
  }

  /** Runs `wait` with a signal that is aborted after the time limit, by the caller, and when the table ends. */
  async #within(
    { timeoutMs, signal }: CallLimits,
    outcome: string,
    wait: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const { topic, options, ports } = this.#parts;
    const limitMs = timeoutMs ?? options.deliveryTimeoutMs;
    const repetitions = this.#repetitions;
    const ended = new AbortController();
    const timer = ports.clock.after(limitMs, () => {
      const why =
        this.#repetitions - repetitions > this.#feed.partitions.length
          ? "reading it takes more than half of the time for which tombstones stay; " +
            "raise the topic's tombstoneRetentionMs"
          : "an open transaction, a partition without a leader or a cluster without a controller may hold it up";
      ended.abort(
        new QuireError(
          "DEADLINE",
          `${outcome}the table of topic ${topic} has not caught up within ${limitMs} ms (timeoutMs); ${why}`,
        ),
      );
    });
    const stop = anySignal(this.#stop, signal, ended.signal);
    try {
      stop.throwIfAborted();
      await abortable(wait(stop), stop);
    } finally {
      timer.cancel();
    }
  }
}

/**
 * Returns a test of whether all partitions have reached their ends. It runs after each batch, so it begins with the
 * partition that was behind last time.
 */
function allReached(partitions: readonly PartitionProgress[], ends: ReadonlyMap<number, number>): () => boolean {
  let at = 0;
  return () => {
    for (let left = partitions.length; left > 0; left--) {
      if (partitions[at]?.hasReached(ends.get(at) ?? 0) === false) return false;
      at = (at + 1) % partitions.length;
    }
    return true;
  };
}
