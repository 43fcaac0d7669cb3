/** The properties of a serialized `Records` message that can be read without decoding the records. */
export interface RecordsWalk {
  readonly records: number;
  /** The encoded size of the largest record. */
  readonly largestBytes: number;
  /**
   * The position of the largest record in the batch, counted from 0. If several records have that size, the position of
   * the first one.
   */
  readonly largest: number;
}

const RECORDS_FIELD = 1;
/** Nearly every tag is this one, for which no division is needed. */
const RECORDS_TAG = RECORDS_FIELD * 8 + 2;

/**
 * Reads only the top level of a serialized `Records` message (records.proto): the tag and the length of each record.
 * Skips unknown fields, as protobuf requires.
 *
 * @returns undefined if the top level is malformed
 */
export function walkRecords(body: Uint8Array): RecordsWalk | undefined {
  let records = 0;
  let largestBytes = 0;
  let largest = 0;
  let at = 0;
  while (at < body.length) {
    const tag = varint(body, at);
    if (tag < 0) return undefined;
    at = end;
    const wireType = tag === RECORDS_TAG ? 2 : tag % 8;
    const field = tag === RECORDS_TAG ? RECORDS_FIELD : Math.floor(tag / 8);
    if (field === 0) return undefined;
    if (wireType === 2) {
      const length = varint(body, at);
      if (length < 0 || length > body.length - end) return undefined;
      at = end + length;
      if (field === RECORDS_FIELD) {
        if (length > largestBytes) {
          largestBytes = length;
          largest = records;
        }
        records += 1;
      }
      continue;
    }
    // The field has the wrong wire type. A generated decoder would silently skip the field and lose its records.
    if (field === RECORDS_FIELD) return undefined;
    if (wireType === 0) {
      if (varint(body, at) < 0) return undefined;
      at = end;
    } else if (wireType === 1) at += 8;
    else if (wireType === 5) at += 4;
    else return undefined;
  }
  return at === body.length ? { records, largestBytes, largest } : undefined;
}

/**
 * The position after the varint that was read last. `varint` cannot also return it without allocating an object for
 * each record.
 */
let end = 0;

/**
 * Returns the varint at `at` and sets `end`. Returns -1 if the varint is cut off or longer than ten bytes. Values above
 * 2^53 are rounded; no valid length is that large.
 */
function varint(bytes: Uint8Array, at: number): number {
  // Tags and the lengths of small records have one byte.
  const first = bytes[at];
  if (first !== undefined && first < 0x80) {
    end = at + 1;
    return first;
  }
  return longVarint(bytes, at);
}

function longVarint(bytes: Uint8Array, at: number): number {
  let value = 0;
  let scale = 1;
  for (let i = 0; i < 10; i++) {
    const byte = bytes[at + i];
    if (byte === undefined) return -1;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      end = at + i + 1;
      return value;
    }
    scale *= 128;
  }
  return -1;
}
