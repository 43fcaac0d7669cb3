import { type QuireError, toQuireError } from "../../base/errors.ts";
import { prefixedTopic } from "../../base/queues/flow-link.ts";
import { formatCount } from "../../base/text/format.ts";
import { isCompanion } from "../../base/topics/companion-topic.ts";
import { pause } from "../../base/waiting.ts";
import type { CopiedPartition, CopiedRange, ReadCopyOptions, ReadRange } from "../../client/copy/copier.ts";
import type { CopyWriter } from "../../client/copy/copy-writer.ts";
import { withRenamedLinks } from "../../core/broker/formats/copied-jobs.ts";
import { checkSameHistory, lostRecords } from "./check-same-history.ts";
import { at, type MirrorContext } from "./mirror-context.ts";
import { prepareHiddenJobs } from "./prepare-hidden-jobs.ts";

/** The time for which an idle partition waits for records. It then checks that nobody else has written to the copy. */
const IDLE_MS = 30_000;
const RETRY_MS = 1_000;
/**
 * If this time passes from the request for one range to the arrival of the next, the source may have restarted and lost
 * records. The client hides such an outage, because it repeats its requests.
 */
const OUTAGE_MS_MIN = 1_000;
/**
 * The time after which an idle partition is compared with its source again, which may have lost records and grown to
 * the same end.
 */
const IDLE_CHECK_MS = 300_000;
/** After this wait for a slot, the slots may have been held by partitions without a leader. */
const LONG_WAIT_MS_MIN = 10_000;

export interface PartitionMirrorOptions {
  readonly source: CopiedPartition;
  readonly copy: CopiedPartition;
  readonly writer: CopyWriter;
  /** Ends the copying. */
  readonly signal: AbortSignal;
  /** Called with an error after which no partition of the topic may be copied. */
  readonly halt: (error: QuireError) => void;
}

/**
 * Copies the records of one partition as they are committed, and continues after every failure.
 *
 * Slots bound the memory: a read holds one until its records are written, and a partition reads one range ahead. Idle
 * partitions wait without a slot. After a failure or a long wait, a partition first probes both leaders without one, so
 * an outage cannot occupy all slots.
 */
export class PartitionMirror {
  readonly source: CopiedPartition;
  readonly writer: CopyWriter;
  /** The number of offsets that the source has deleted before this process could copy them. */
  missed = 0;
  readonly #context: MirrorContext;
  readonly #options: PartitionMirrorOptions;
  readonly #subject: string;
  #sourceEnd = 0;
  /** When the partition was last compared with its source while it was idle. */
  #checkedMs: number;
  /** Whether the source had never had a record when the copying began. */
  #wasSourceNew = false;
  /** An end of the source that is not copied yet, and when it was first seen. */
  #oldest: { readonly end: number; readonly seenMs: number } | undefined;

  constructor(context: MirrorContext, options: PartitionMirrorOptions) {
    this.source = options.source;
    this.writer = options.writer;
    this.#context = context;
    this.#options = options;
    this.#checkedMs = context.clock.monotonicMs();
    this.#subject = `${options.source.topic}/${options.source.partition}`;
  }

