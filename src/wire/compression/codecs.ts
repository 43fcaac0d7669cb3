/**
 * Compresses and uncompresses batch bodies, where possible in the threads of libuv. On the main thread, a body of 1 MiB
 * blocks the event loop for milliseconds.
 */
import zlib from "node:zlib";
import { MIB } from "../../base/limits.ts";
import { Compression, type CompressionName } from "../../base/records/record-batch.ts";
import { importPackage } from "./import-package.ts";
import { lz4FrameBytes } from "./lz4-frame.ts";
import { compressLz4, uncompressLz4 } from "./portable-lz4.ts";
import { zstdFrames } from "./zstd-frames.ts";

export interface Codec {
  compress(body: Buffer): Promise<Buffer>;
  /**
   * Returns the uncompressed body, which has at most `bytesMax` bytes. Some damaged bodies cause no error: LZ4 bodies
   * can lack checksums. Callers must therefore check the checksum of the batch before the call, and the length of the
   * result.
   *
   * @param expectedBytes the probable size, if it is below `bytesMax`
   * @throws Error if the body has another format, is visibly damaged, or has more than `bytesMax` bytes when
   *   uncompressed
   */
  uncompress(body: Buffer, bytesMax: number, expectedBytes?: number): Promise<Buffer>;
}

export type CodecName = Exclude<CompressionName, "none">;

const byCode: Readonly<Record<number, CodecName>> = {
  [Compression.gzip]: "gzip",
  [Compression.lz4]: "lz4",
  [Compression.zstd]: "zstd",
};

/** Returns the codec name for a compression code, or undefined if the code is `none` or unknown. */
export const codecName = (code: number): CodecName | undefined => byCode[code];

export function loadCodec(name: CodecName): Promise<Codec> {
  switch (name) {
    case "gzip":
      return Promise.resolve(gzip);
    case "lz4":
      return loadLz4();
    case "zstd":
      return Promise.resolve(zstd);
  }
}

type Zip = (body: Buffer, options: object, done: (error: Error | null, result: Buffer) => void) => void;

const zip = (by: Zip, body: Buffer, options: object): Promise<Buffer> =>
  new Promise((resolve, reject) =>
    by(body, options, (error, result) => (error === null ? resolve(result) : reject(error))),
  );

const CHUNK_BYTES_MIN = 64;
/**
 * Returns the size of zlib's output chunks for an expected output of `bytes`. An output of up to 4 MiB gets a single
 * chunk, because zlib needs a task in the thread pool for each chunk.
 */
const chunkFor = (bytes: number): number => Math.min(Math.max(bytes, CHUNK_BYTES_MIN), 4 * MIB);
/**
 * Returns options that limit the output to `bytesMax`. For outputs below 4 MiB, the chunk has room for one more byte,
 * because zlib would otherwise need a second chunk to find the end.
 */
const boundedBy = (bytesMax: number, possibleBytes = bytesMax): object => ({
  maxOutputLength: bytesMax,
  chunkSize: chunkFor(Math.min(bytesMax, possibleBytes) + 1),
});

/** Level 3 saves about 90% of the bytes that level 6 would save, in less than half the time. */
export const GZIP_LEVEL = 3;
/**
 * The most output for one byte of input (zlib.net/zlib_tech.html). A batch can state any size, so the stated size alone
 * must not decide an allocation.
 */
const DEFLATE_GROWTH_MAX = 1_032;

const gzip: Codec = {
  compress: (body) => zip(zlib.gzip, body, { level: GZIP_LEVEL, chunkSize: chunkFor(body.length / 2) }),
  uncompress: (body, bytesMax, expectedBytes = bytesMax) =>
    zip(
      zlib.gunzip,
      body,
      boundedBy(bytesMax, Math.min(Math.max(expectedBytes, body.length), body.length * DEFLATE_GROWTH_MAX)),
    ),
};

/**
 * Limits the memory for decompression. At the highest level, Kafka's Java producer demands a window of 128 MiB for a
 * batch of any size.
 */
const WINDOW_BITS_MAX = 27;

const zstd: Codec = {
  compress: (body) => zip(zlib.zstdCompress, body, { chunkSize: chunkFor(body.length / 2) }),
  uncompress: uncompressZstd,
};

async function uncompressZstd(body: Buffer, bytesMax: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  let bytesLeft = bytesMax;
  for (const { bytes, statedBytes, possibleBytes } of zstdFrames(body)) {
    if ((statedBytes ?? 0) > bytesLeft) throw new RangeError(`contains more than ${bytesMax} bytes`);
    const part = await uncompressZstdFrame(bytes, Math.max(1, Math.min(bytesLeft, statedBytes ?? possibleBytes)));
    parts.push(part);
    bytesLeft -= part.length;
    if (bytesLeft < 0) throw new RangeError(`contains more than ${bytesMax} bytes`);
  }
  return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
}

function uncompressZstdFrame(frame: Buffer, bytesMax: number): Promise<Buffer> {
  const params = { [zlib.constants.ZSTD_d_windowLogMax]: WINDOW_BITS_MAX };
  return zip(zlib.zstdDecompress, frame, { ...boundedBy(bytesMax), params });
}

const portableLz4: Codec = {
  compress: async (body) => compressLz4(body),
  uncompress: async (body, bytesMax) => uncompressLz4(body, bytesMax),
};

let lz4: Promise<Codec> | undefined;

function loadLz4(): Promise<Codec> {
  lz4 ??= importLz4();
  return lz4;
}

async function importLz4(): Promise<Codec> {
  const native = await importPackage<typeof import("lz4-napi")>("lz4", "lz4-napi").catch(() => undefined);
  if (native === undefined) return portableLz4;
  return {
    compress: (body) => native.compressFrame(body),
    uncompress: async (body, bytesMax) => {
      // The library does not limit the size of its output, so the size is calculated first.
      const bytes = lz4FrameBytes(body, bytesMax);
      if (bytes === undefined) throw new Error("not a whole LZ4 frame");
      if (bytes > bytesMax) throw new RangeError(`contains more than ${bytesMax} bytes`);
      return native.decompressFrame(body);
    },
  };
}
