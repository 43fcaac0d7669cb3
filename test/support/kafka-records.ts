/** Writes and reads Kafka's record batches in the plainest way, independently of the product's code. */
import assert from "node:assert/strict";
import { gunzipSync, gzipSync, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { crc32c } from "@node-rs/crc32";
import { compressFrameSync, decompressFrameSync } from "lz4-napi";
import { compressSync as snappy, uncompressSync } from "snappy";

export interface KafkaRecord {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly { readonly key: Buffer; readonly value: Buffer | null }[];
  readonly timestampMs: number;
}

export const kafkaRecord = (key: string | null, value: string | null, timestampMs = 1_000): KafkaRecord => ({
  key: key === null ? null : Buffer.from(key),
  value: value === null ? null : Buffer.from(value),
  headers: [],
  timestampMs,
});

function xerial(bytes: Buffer): Buffer {
  const parts: Buffer[] = [Buffer.from("82534e41505059000000000100000001", "hex")];
  for (let at = 0; at < bytes.length; at += 32_768) {
    const block = snappy(bytes.subarray(at, at + 32_768));
    parts.push(fixed(4, block.length), block);
  }
  return Buffer.concat(parts);
}

/** The number in the attributes, and the function, of each way in which clients compress records. */
export const PACKINGS = {
  none: [0, (bytes: Buffer): Buffer => bytes],
  gzip: [1, (bytes: Buffer): Buffer => gzipSync(bytes, { level: 1 })],
  snappy: [2, (bytes: Buffer): Buffer => snappy(bytes)],
  xerial: [2, xerial],
  lz4: [3, (bytes: Buffer): Buffer => compressFrameSync(bytes)],
  zstd: [4, (bytes: Buffer): Buffer => zstdCompressSync(bytes)],
} as const;
export type Packing = keyof typeof PACKINGS;
export const ALL_PACKINGS = Object.keys(PACKINGS) as Packing[];

function fixed(bytes: number, value: number): Buffer {
  const buffer = Buffer.alloc(8);
  buffer.writeBigInt64BE(BigInt(value));
  return buffer.subarray(8 - bytes);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n);
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Buffer.from([...bytes, Number(rest)]);
}

const sized = (bytes: Buffer | null): Buffer =>
  bytes === null ? varint(-1) : Buffer.concat([varint(bytes.length), bytes]);

export interface BatchOptions {
  readonly packing?: Packing;
  readonly attributes?: number;
  readonly producer?: readonly [id: number, epoch: number, sequence: number];
  readonly maxTimestampMs?: number;
  /** Changes the records after their compression. */
  readonly damage?: (records: Buffer) => Buffer;
}

export function kafkaBatch(records: readonly KafkaRecord[], options: BatchOptions = {}): Buffer {
  const {
    packing = "none",
    attributes = 0,
    producer: [id, epoch, sequence] = [-1, -1, -1],
    damage = (bytes) => bytes,
  } = options;
  const firstMs = records[0]?.timestampMs ?? -1;
  const maxMs = options.maxTimestampMs ?? records.reduce((max, { timestampMs }) => Math.max(max, timestampMs), -1);
  const encoded = records.map(({ key, value, headers, timestampMs }, at) => {
    const fields = [
      Buffer.of(0),
      varint(timestampMs - firstMs),
      varint(at),
      sized(key),
      sized(value),
      varint(headers.length),
    ];
    return sized(Buffer.concat([...fields, ...headers.flatMap((header) => [sized(header.key), sized(header.value)])]));
  });
  const [code, pack] = PACKINGS[packing];
  const packed = damage(pack(Buffer.concat(encoded)));
  const envelope = [fixed(8, 0), fixed(4, 49 + packed.length), fixed(4, -1), Buffer.of(2), fixed(4, 0)];
  const content = [
    fixed(2, attributes | code),
    fixed(4, records.length - 1),
    fixed(8, firstMs),
    fixed(8, maxMs),
    fixed(8, id),
    fixed(2, epoch),
  ];
  return resealed(Buffer.concat([...envelope, ...content, fixed(4, sequence), fixed(4, records.length), packed]));
}

/** Corrects the checksum of a changed batch, and returns the batch. */
export function resealed(batch: Buffer): Buffer {
  if (batch.length >= 21) batch.writeUInt32BE(crc32c(batch.subarray(21)), 17);
  return batch;
}

function unsnappy(bytes: Buffer): Buffer {
  if (bytes[0] !== 0x82 || bytes.toString("latin1", 1, 7) !== "SNAPPY") return uncompressSync(bytes) as Buffer;
  const blocks: Buffer[] = [];
  for (let at = 16; at < bytes.length; at += 4 + bytes.readInt32BE(at))
    blocks.push(uncompressSync(bytes.subarray(at + 4, at + 4 + bytes.readInt32BE(at))) as Buffer);
  return Buffer.concat(blocks);
}

/** By the number in the attributes. */
const UNPACKINGS: readonly ((bytes: Buffer) => Buffer)[] = [
  (bytes) => bytes,
  (bytes) => gunzipSync(bytes),
  unsnappy,
  (bytes) => decompressFrameSync(bytes),
  (bytes) => zstdDecompressSync(bytes),
];

/** Checks a batch without gaps, and returns its records. */
export const recordsOfKafkaBatch = (batch: Buffer): KafkaRecord[] =>
  placedRecordsOf(batch).map(({ offsetDelta, ...record }, position) => {
    assert.equal(offsetDelta, position);
    return record;
  });

/** Checks a batch, and returns its records with their places. */
export function placedRecordsOf(batch: Buffer): (KafkaRecord & { readonly offsetDelta: number })[] {
  assert.deepEqual(
    [batch.readInt32BE(8), batch[16], batch.readUInt32BE(17)],
    [batch.length - 12, 2, crc32c(batch.subarray(21))],
  );
  const bytes = UNPACKINGS[batch.readInt16BE(21) & 7]?.(batch.subarray(61)) ?? assert.fail("unknown compression");
  let at = 0;
  const number = (): number => {
    let value = 0n;
    for (let shift = 0n, more = true; more; shift += 7n, at++) {
      value |= BigInt(bytes.readUInt8(at) & 127) << shift;
      more = bytes.readUInt8(at) >= 128;
    }
    return Number((value >> 1n) ^ -(value & 1n));
  };
  const field = (): Buffer | null => {
    const length = number();
    at += Math.max(0, length);
    return length < 0 ? null : bytes.subarray(at - length, at);
  };
  const records = Array.from({ length: batch.readInt32BE(57) }, () => {
    const end = number() + at++;
    const timestampMs = Number(batch.readBigInt64BE(27)) + number();
    const offsetDelta = number();
    const [key, value] = [field(), field()];
    const headers = Array.from({ length: number() }, () => ({
      key: field() ?? assert.fail("the key of a header is null"),
      value: field(),
    }));
    assert.equal(at, end);
    return { key, value, headers, timestampMs, offsetDelta };
  });
  assert.equal(at, bytes.length);
  return records;
}
