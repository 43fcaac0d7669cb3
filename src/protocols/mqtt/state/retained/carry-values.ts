/** Frees the segments whose records are gone, by copying their remaining values to the end of the log. */

import { KIB, MIB } from "../../../../base/limits.ts";
import { ByteReader } from "../../../../core/broker/formats/bytes.ts";
import { firstPosition } from "../../../../core/broker/formats/first-position.ts";
import { wholeLogOf } from "../../../../core/broker/tiers/state/whole-log.ts";
import type { SegmentInfo } from "../../../../core/storage/log.ts";
import type { Row } from "./name-table.ts";
import { readChange, readProgress, withValue } from "./retained-entry.ts";
import { retainedLimits } from "./retained-limits.ts";
import type { RetainedStore } from "./retained-store.ts";

/**
 * A copy must free this many times its size. With 2, the chunks of a compacted topic and the copies could cause each
 * other for ever.
 */
const GAIN_MIN = 3;
/** This many bytes are always copied to remove expired records from the disk. */
const CHEAP_BYTES = 256 * KIB;
/** This many bytes are copied even on a full disk, from its reserve. */
const OVERDRAFT_BYTES = 32 * MIB;
/** The size of a change without key and value. */
const CHANGE_BYTES = 24;

/** Returns the segments without needed records that the log keeps for their values. */
export function heldSegments({ replica, state }: RetainedStore): SegmentInfo[] {
  const start = replica.machine.firstBatchOffset?.() ?? 0;
  return wholeLogOf(replica)
    .segments()
    .filter(
      ({ endOffset, last }) =>
        endOffset <= start && last.index >= state.oldestNeededIndex() && last.index <= replica.appliedIndex,
    );
}

/** Carries the values of as many held segments as is worthwhile. @throws QuireError */
export async function carryValues(store: RetainedStore): Promise<void> {
  const { local, at, replica } = store;
  const held = await withTheirValues(store, heldSegments(store));
  let freedBytes = 0;
  let copiedBytes = 0;
  let doneBytes = 0;
  let done = 0;
  for (const [position, { segment, bytes }] of held.entries()) {
    freedBytes += segment.bytes;
    copiedBytes += bytes;
    const isCheap =
      doneBytes + copiedBytes <= CHEAP_BYTES &&
      segment.endOffset > (held[position - 1]?.segment.endOffset ?? wholeLogOf(replica).startOffset);
    if (!isCheap && GAIN_MIN * copiedBytes > freedBytes) continue;
    if (copiedBytes > OVERDRAFT_BYTES) local.checkRoom(at, copiedBytes, replica);
    for (const { indexes } of held.slice(done, position + 1)) await carry(store, indexes);
    await store.exclusively(() => store.write([], { firstIndex: segment.last.index + 1 }));
    await local.cutLog(at);
    [freedBytes, copiedBytes, doneBytes, done] = [0, 0, doneBytes + copiedBytes, position + 1];
  }
}

async function withTheirValues(store: RetainedStore, segments: readonly SegmentInfo[]) {
  const held = segments.map((segment) => ({ segment, bytes: 0, indexes: new Set<number>() }));
  for await (const rows of store.slices(({ bytes }) => bytes > 0)) {
    for (const { key, index, bytes } of rows) {
      const holder = held[firstPosition(held.length, (at) => (segments[at] as SegmentInfo).last.index >= index)];
      if (holder === undefined) continue;
      holder.bytes += CHANGE_BYTES + key.length + bytes;
      holder.indexes.add(index);
    }
  }
  return held;
}

/** Reads each entry once, in log order. In the order of the names, each value would cost a read. */
async function carry(store: RetainedStore, indexes: ReadonlySet<number>): Promise<void> {
  const values: [Row, Buffer][] = [];
  let bytes = 0;
  const flush = (): Promise<void> =>
    store.write(values.splice(0).flatMap(([row, value]) => (store.has(row) ? withValue(row, value) : [])));
  for (const index of Float64Array.from(indexes).sort()) {
    const body = await store.entry(index);
    if (body === undefined) continue;
    const reader = new ByteReader(body);
    for (readProgress(reader); reader.hasMore;) {
      const row = readChange(reader, index);
      if (typeof row !== "string" && row.bytes > 0)
        values.push([row, Buffer.from(body.subarray(row.position, row.position + row.bytes))]);
    }
    bytes += body.length;
    if (bytes < retainedLimits.stepBytes) continue;
    await store.exclusively(flush);
    bytes = 0;
  }
  if (values.length > 0) await store.exclusively(flush);
}