  /** The number of offsets that the source is known to have beyond the copy. */
  get lag(): number {
    return Math.max(0, this.#sourceEnd - this.writer.endOffset);
  }

  /**
   * The time for which the mirror has known of records that are still not copied. The oldest of them is at least this
   * old.
   */
  get lagMs(): number {
    const oldest = this.#oldest;
    return oldest === undefined || oldest.end <= this.writer.endOffset
      ? 0
      : this.#context.clock.monotonicMs() - oldest.seenMs;
  }

  /** Asks for the state of the source without reading records. Keeps the lag up to date while the copying waits. */
  look(options: Pick<ReadCopyOptions, "withQueuePositions" | "replacedRangesMax"> = {}, from = 0): Promise<ReadRange> {
    return this.#read(from, { bytesMax: 0, ...options });
  }

  /**
   * Finds the lag. A copy without lag is compared with its source now, and any other before its first write.
   *
   * @throws QuireError NOT_A_COPY
   */
  async open(): Promise<void> {
    const { endOffset } = await this.look();
    this.#wasSourceNew = endOffset === 0;
    if (this.lag === 0 && endOffset > 0) await this.#checkIdle(endOffset);
  }

  /** Resolves when the signal is aborted. */
  async run(): Promise<void> {
    const { clock, findings } = this.#context;
    const { signal, halt } = this.#options;
    for (let isRetry = false; !signal.aborted; isRetry = true) {
      try {
        if (isRetry) await this.#askLeaders();
        await this.#copy();
      } catch (thrown) {
        if (signal.aborted) return;
        const error = explain(toQuireError(thrown));
        if (error.reason === "NOT_A_COPY") return halt(error);
        // Another mirror has cut the records into other batches, or the copy has lost some. It continues from its end.
        if (error.reason !== "END_OFFSET_MISMATCH") findings.problem(this.#subject, error);
        await pause(clock, RETRY_MS, signal);
      }
    }
  }

  /** Reads each range while the previous one is written. */
  async #copy(): Promise<void> {
    const { ranges, clock } = this.#context;
    const { signal } = this.#options;
    let readMs = Number.NEGATIVE_INFINITY;
    let writing = Promise.resolve();
    let next = this.writer.endOffset;
    try {
      while (!signal.aborted) {
        if (next >= this.#sourceEnd) {
          await writing;
          next = this.writer.endOffset;
          await this.#untilRecords(next);
          // A copy may have lost its leader during the wait. The write would then hold a slot until it fails, and many
          // such writes would hold all slots.
          if (next < this.#sourceEnd && clock.monotonicMs() - readMs >= OUTAGE_MS_MIN)
            await at("target", this.writer.findEnd());
          continue;
        }
        await this.#takeSlot();
        const askedMs = clock.monotonicMs();
        const [range] = await Promise.all([this.#read(next, { withHidden: true }), writing]).catch(
          (thrown: unknown) => {
            ranges.release();
            throw thrown;
          },
        );
        const mayFollowOutage = clock.monotonicMs() - readMs >= OUTAGE_MS_MIN;
        readMs = askedMs;
        writing = this.#write(range, mayFollowOutage).finally(() => ranges.release());
        // The failure is thrown where `writing` is awaited, which may be after the wait for a slot.
        writing.catch(() => {});
        // The source has lost records that were not copied yet. Without a wait, this loop would ask for them without a
        // pause.
        if (range.endOffset <= next) await writing.then(() => this.#untilRecords(next));
        next = Math.max(range.nextOffset, this.writer.endOffset);
      }
    } finally {
      await writing.catch(() => {});
    }
  }

  /**
   * Waits for a slot. The outage that has held up the slots may include this partition. It would then hold its slot
   * just as long, and so would each one after it.
   */
  async #takeSlot(): Promise<void> {
    const { ranges, clock } = this.#context;
    const beganMs = clock.monotonicMs();
    await ranges.acquire();
    if (clock.monotonicMs() - beganMs < LONG_WAIT_MS_MIN) return;
    ranges.release();
    await this.#askLeaders();
    await ranges.acquire();
  }

  /** Resolves when the leaders in both clusters have answered. Needs no slot. */
  async #askLeaders(): Promise<void> {
    await at("target", this.writer.findEnd());
    await this.look();
  }

  async #untilRecords(offset: number): Promise<void> {
    const { findings, clock } = this.#context;
    // After a problem, the first answer must come at once, because it shows that the problem is over.
    const waitMs = findings.has(this.#subject) ? 0 : IDLE_MS;
    const { endOffset } = await this.#read(offset, { bytesMax: 0, waitMs });
    if (endOffset > offset || this.#options.signal.aborted) return;
    await at("target", this.writer.findEnd());
    if (clock.monotonicMs() - this.#checkedMs >= IDLE_CHECK_MS) await this.#checkIdle(endOffset);
    findings.solved(this.#subject);
  }

  async #checkIdle(endOffset: number): Promise<void> {
    const { ranges, clock } = this.#context;
    await ranges.acquire();
    await checkSameHistory(this.#context, this.#options, endOffset).finally(() => ranges.release());
    this.#checkedMs = clock.monotonicMs();
  }

  async #read(offset: number, options: ReadCopyOptions): Promise<ReadRange> {
    const range = await at("source", this.#context.source.read(this.source, offset, options));
    this.#sourceEnd = Math.max(this.#sourceEnd, range.endOffset);
    if ((this.#oldest?.end ?? 0) <= this.writer.endOffset)
      this.#oldest = { end: this.#sourceEnd, seenMs: this.#context.clock.monotonicMs() };
    return range;
  }

  async #write(range: ReadRange, mayFollowOutage: boolean): Promise<void> {
    const { copied, findings } = this.#context;
    const { writer } = this;
    if (mayFollowOutage) await checkSameHistory(this.#context, this.#options, writer.endOffset);
    const storable = withTargetLinks(range, this.#context.choice.prefix);
    await prepareHiddenJobs(this.#context, this.#options, storable);
    if (this.#options.signal.aborted) return;
    // Another mirror may have copied what the source has deleted.
    if (range.logStartOffset > writer.endOffset) await at("target", writer.findEnd());
    const from = writer.endOffset;
    if (isCompanion(this.source.topic)) await this.#copyCarried(range);
    await at("target", writer.write(storable));
    findings.solved(this.#subject);
    for (const { baseOffset, recordCount, records } of storable.batches) {
      if (baseOffset < from) continue;
      copied.records += recordCount;
      copied.bytes += records.length;
    }
    // A new copy of an older source begins where that source begins, and lacks nothing.
    if ((from > 0 || this.#wasSourceNew) && range.logStartOffset > from) this.#reportMissed(from, range.logStartOffset);
  }

  /**
   * Copies the delayed messages that wait for longer than the retention. Other topics lack this step, because their
   * readers would get expired records.
   */
  async #copyCarried({ batches, logStartOffset }: ReadRange): Promise<void> {
    const { source, copied } = this.#context;
    const { writer } = this;
    // The log may start inside a batch, which then also contains the last carried records.
    const to = Math.min(logStartOffset, batches[0]?.baseOffset ?? logStartOffset);
    for (let from = writer.endOffset; from < to && source.carried !== undefined;) {
      const page = await at("source", source.carried(this.source, { from, to }));
      if (page.batches.length > 0) await at("target", writer.write({ ...page, logStartOffset }));
      copied.records += page.batches.length;
      for (const { records } of page.batches) copied.bytes += records.length;
      from = page.nextOffset;
    }
  }

  #reportMissed(from: number, to: number): void {
    this.missed += to - from;
    this.#context.findings.notice(
      this.#subject,
      `the source deleted offsets ${formatCount(from)} to ${formatCount(to - 1)} before they were copied, ` +
        "so the copy lacks their records; keep the retention of the source longer than any outage of the mirror",
    );
  }
}

/** Only a read beyond the end of the source is out of range. */
function explain(error: QuireError): QuireError {
  if (error.reason !== "OFFSET_OUT_OF_RANGE") return error;
  const { partition, offset, latest } = error.details;
  return lostRecords(`the copy of partition ${partition} ends at offset ${offset}, but the source only at ${latest}`);
}

/** Returns the range with the target's topic names in its flows. */
function withTargetLinks(range: CopiedRange, prefix: string): CopiedRange {
  if (prefix === "" || range.batches.every(({ jobs }) => jobs.length === 0)) return range;
  const rename = (topic: string): string => prefixedTopic(prefix, topic);
  return { ...range, batches: range.batches.map((batch) => withRenamedLinks(batch, rename)) };
}
