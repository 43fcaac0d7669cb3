import type { TopicInfo } from "../../../cluster/view.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { QueueState } from "../../queues/state/queue-state.ts";
import { isNeeded, needsOf } from "../state/needs.ts";
import { tierLimits } from "../tiers-port.ts";
import type { TermWriter } from "./term-writer.ts";

export const objectBytesOf = ({ settings }: TopicInfo): number =>
  Math.min(tierLimits.objectBytes, settings.segmentBytes);

/** Knows how far the store is behind a partition, and decides when a round is due. */
export class UploadLag {
  readonly #writer: TermWriter;
  /** The values of `PartitionState.appliedBytes` at the end of the uploaded entries, and at the end of the round. */
  #storedAt: number;
  #roundAt = 0;
  /** The monotonic times at which the store was first seen to lack something, and at which the round began. */
  #sinceMs: number | undefined;
  #roundMs = 0;
  #isSpaceWanted = false;

  constructor(writer: TermWriter) {
    this.#writer = writer;
    this.#storedAt = writer.machine.appliedBytes - estimatedLag(writer);
  }

  get bytes(): number {
    return Math.min(this.#writer.machine.appliedBytes - this.#storedAt, this.#writer.replica.log.bytes);
  }

  get roundBytes(): number {
    return this.#roundAt - this.#storedAt;
  }

  get ms(): number {
    return this.#sinceMs === undefined ? 0 : this.#writer.services.clock.monotonicMs() - this.#sinceMs;
  }

  /**
   * Whether the store lacks records. Other entries do not count, or the entries of each round would cause another one.
   */
  get hasRecords(): boolean {
    const { replica, state, machine } = this.#writer;
    const chunks = machine.find(ChunkDirectory);
    const hasChunks = chunks !== undefined && chunks.chunks.length > 0 && chunks.lastIndex > state.storedThrough();
    return (
      hasChunks || replica.highWatermark > Math.max(state.parts.at(-1)?.endOffset ?? 0, machine.firstBatchOffset())
    );
  }

  /** @param expired the log index through which local retention would delete segments */
  isDue(topic: TopicInfo, expired: number): boolean {
    const { replica, state, machine, services } = this.#writer;
    const { published, parts } = state;
    const isOn = topic.settings.tiered === true;
    const hasExpired =
      parts[0] !== undefined &&
      (published?.logStartOffset !== replica.logStartOffset || !isNeeded(parts[0], needsOf(replica)));
    // The oldest page stays closed only while it cannot be read.
    const isClosed = (parts[0]?.level ?? 0) > 0;
    const hasCancelled = (machine.find(QueueState)?.cancelled.changes ?? 0) !== (published?.cancellations ?? 0);
    const isBehind =
      (isOn && this.hasRecords) || hasCancelled || hasExpired || isClosed || published?.topicVersion !== topic.version;
    this.#sinceMs = isBehind ? (this.#sinceMs ?? services.clock.monotonicMs()) : undefined;
    this.#isSpaceWanted = expired > state.storedThrough() && (parts.length > 0 || this.hasRecords);
    return (
      this.ms >= services.settings.uploadAfterMs ||
      (isOn && (this.#isSpaceWanted || (this.hasRecords && this.bytes >= objectBytesOf(topic))))
    );
  }

  /** Returns whether the round uploads entries. */
  roundBegan({ settings }: TopicInfo): boolean {
    const hasUploads = settings.tiered === true && (this.hasRecords || this.#isSpaceWanted);
    this.#roundAt = hasUploads ? this.#writer.machine.appliedBytes : this.#storedAt;
    this.#roundMs = this.#writer.services.clock.monotonicMs();
    return hasUploads;
  }

  uploaded(bytes: number): void {
    this.#storedAt = Math.min(this.#storedAt + bytes, this.#roundAt);
  }

  roundEnded(): void {
    this.#storedAt = this.#roundAt;
    this.#sinceMs = this.#roundMs;
  }
}

/** Assumes that the entries of a segment have one size. */
function estimatedLag({ replica: { log }, state }: TermWriter): number {
  const through = state.storedThrough();
  let before = log.logStart.index as number;
  let bytes = log.bytes;
  const after = (last: number, size: number): number =>
    Math.round(bytes - (size * Math.max(0, through - before)) / Math.max(1, last - before));
  for (const segment of log.segments()) {
    if (segment.last.index > through) return after(segment.last.index, segment.bytes);
    [before, bytes] = [segment.last.index, bytes - segment.bytes];
  }
  return after(log.lastIndex, bytes);
}
