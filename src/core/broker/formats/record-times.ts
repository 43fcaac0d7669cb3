import { Slots } from "../../../base/algorithms/slots.ts";
import { QuireError } from "../../../base/errors.ts";
import { limits, MIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import type { Fragment } from "../compaction/fragments.ts";
import type { RecordCodec, RecordCursor } from "./record-codec.ts";

/** Each unpacked batch may take twice `limits.uncompressedBytes`. */
const UNPACKING_MAX = 2;

/**
 * Returns the largest timestamp of a batch whose records have deltas of up to `deltaMs`, within the range that a header
 * can state.
 */
export const timestampAfter = (baseTimestampMs: number, deltaMs: number): number =>
  Math.min(baseTimestampMs + deltaMs, limits.timestampMsMax);

/** Returns the largest timestamp of uncompressed records, at least `baseTimestampMs`. */
export const largestTimestampMs = (baseTimestampMs: number, cursor: RecordCursor): number =>
  timestampAfter(baseTimestampMs, scan(cursor, Number.POSITIVE_INFINITY).deltaMs);

/**
 * Returns the largest timestamp delta in about `bytes` further bytes, at least 0. Stops at a malformed record, as
 * readers do.
 */
function scan(cursor: RecordCursor, bytes: number): { readonly deltaMs: number; readonly hasMore: boolean } {
  const sliceEnd = cursor.end + bytes;
  let deltaMs = 0;
  try {
    while (cursor.end < sliceEnd && cursor.next()) deltaMs = Math.max(deltaMs, cursor.timestampDeltaMs);
    return { deltaMs, hasMore: cursor.end >= sliceEnd };
  } catch (thrown) {
    if (thrown instanceof QuireError) return { deltaMs, hasMore: false };
    throw thrown;
  }
}

/** Reads the timestamps in the records of stored batches. One instance serves all partitions of a broker. */
export class RecordTimes {
  readonly codec: RecordCodec;
  readonly #pause: () => Promise<void>;
  readonly #slots = new Slots(UNPACKING_MAX);

  constructor(codec: RecordCodec, clock: Pick<Clock, "soon">) {
    this.codec = codec;
    this.#pause = () => new Promise((resolve) => clock.soon(resolve));
  }

  /**
   * Returns the largest timestamp of a batch, and its uncompressed size. For a batch that cannot be unpacked, the
   * header is all that is known.
   */
  async measure(fragment: Fragment): Promise<{ readonly maxTimestampMs: number; readonly bytes: number }> {
    await this.#slots.acquire();
    try {
      const records = await this.#unpack(fragment);
      const cursor = this.codec.cursor(records);
      for (let deltaMs = 0; ; await this.#pause()) {
        const slice = scan(cursor, MIB);
        deltaMs = Math.max(deltaMs, slice.deltaMs);
        if (!slice.hasMore)
          return { maxTimestampMs: timestampAfter(fragment.baseTimestampMs, deltaMs), bytes: records.length };
      }
    } catch (thrown) {
      if (thrown instanceof QuireError) return { maxTimestampMs: fragment.maxTimestampMs, bytes: fragment.body.length };
      throw thrown;
    } finally {
      this.#slots.release();
    }
  }

  #unpack(fragment: Fragment): Buffer | Promise<Buffer> {
    const { baseOffset, compression, body } = fragment;
    if (fragment.isKafkaBatch) return this.codec.fromKafka(fragment, this.#pause);
    return compression === Compression.none ? body : this.codec.uncompress({ baseOffset, batch: fragment, body });
  }
}
