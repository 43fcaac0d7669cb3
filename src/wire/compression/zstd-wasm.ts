/**
 * The reference implementation of zstd as WebAssembly, for releases of Node without zstd. It blocks the main thread for
 * some milliseconds for each MiB.
 */
import { importPackage } from "./import-package.ts";

type Library = typeof import("@bokuweb/zstd-wasm");

/**
 * A second call to the package's `init` corrupts its memory. `quiremq` and `quiremq-client` may be in one process, so
 * they share this promise.
 */
const LIBRARY = Symbol.for("quiremq.zstd");
const shared = globalThis as { [LIBRARY]?: Promise<Library> };
const EMPTY_FRAME = Buffer.from("28b52ffd2000010000", "hex");

async function loadLibrary(): Promise<Library> {
  const library = await importPackage<Library>("zstd", "@bokuweb/zstd-wasm");
  try {
    // This succeeds if the program uses the package too, and has called `init`.
    library.decompress(EMPTY_FRAME);
  } catch {
    await library.init();
  }
  return library;
}

/** @throws QuireError UNSUPPORTED */
export function wasmLibrary(): Promise<Library> {
  shared[LIBRARY] ??= loadLibrary();
  return shared[LIBRARY];
}

/** @throws QuireError UNSUPPORTED */
export async function loadWasmCompress(): Promise<(body: Buffer) => Promise<Buffer>> {
  const { compress } = await wasmLibrary();
  return async (body) => {
    const { buffer, byteOffset, byteLength } = compress(body);
    return Buffer.from(buffer, byteOffset, byteLength);
  };
}

/** @param frame one frame. If it states its size, the caller has checked that size against `bytesMax` */
export async function uncompressWithWasm(frame: Buffer, bytesMax: number): Promise<Buffer> {
  const { decompress } = await wasmLibrary();
  try {
    const { buffer, byteOffset, byteLength } = decompress(frame, { defaultHeapSize: bytesMax });
    return Buffer.from(buffer, byteOffset, byteLength);
  } catch (cause) {
    throw new Error(`a frame is damaged or contains more than ${bytesMax} bytes`, { cause });
  }
}
