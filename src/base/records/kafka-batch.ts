/**
 * The layout of Kafka's record batch of version 2, which is the body of a frame with `BodyFormat.kafkaBatch`. Numbers
 * are big-endian. protocols/kafka/listener/records/README.md describes how such a batch is stored.
 */

/** The positions of the fields in the header. */
export const KafkaBatchAt = {
  baseOffset: 0,
  /** The number of bytes after this field. */
  length: 8,
  leaderEpoch: 12,
  magic: 16,
  /** The CRC-32C of everything from `attributes` on. */
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
  records: 61,
} as const;

export const KAFKA_MAGIC = 2;

/** The bits of `attributes`. */
export const KafkaAttribute = {
  compression: 7,
  logAppendTime: 8,
  transactional: 16,
  control: 32,
  deleteHorizon: 64,
} as const;

/** Kafka's numbers, which differ from those of `Compression`. */
export const KafkaCompression = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;

/** Returns a set of compressions as the field `kafka_compressions` of fetch.proto has it. */
export const kafkaCompressionSet = (compressions: readonly number[]): number =>
  compressions.reduce((set, compression) => set | (1 << compression), 0);

export const ALL_KAFKA_COMPRESSIONS = kafkaCompressionSet(Object.values(KafkaCompression));

/** The timestamp of a record that has none. */
export const NO_TIMESTAMP = -1;

/** Returns the lower byte of the attributes, which has all the bits that are in use. */
export const kafkaAttributesOf = (batch: Buffer): number => batch[KafkaBatchAt.attributes + 1] ?? 0;

export const kafkaCompressionOf = (batch: Buffer): number => kafkaAttributesOf(batch) & KafkaAttribute.compression;

/** Reads a big-endian int64. Values beyond 2^53 are rounded. */
export function readInt64BE(from: Buffer, at: number): number {
  const high = from.readInt32BE(at);
  const low = from.readUInt32BE(at + 4);
  return high === 0 ? low : high * 2 ** 32 + low;
}

export function writeInt64BE(into: Buffer, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  into.writeInt32BE(high, at);
  into.writeUInt32BE(value - high * 2 ** 32, at + 4);
}
