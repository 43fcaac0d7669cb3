import { ProtoReader } from "../protobuf/proto-reader.ts";
import { RecordField, RecordsCursor } from "./records-codec.ts";

/**
 * Sets the timestamp deltas in a `Records` message to 0. Each varint keeps its length, which protobuf allows, so no
 * size changes.
 */
export class DeltaClearing {
  /** The given buffer as long as no record has a delta, and then a copy. */
  output: Buffer;
  readonly #cursor: RecordsCursor;
  readonly #reader: ProtoReader;

  constructor(body: Buffer) {
    this.output = body;
    this.#cursor = new RecordsCursor(body);
    this.#reader = new ProtoReader(body);
  }

  /** Handles about this many further bytes. Returns false at the end. @throws QuireError CORRUPT_BATCH */
  advance(bytes: number): boolean {
    const cursor = this.#cursor;
    const sliceEnd = cursor.end + bytes;
    while (cursor.next()) {
      if (cursor.timestampDeltaMs !== 0) this.#clear();
      if (cursor.end >= sliceEnd) return true;
    }
    return false;
  }

  #clear(): void {
    const reader = this.#reader;
    if (this.output === reader.buffer) this.output = Buffer.from(reader.buffer);
    reader.end = this.#cursor.end;
    reader.position = reader.end - this.#cursor.bytes;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      const start = reader.position;
      reader.skip(tag);
      if (tag !== RecordField.timestampDeltaMs) continue;
      for (let at = start; at < reader.position; at++) this.output[at] = at + 1 < reader.position ? 0x80 : 0;
    }
  }
}
