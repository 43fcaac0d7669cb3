/**
 * Codecs for small bodies. They run on the main thread, because a task in another thread costs more than such a body.
 */
import zlib from "node:zlib";
import type { KafkaCompression } from "../../base/records/kafka-batch.ts";
import { GZIP_LEVEL } from "./codecs.ts";
import { importPackage } from "./import-package.ts";
import { compressLz4, uncompressLz4 } from "./portable-lz4.ts";
import { blocksOf, statedSize } from "./snappy.ts";
import { zstdFrames } from "./zstd-frames.ts";
import { wasmLibrary } from "./zstd-wasm.ts";

type Name = Exclude<keyof typeof KafkaCompression, "none">;

interface SmallCodec {
  compress(body: Buffer): Buffer;
  /**
   * @throws Error if the body is visibly damaged, contains more than `bytesMax`, or has several blocks of snappy or
   *   frames of zstd
   */
  uncompress(body: Buffer, bytesMax: number): Buffer;
}

/** Below 4 KiB, Node takes a buffer from its pool. */
const chunkSize = 2_048;

const codecs: { [name in Name]?: SmallCodec } = {
  gzip: {
    compress: (body) => zlib.gzipSync(body, { level: GZIP_LEVEL }),
    uncompress: (body, maxOutputLength) => zlib.gunzipSync(body, { maxOutputLength, chunkSize }),
  },
  lz4: { compress: compressLz4, uncompress: uncompressLz4 },
};
const loading: { [name in Name]?: Promise<void> } = {};

/** Returns undefined while the codec is being loaded, and if this process lacks it. */
export function smallCodec(name: Name): SmallCodec | undefined {
  if (name === "snappy" || name === "zstd") {
    loading[name] ??= (name === "snappy" ? loadSnappy() : loadZstd()).then(
      (codec) => {
        codecs[name] = codec;
      },
      // The first reader that needs the package reports that it is missing.
      () => {},
    );
  }
  return codecs[name];
}

async function loadSnappy(): Promise<SmallCodec> {
  const { compressSync, uncompressSync } = await importPackage<typeof import("snappy")>("snappy", "snappy");
  return {
    compress: (body) => compressSync(body),
    uncompress(body, bytesMax) {
      const [block, further] = blocksOf(body);
      if (block === undefined || further !== undefined || statedSize(block) > bytesMax)
        throw new RangeError(`is not one block of at most ${bytesMax} bytes`);
      return uncompressSync(block) as Buffer;
    },
  };
}

async function loadZstd(): Promise<SmallCodec> {
  const { zstdCompressSync, zstdDecompressSync } = zlib as unknown as Partial<
    Record<string, (body: Buffer, options?: object) => Buffer>
  >;
  if (zstdCompressSync !== undefined && zstdDecompressSync !== undefined) {
    return {
      compress: zstdCompressSync,
      uncompress: (body, bytesMax) =>
        zstdDecompressSync(onlyFrame(body, bytesMax), { maxOutputLength: bytesMax, chunkSize }),
    };
  }
  const { compress, decompress } = await wasmLibrary();
  return {
    compress: (body) => Buffer.from(compress(body)),
    uncompress: (body, bytesMax) => Buffer.from(decompress(onlyFrame(body, bytesMax), { defaultHeapSize: bytesMax })),
  };
}

function onlyFrame(body: Buffer, bytesMax: number): Buffer {
  const [frame, further] = zstdFrames(body);
  if (frame === undefined || further !== undefined || (frame.statedBytes ?? 0) > bytesMax)
    throw new RangeError(`is not one frame of at most ${bytesMax} bytes`);
  return frame.bytes;
}
