/**
 * The positions of the fields in a message. A message set is a sequence of messages. The key and the value follow these
 * fields, each with an int32 length that is -1 for null. The value of a compressed message is another message set.
 */
export const MessageAt = {
  offset: 0,
  /** The number of bytes after this field. */
  length: 8,
  /** The CRC-32 of everything from `magic` on. */
  crc: 12,
  magic: 16,
  /** Has the bits `compression` and, with magic 1, `logAppendTime` of `KafkaAttribute`. */
  attributes: 17,
  /** Only with magic 1. */
  timestamp: 18,
} as const;

export const LENGTH_FIELD_BYTES = 4;

/** Returns the position of the key's length. */
export const keyAt = (magic: number): number => MessageAt.timestamp + 8 * magic;

/** Returns the size of a message without key and value. */
export const emptyMessageBytes = (magic: number): number => keyAt(magic) + 2 * LENGTH_FIELD_BYTES;

/** Returns the stated end of the message that begins at `start`. */
export const messageEnd = (set: Buffer, start: number): number =>
  start + MessageAt.crc + set.readInt32BE(start + MessageAt.length);
