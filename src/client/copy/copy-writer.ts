import { QuireError } from "../../base/errors.ts";
import { limits as sharedLimits } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { batchEnd, type CopiedBatch, copyLimits, type QueuePosition } from "../../base/records/copied-batch.ts";
import { pause } from "../../base/waiting.ts";
import type { WriteCopyRequest, WriteCopyResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { copyService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { Transfers } from "../connection/transfers.ts";
import type { CopiedPartition, CopiedRange } from "./copier.ts";

const WRITE_MS = 30_000;
const MISMATCH_PAUSE_MS = 50;
/** An upper bound for the encoded fields of a batch, apart from its records and jobs. */
const BATCH_FIELDS_BYTES = 80;

/** Appends batches to one partition at their own offsets. Calls of `write` must not overlap. */
export class CopyWriter {
  readonly #metadata: Metadata;
  readonly #clock: Clock;
  readonly #target: Required<CopiedPartition> & { readonly origins: readonly string[] };
  #endOffset = 0;
  #logStartOffset = 0;

  constructor(
    metadata: Metadata,
    clock: Clock,
    { topic, topicId = "", partition }: CopiedPartition,
    origins: readonly string[],
  ) {
    this.#metadata = metadata;
    this.#clock = clock;
    this.#target = { topic, topicId, partition, origins };
  }

  /** The committed end of the partition according to the last answer. */
  get endOffset(): number {
    return this.#endOffset;
  }

  get logStartOffset(): number {
    return this.#logStartOffset;
  }

  /**
   * Asks the leader for `endOffset`.
   *
   * @throws QuireError NOT_A_COPY; END_OFFSET_MISMATCH if the partition has lost records, as a power failure can cause
   *   with `flush: interval`. `endOffset` is then lower than before, so the caller must drop the ranges that it has
   *   read.
   */
  async findEnd(limits: CallLimits = {}): Promise<void> {
    const known = this.#endOffset;
    const endOffset = await this.#send({}, limits);
    if (endOffset >= known) return;
    this.#endOffset = endOffset;
    const { topic, partition } = this.#target;
    throw new QuireError(
      "END_OFFSET_MISMATCH",
      `${topic}/${partition} has lost the offsets ${endOffset} to ${known - 1}; copy them again`,
      {
        details: { topic, partition, endOffset },
      },
    );
  }

  /**
   * Makes the partition end at `range.nextOffset` or later. The range must contain all records from `endOffset` on, and
   * may have any size. Batches that the partition already has are skipped, whether a retry or another writer has
   * appended them.
   *
   * @throws QuireError NOT_A_COPY; END_OFFSET_MISMATCH if the partition ends inside a batch; the errors of a write
   */
  async write(range: CopiedRange, limits: CallLimits = {}): Promise<void> {
    const patienceMs = limits.timeoutMs ?? WRITE_MS;
    // Counts from the first mismatch, because a slow link or a quota can delay the request itself for longer.
    let mismatchMs: number | undefined;
    while (this.#endOffset < range.nextOffset) {
      const before = this.#endOffset;
      const request = this.#nextRequest(range);
      try {
        await this.#send(request, limits);
      } catch (thrown) {
        const isMismatch = thrown instanceof QuireError && thrown.reason === "END_OFFSET_MISMATCH";
        mismatchMs ??= this.#clock.monotonicMs();
        if (!isMismatch || this.#clock.monotonicMs() - mismatchMs > patienceMs) throw thrown;
        // The end in the error may include entries that never commit.
        await this.findEnd(limits);
        if (this.#endOffset === before)
          await pause(this.#clock, MISMATCH_PAUSE_MS, limits.signal ?? new AbortController().signal);
      }
      if (this.#endOffset > before) mismatchMs = undefined;
    }
  }

  /**
   * Lets queue groups count their jobs before these offsets as done. A group that does not exist, or whose workers hold
   * jobs here, is left as it is.
   */
  async setQueuePositions(queuePositions: readonly QueuePosition[], limits: CallLimits = {}): Promise<void> {
    await this.#send({ queuePositions }, limits);
  }

  /** Appends a text to the origins of a copy, where `Copier.read` finds it. */
  async addMilestone(milestone: string, limits: CallLimits = {}): Promise<void> {
    await this.#send({ milestone }, limits);
  }

  /** Removes the records before an offset for readers, like retention. Queue groups keep the records that they need. */
  async expire(expireBefore: number, limits: CallLimits = {}): Promise<void> {
    if (expireBefore > this.#logStartOffset) await this.#send({ expireBefore }, limits);
  }

  #nextRequest({ batches: all, nextOffset, logStartOffset = 0 }: CopiedRange): Init<WriteCopyRequest> {
    const expectedEndOffset = this.#endOffset;
    const missing = all.filter((batch) => batchEnd(batch) > expectedEndOffset);
    const firstOffset = missing[0]?.baseOffset ?? nextOffset;
    if (firstOffset < expectedEndOffset) {
      const { topic, partition } = this.#target;
      throw new QuireError(
        "END_OFFSET_MISMATCH",
        `${topic}/${partition} ends at offset ${expectedEndOffset}, inside the batch that begins at ${firstOffset}`,
        {
          details: { topic, partition, endOffset: expectedEndOffset },
        },
      );
    }
    const batches = missing.slice(0, fitting(missing));
    const endOffset = missing[batches.length]?.baseOffset ?? nextOffset;
    return { expectedEndOffset, batches, endOffset, logStartOffset: Math.min(logStartOffset, firstOffset) };
  }

  /** Returns the end in the answer, which may be older than that of a concurrent request. */
  async #send(request: Init<WriteCopyRequest>, limits: CallLimits): Promise<number> {
    const hasRecords = (request.batches?.length ?? 0) > 0;
    const answer = await Transfers.of(this.#metadata, this.#clock).run(
      { ...this.#target, hasRecords, usualMs: WRITE_MS },
      limits,
      (adapted) =>
        this.#metadata.callLeader<WriteCopyRequest, WriteCopyResponse>(
          this.#target,
          copyService.WriteCopy,
          { ...this.#target, ...request },
          adapted,
          hasRecords ? "write" : "control",
        ),
    );
    this.#endOffset = Math.max(this.#endOffset, answer.endOffset);
    this.#logStartOffset = Math.max(this.#logStartOffset, answer.logStartOffset);
    return answer.endOffset;
  }
}

/** Returns how many of the first batches fit into one request: at least one. */
function fitting(batches: readonly CopiedBatch[]): number {
  let bytes = 0;
  const tooMany = batches.findIndex(({ records, jobs }, at) => {
    bytes += records.length + jobs.length + BATCH_FIELDS_BYTES;
    return at > 0 && (bytes > sharedLimits.batchBytes || at >= copyLimits.batchesPerWrite);
  });
  return tooMany < 0 ? batches.length : tooMany;
}
