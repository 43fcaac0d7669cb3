/**
 * Protobuf tags. A tag is the varint before each value. It contains the field number and the wire type
 * (protobuf.dev/programming-guides/encoding).
 */

export const WireType = { varint: 0, fixed64: 1, bytes: 2, startGroup: 3, endGroup: 4, fixed32: 5 } as const;

export const varintField = (number: number): number => (number << 3) | WireType.varint;
/** Returns the tag of a field that contains bytes, a string, a message or packed numbers. */
export const bytesField = (number: number): number => (number << 3) | WireType.bytes;
export const fixed32Field = (number: number): number => (number << 3) | WireType.fixed32;
export const fixed64Field = (number: number): number => (number << 3) | WireType.fixed64;

/**
 * Whether `tag` belongs to the list of numbers with the field number of `listTag`. A reader must accept the numbers
 * packed or one by one.
 */
export const isList = (tag: number, listTag: number): boolean =>
  tag === bytesField(listTag >>> 3) || tag === varintField(listTag >>> 3);
