/** The reference decoder of zstd as WebAssembly, for releases of Node without zstd. It blocks the main thread for some milliseconds for each MiB. */
import { importPackage } from "./import-package.js";

type Decoder = typeof import("@bokuweb/zstd-wasm");

/** A second call to the package's `init` corrupts its memory. The bundles of the broker and of the client may be in one process, so they share this promise. */
const DECODER = Symbol.for("quiremq.zstd");
const shared = globalThis as { [DECODER]?: Promise<Decoder> };
const EMPTY_FRAME = Buffer.from("28b52ffd2000010000", "hex");

async function loadDecoder(): Promise<Decoder> {
  const decoder = await importPackage<Decoder>("zstd", "@bokuweb/zstd-wasm");
  try {
    // This succeeds if the program uses the package too, and has called `init`.
    decoder.decompress(EMPTY_FRAME);
  } catch {
    await decoder.init();
  }
  return decoder;
}

/** @param frame one frame. If it states its size, the caller has checked that size against `bytesMax` */
export async function uncompressWithWasm(frame: Buffer, bytesMax: number): Promise<Buffer> {
  shared[DECODER] ??= loadDecoder();
  const { decompress } = await shared[DECODER];
  try {
    const { buffer, byteOffset, byteLength } = decompress(frame, { defaultHeapSize: bytesMax });
    return Buffer.from(buffer, byteOffset, byteLength);
  } catch (cause) {
    throw new Error(`a frame is damaged or contains more than ${bytesMax} bytes`, { cause });
  }
}
