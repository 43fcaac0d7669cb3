/** The memory for direct reads and writes (O_DIRECT), which bypass the page cache. */

/**
 * The alignment of memory, position and length in a direct read or write, in bytes. No common device requires a larger
 * one.
 */
export const BLOCK_BYTES = 4_096;
const WASM_PAGE_BYTES = 65_536;

/** The part of the WebAssembly API that is used here. TypeScript declares this API only in its library for browsers. */
declare const WebAssembly: { Memory: new (limits: { initial: number; maximum: number }) => { buffer: ArrayBuffer } };

/** A pool of aligned buffers of equal size. All of them are allocated when the first one is taken. */
export class AlignedBuffers {
  readonly #count: number;
  readonly #bytes: number;
  #free: Buffer[] | undefined;

  /** @param bytes the size of each buffer, a multiple of 64 KiB */
  constructor(count: number, bytes: number) {
    this.#count = count;
    this.#bytes = bytes;
  }

  /** Returns a free buffer, or undefined if there is none. The caller must return the buffer with `give`. */
  take(): Buffer | undefined {
    this.#free ??= allocate(this.#count, this.#bytes);
    return this.#free.pop();
  }

  give(buffer: Buffer): void {
    this.#free?.push(buffer);
  }
}

/**
 * Allocates the buffers in WebAssembly memory, which is aligned to pages, unlike the memory of an ordinary Buffer.
 * Returns an empty array if the allocation fails, for example because the address space of the process is limited.
 */
function allocate(count: number, bytes: number): Buffer[] {
  try {
    const pages = (count * bytes) / WASM_PAGE_BYTES;
    const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages });
    return Array.from({ length: count }, (_, at) => Buffer.from(buffer, at * bytes, bytes));
  } catch {
    return [];
  }
}
