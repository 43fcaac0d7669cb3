/**
 * Uncompresses the snappy of Kafka's clients: one raw block (librdkafka), or blocks in the framing of the Java library
 * xerial.
 */
import { KIB } from "../../base/limits.ts";
import { importPackage } from "./import-package.ts";

const XERIAL_MAGIC = Buffer.from("\x82SNAPPY\0", "latin1");
/** The magic and two version numbers. */
const XERIAL_HEADER_BYTES = 16;
/** A copy of 64 bytes takes 3 bytes. A block that states more is damaged, and must not decide an allocation. */
const GROWTH_MAX = 22;
/**
 * Small blocks are uncompressed on the main thread until they amount to this much work, because a task in another
 * thread costs more than one of them.
 */
const SYNC_BYTES_MAX = 256 * KIB;
const CALL_BYTES = KIB;

let native: Promise<typeof import("snappy")> | undefined;

/** Returns one raw block, which all clients read. @throws QuireError UNSUPPORTED */
export async function compressSnappy(bytes: Buffer): Promise<Buffer> {
  native ??= importPackage("snappy", "snappy");
  return await (await native).compress(bytes);
}

/** @throws Error if the bytes are damaged or contain more than `bytesMax`; QuireError UNSUPPORTED */
export async function uncompressSnappy(bytes: Buffer, bytesMax: number): Promise<Buffer> {
  native ??= importPackage("snappy", "snappy");
  const { uncompress, uncompressSync } = await native;
  const parts: Buffer[] = [];
  let total = 0;
  let work = 0;
  for (const block of blocksOf(bytes)) {
    const size = statedSize(block);
    total += size;
    if (total > bytesMax) throw new RangeError(`contains more than ${bytesMax} bytes`);
    work += size + CALL_BYTES;
    if (work > SYNC_BYTES_MAX) work = 0;
    const part = (work === 0 ? await uncompress(block) : uncompressSync(block)) as Buffer;
    if (size > 0) parts.push(part);
  }
  return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
}

export function* blocksOf(bytes: Buffer): Generator<Buffer> {
  const hasHeader = (at: number): boolean =>
    bytes[at] === XERIAL_MAGIC[0] && XERIAL_MAGIC.equals(bytes.subarray(at, at + XERIAL_MAGIC.length));
  if (!hasHeader(0)) return yield bytes;
  for (let at = 0; at < bytes.length;) {
    // Streams may follow each other.
    if (hasHeader(at)) {
      at += XERIAL_HEADER_BYTES;
      continue;
    }
    const end = at + 4 + (at + 4 <= bytes.length ? bytes.readUInt32BE(at) : 0);
    if (end > bytes.length) throw new Error("a block is cut off");
    yield bytes.subarray(at + 4, end);
    at = end;
  }
}

/** A block begins with its uncompressed size as a varint. */
export function statedSize(block: Buffer): number {
  let size = 0;
  for (let at = 0; at < Math.min(5, block.length); at++) {
    const byte = block[at] as number;
    size += (byte & 0x7f) * 128 ** at;
    if (byte < 0x80 && size <= block.length * GROWTH_MAX) return size;
    if (byte < 0x80) break;
  }
  throw new Error("a block states an impossible size");
}
