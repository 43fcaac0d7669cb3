import { QuireError } from "../../../base/errors.ts";
import { MIB } from "../../../base/limits.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import { decodeJobIndex } from "../formats/job-index.ts";
import type { RecordCodec, RecordCursor } from "../formats/record-codec.ts";
import type { Fragment } from "./fragments.ts";
import { HASH_WORDS, type KeyHash } from "./key-hash.ts";

/** A `duplicate` has a key and a value, and queue groups skip it because of its job id. */
export const RecordType = { keyless: 0, value: 1, tombstone: 2, duplicate: 3 } as const;

/** A scan pauses after this many bytes or records, which take a few milliseconds. */
const SLICE_BYTES = 2 * MIB;
export const SLICE_RECORDS = 16_384;

/** The positions, keys and timestamps of the records in one fragment. Each scan reuses the arrays. */
export class ScannedRecords {
  /** The uncompressed records, in Quire's format. */
  body: Buffer = Buffer.alloc(0);
  /** The position after each record. */
  ends = new Int32Array(0);
  types = new Uint8Array(0);
  /** Valid only after a scan with `hashesKeys`. */
  hashes = new Int32Array(0);
  timestampDeltasMs = new Float64Array(0);
  readonly #duplicateHash = new Int32Array(HASH_WORDS);
  readonly #codec: RecordCodec;
  readonly #hash: KeyHash;
  readonly #pause: () => Promise<void>;
  #hashesKeys = false;

  constructor(codec: RecordCodec, hash: KeyHash, pause: () => Promise<void>) {
    this.#codec = codec;
    this.#hash = hash;
    this.#pause = pause;
  }

  /** Returns false if the fragment is malformed. @throws QuireError UNSUPPORTED if this broker lacks its compression */
  async scan(fragment: Fragment, { hashesKeys }: { readonly hashesKeys: boolean }): Promise<boolean> {
    this.#hashesKeys = hashesKeys;
    try {
      if (fragment.isKafkaBatch) this.body = await this.#codec.fromKafka(fragment, this.#pause);
      else if (fragment.compression === Compression.none) this.body = fragment.body;
      else
        this.body = await this.#codec.uncompress({
          baseOffset: fragment.baseOffset,
          batch: fragment,
          body: fragment.body,
        });
      // A record takes at least two bytes.
      if (2 * fragment.recordCount > this.body.length) return false;
      this.#reserve(fragment.recordCount);
      const cursor = this.#codec.cursor(this.body);
      for (
        let at = this.#scanSlice(cursor, 0, fragment.recordCount);
        at < fragment.recordCount;
        at = this.#scanSlice(cursor, at, fragment.recordCount)
      )
        await this.#pause();
      if (fragment.recordIndex !== undefined) this.#markDuplicates(fragment.recordIndex);
      return !cursor.next();
    } catch (thrown) {
      if (thrown instanceof QuireError && thrown.reason === "CORRUPT_BATCH") return false;
      throw thrown;
    }
  }

  /** Returns the position in the body at which a record begins. */
  startOf(at: number): number {
    return at === 0 ? 0 : (this.ends[at - 1] as number);
  }

  /**
   * Returns a second hash of a record's key, under which a pass notes the duplicates of that key. The next call reuses
   * the array.
   */
  duplicateHashOf(at: number): Int32Array {
    for (let word = 0; word < HASH_WORDS; word++)
      this.#duplicateHash[word] = ~(this.hashes[at * HASH_WORDS + word] as number);
    return this.#duplicateHash;
  }

  /** Returns the first record that is not scanned yet. */
  #scanSlice(cursor: RecordCursor, first: number, count: number): number {
    const { body, ends, types, hashes, timestampDeltasMs } = this;
    const bytesEnd = cursor.end + SLICE_BYTES;
    const end = Math.min(count, first + SLICE_RECORDS);
    let at = first;
    for (; at < end && cursor.end < bytesEnd; at++) {
      if (!cursor.next()) throw new QuireError("CORRUPT_BATCH", `the batch has ${at} records instead of ${count}`);
      ends[at] = cursor.end;
      timestampDeltasMs[at] = cursor.timestampDeltaMs;
      types[at] = RecordType.keyless;
      if (cursor.keyStart < 0) continue;
      types[at] = cursor.valueStart < 0 ? RecordType.tombstone : RecordType.value;
      if (this.#hashesKeys) this.#hash.write(body, cursor.keyStart, cursor.keyEnd, hashes, at * HASH_WORDS);
    }
    return at;
  }

  #markDuplicates(recordIndex: Buffer): void {
    for (const { position, isDuplicate } of decodeJobIndex(recordIndex).jobs) {
      if (isDuplicate && this.types[position] === RecordType.value) this.types[position] = RecordType.duplicate;
    }
  }

  #reserve(count: number): void {
    if (count <= this.ends.length) return;
    const length = Math.ceil(count * 1.25);
    this.ends = new Int32Array(length);
    this.types = new Uint8Array(length);
    this.hashes = new Int32Array(length * HASH_WORDS);
    this.timestampDeltasMs = new Float64Array(length);
  }
}
