import { MIB } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import { BodyFormat, type Frame } from "../../../../base/records/frame.ts";
import { Compression } from "../../../../base/records/record-batch.ts";
import { RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import { uncompressBatch } from "../../../../wire/compression/uncompress-batch.ts";
import { kafkaToRecords } from "../../../../wire/kafka-batches/kafka-to-records.ts";

export interface TimedOffset {
  readonly offset: number;
  readonly timestampMs: number;
}

/**
 * Returns the first record of a frame, of either format, whose offset is at least `from.offset` and whose timestamp is
 * at least `from.timestampMs`. Undefined if there is none. That can happen although the frame's `maxTimestampMs` is
 * late enough, because that number is only an upper bound.
 *
 * @throws QuireError CORRUPT_BATCH, UNSUPPORTED
 */
export async function findTimestamp(
  frame: Frame,
  from: TimedOffset,
  clock: Pick<Clock, "soon">,
): Promise<TimedOffset | undefined> {
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  const { baseOffset, batch } = frame;
  const cursor = new RecordsCursor(await recordsOf(frame, pause));
  let sliceEnd = MIB;
  for (let offset = baseOffset; offset < baseOffset + batch.recordCount && cursor.next(); offset++) {
    const timestampMs = batch.baseTimestampMs + cursor.timestampDeltaMs;
    if (offset >= from.offset && timestampMs >= from.timestampMs) return { offset, timestampMs };
    if (cursor.end < sliceEnd) continue;
    sliceEnd = cursor.end + MIB;
    await pause();
  }
  return undefined;
}

function recordsOf(
  { baseOffset, bodyFormat, batch, body }: Frame,
  pause: () => Promise<void>,
): Buffer | Promise<Buffer> {
  const name = `the batch at offset ${baseOffset}`;
  if (bodyFormat === BodyFormat.kafkaBatch)
    return kafkaToRecords(name, { baseTimestampMs: batch.baseTimestampMs, body }, pause);
  return batch.compression === Compression.none ? body : uncompressBatch(name, batch, body);
}
