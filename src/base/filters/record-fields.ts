import { equalsAt } from "./bytes.ts";
import { matchAt, NUMBER } from "./condition-tokens.ts";

/** The position of a key or header that is absent or null. */
export const ABSENT = -1;
/** A longer header is not a number. */
const NUMBER_BYTES_MAX = 64;
const EXACT_DIGITS_MAX = 15;

/** The tags of `Records`, `Record` and `Header` (records.proto). */
const Tag = { record: 0x0a, key: 0x0a, value: 0x12, header: 0x1a, isNull: 0x18 } as const;
const WireType = { varint: 0, fixed64: 1, bytes: 2, startGroup: 3, endGroup: 4, fixed32: 5 } as const;
const END = 0;
const MALFORMED = -1;

/** The value of one named header in the current record. */
export class HeaderValue {
  readonly name: Uint8Array;
  start = ABSENT;
  end = 0;
  /** Undefined until a comparison needs it. */
  #number: number | undefined;

  constructor(name: string) {
    this.name = Buffer.from(name);
  }

  set(start: number, end: number): void {
    this.start = start;
    this.end = end;
    this.#number = undefined;
  }

  /** Returns NaN unless the value is a decimal number. */
  numberIn(bytes: Buffer): number {
    this.#number ??= parseNumber(bytes, this.start, this.end);
    return this.#number;
  }
}

function parseNumber(bytes: Buffer, start: number, end: number): number {
  if (end === start || end - start > NUMBER_BYTES_MAX) return Number.NaN;
  let whole = 0;
  let at = start;
  for (; at < end && (bytes[at] as number) >= 0x30 && (bytes[at] as number) <= 0x39; at++)
    whole = whole * 10 + (bytes[at] as number) - 0x30;
  if (at === end && end - start <= EXACT_DIGITS_MAX) return whole;
  const text = bytes.toString("latin1", start, end);
  return matchAt(NUMBER, text, 0) === text ? Number(text) : Number.NaN;
}

/**
 * Finds the key and some headers in an encoded `Record`, without copying or allocating. Of repeated fields and headers,
 * the last one counts.
 */
export class RecordFields {
  readonly #headers: HeaderValue[] = [];
  keyStart = ABSENT;
  keyEnd = 0;
  valueBytes = 0;
  #at = 0;
  /** The start of the last field's bytes, which end at `#at`, or the value of a varint. */
  #content = 0;

  get headerCount(): number {
    return this.#headers.length;
  }

  /** Returns the object that has the value of this header after each `read`. */
  header(name: string): HeaderValue {
    const added = new HeaderValue(name);
    const known = this.#headers.find((header) => equalsAt(header.name, 0, header.name.length, added.name));
    if (known === undefined) this.#headers.push(added);
    return known ?? added;
  }

  /** Returns the start of the first record in a `Records` message, or `ABSENT`. `recordEnd` is then its end. */
  recordIn(bytes: Uint8Array, start: number, end: number): number {
    this.#at = start;
    for (let tag = this.#field(bytes, end); tag > END; tag = this.#field(bytes, end))
      if (tag === Tag.record) return this.#content;
    return ABSENT;
  }

  get recordEnd(): number {
    return this.#at;
  }

  /** Returns false if the record is malformed. */
  read(bytes: Uint8Array, start: number, end: number): boolean {
    this.keyStart = ABSENT;
    this.valueBytes = 0;
    for (const header of this.#headers) header.start = ABSENT;
    this.#at = start;
    for (;;) {
      const tag = this.#field(bytes, end);
      if (tag <= END) return tag === END;
      if (tag === Tag.key) {
        this.keyStart = this.#content;
        this.keyEnd = this.#at;
      } else if (tag === Tag.value) this.valueBytes = this.#at - this.#content;
      else if (tag === Tag.header && this.#headers.length > 0 && !this.#readHeader(bytes)) return false;
    }
  }

  #readHeader(bytes: Uint8Array): boolean {
    const end = this.#at;
    let nameStart = 0;
    let nameEnd = 0;
    let valueStart = 0;
    let valueEnd = 0;
    let isNull = false;
    this.#at = this.#content;
    for (let tag = this.#field(bytes, end); tag !== END; tag = this.#field(bytes, end)) {
      if (tag === MALFORMED) return false;
      if (tag === Tag.key) {
        nameStart = this.#content;
        nameEnd = this.#at;
      } else if (tag === Tag.value) {
        valueStart = this.#content;
        valueEnd = this.#at;
      } else if (tag === Tag.isNull) isNull = this.#content !== 0;
    }
    for (const header of this.#headers) {
      if (equalsAt(bytes, nameStart, nameEnd, header.name))
        header.set(isNull && valueStart === valueEnd ? ABSENT : valueStart, valueEnd);
    }
    return true;
  }

  /** Moves past the next field and returns its tag, `END` or `MALFORMED`. Skips groups, as decoders do. */
  #field(bytes: Uint8Array, end: number): number {
    let depth = 0;
    while (this.#at < end) {
      const tag = this.#varint(bytes, end);
      if (tag < 8 || tag > 0xffff_ffff) return MALFORMED;
      const wireType = tag & 7;
      if (wireType === WireType.bytes || wireType === WireType.varint) {
        const number = this.#varint(bytes, end);
        if (number < 0) return MALFORMED;
        this.#content = wireType === WireType.bytes ? this.#at : Math.min(number, 1);
        if (wireType === WireType.bytes) this.#at += Math.min(number, end);
      } else if (wireType === WireType.fixed64) this.#at += 8;
      else if (wireType === WireType.fixed32) this.#at += 4;
      else if (wireType === WireType.startGroup) depth += 1;
      else if (wireType === WireType.endGroup && depth > 0) depth -= 1;
      else return MALFORMED;
      if (depth === 0) return this.#at <= end ? tag : MALFORMED;
    }
    return depth === 0 ? END : MALFORMED;
  }

  #varint(bytes: Uint8Array, end: number): number {
    let value = 0;
    for (let scale = 1, last = Math.min(end, this.#at + 10); this.#at < last; scale *= 128) {
      const byte = bytes[this.#at++] as number;
      if (byte < 0x80) return value + byte * scale;
      value += (byte & 0x7f) * scale;
    }
    return MALFORMED;
  }
}
