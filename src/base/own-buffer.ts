/**
 * Creates buffers with memory of their own. A small buffer from Node's pool would keep the whole pool alive.
 *
 * The memory is never on V8's heap, where `Buffer.alloc`, `Buffer.allocUnsafeSlow` and `Buffer.of` put small buffers.
 * A native method such as `copy`, `equals` or `write` first moves such a buffer out of the heap. If that starts a
 * garbage collection, Node 26.15 can abort with "Lazy deopt after a fast API call". The linter therefore refuses these
 * three functions in all other files.
 */
const ON_HEAP_BYTES_MAX = 64;

export const zeroedBuffer = (bytes: number): Buffer<ArrayBuffer> => Buffer.from(new ArrayBuffer(bytes));

/** The content is arbitrary. */
export const ownBuffer = (bytes: number): Buffer<ArrayBuffer> =>
  // biome-ignore lint/plugin: this size is not on the heap
  bytes > ON_HEAP_BYTES_MAX ? Buffer.allocUnsafeSlow(bytes) : zeroedBuffer(bytes);

/** Joins the parts in a new buffer. */
export function ownCopy(...parts: readonly Uint8Array[]): Buffer<ArrayBuffer> {
  const copy = ownBuffer(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    copy.set(part, at);
    at += part.length;
  }
  return copy;
}
