import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { ModuleState } from "../../partition/partition-module.ts";
import { type Gap, WideGaps } from "./wide-gaps.ts";

/** From this size on, a gap would take more than two blocks of an `OffsetSet`. */
const WIDE_GAP_OFFSETS = 32_768;

/**
 * The offsets of aborted records in a partition, and the gaps of a copy, which readers pass in the same way. Those
 * before the log start offset are forgotten at the next abort or gap. Until then they stay in memory, at four bytes for
 * each run.
 */
export class AbortedOffsets implements ModuleState {
  /** All but those in `wideGaps`. */
  offsets = new OffsetSet();
  wideGaps = new WideGaps();

  get isEmpty(): boolean {
    return this.offsets.size === 0 && this.wideGaps.all.length === 0;
  }

  addGap(gap: Gap, logStartOffset: number): void {
    this.offsets.delete(0, logStartOffset);
    this.wideGaps.forgetBefore(logStartOffset);
    if (gap.to - gap.from < WIDE_GAP_OFFSETS) this.offsets.add(gap.from, gap.to);
    else this.wideGaps.add(gap);
  }

  has(offset: number): boolean {
    return this.offsets.has(offset) || this.wideGaps.pass(offset) > offset;
  }

  count(from: number, to: number): number {
    return this.offsets.count(from, to) + this.wideGaps.count(from, to);
  }

  /** Returns the first offset at or after `offset` that is neither aborted nor in a gap. */
  nextGap(offset: number): number {
    let next = this.offsets.nextGap(offset);
    for (let passed = this.wideGaps.pass(next); passed > next; passed = this.wideGaps.pass(next))
      next = this.offsets.nextGap(passed);
    return next;
  }

  /** No entry is applied here: `OpenTransactions` and `CopyState` add the offsets. */
  apply(): void {}

  encode(): Buffer {
    const writer = new ByteWriter();
    this.offsets.write(writer);
    this.wideGaps.write(writer);
    return writer.written;
  }

  decode(content: Buffer): void {
    const reader = new ByteReader(content);
    this.offsets = new OffsetSet().read(reader);
    this.wideGaps = new WideGaps().read(reader);
  }

  clear(): void {
    this.offsets = new OffsetSet();
    this.wideGaps = new WideGaps();
  }
}
