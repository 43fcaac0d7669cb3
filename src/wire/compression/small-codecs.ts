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
  zstd: {
    compress: (body) => zlib.zstdCompressSync(body),
    uncompress: (body, maxOutputLength) =>
      zlib.zstdDecompressSync(onlyFrame(body, maxOutputLength), { maxOutputLength, chunkSize }),
  },
};
let isSnappyRequested = false;

/** Returns undefined while snappy is being loaded, and if this process lacks it. */
export function smallCodec(name: Name): SmallCodec | undefined {
  if (name === "snappy" && !isSnappyRequested) {
    isSnappyRequested = true;
    loadSnappy().then(
      (codec) => {
        codecs.snappy = codec;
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

function onlyFrame(body: Buffer, bytesMax: number): Buffer {
  const [frame, further] = zstdFrames(body);
  if (frame === undefined || further !== undefined || (frame.statedBytes ?? 0) > bytesMax)
    throw new RangeError(`is not one frame of at most ${bytesMax} bytes`);
  return frame.bytes;
}
