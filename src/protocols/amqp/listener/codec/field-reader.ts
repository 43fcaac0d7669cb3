import { QuireError } from "../../../../base/errors.ts";
import type { FieldTable } from "../../model/field-table.ts";
import { recurringTextOf } from "../../model/short-text.ts";
import { readTable } from "../../model/table-codec.ts";
import { AmqpException } from "../reply-codes.ts";

const NO_FIELDS: FieldTable = [];

/**
 * Reads the fields of one frame. Bytes in the results share its memory. Every method throws `AmqpException` for a
 * malformed field.
 */
export class FieldReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #at: number;

  constructor(bytes: Buffer, start: number, end: number) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  octet(): number {
    return this.#bytes[this.#take(1)] as number;
  }

  short(): number {
    return this.#bytes.readUInt16BE(this.#take(2));
  }

  long(): number {
    return this.#bytes.readUInt32BE(this.#take(4));
  }

  /** Rounds a number above 2^53. */
  longlong(): number {
    return this.long() * 2 ** 32 + this.long();
  }

  timestamp(): bigint {
    return this.#bytes.readBigUInt64BE(this.#take(8));
  }

  shortstr(): string {
    const length = this.octet();
    return length === 0 ? "" : recurringTextOf(this.#bytes, this.#take(length), this.#at);
  }

  longstr(): Buffer {
    return this.#bytes.subarray(this.#take(this.long()), this.#at);
  }

  table(): FieldTable {
    const start = this.#take(this.long());
    try {
      return start === this.#at ? NO_FIELDS : readTable(this.#bytes, start, this.#at);
    } catch (thrown) {
      throw thrown instanceof QuireError ? new AmqpException("SYNTAX_ERROR", thrown.message) : thrown;
    }
  }

  end(): void {
    if (this.#at < this.#end)
      throw new AmqpException("FRAME_ERROR", `a frame has ${this.#end - this.#at} bytes after its last field`);
  }

  /** Moves past `count` bytes, and returns their start. */
  #take(count: number): number {
    const start = this.#at;
    if (count > this.#end - start)
      throw new AmqpException(
        "FRAME_ERROR",
        `a field needs ${count} bytes, and its frame has ${this.#end - start} left`,
      );
    this.#at += count;
    return start;
  }
}
