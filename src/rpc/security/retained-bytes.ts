/** The approximate memory of a value apart from its text, bytes or fields. */
const VALUE_BYTES = 16;

/** Estimates the memory that a decoded request occupies. A `Buffer` keeps the whole message from which it is cut. */
export function retainedBytes(request: unknown): number {
  const messages = new Set<ArrayBufferLike>();
  const bytesOf = (value: unknown): number => {
    if (typeof value === "string") return VALUE_BYTES + value.length;
    if (typeof value !== "object" || value === null) return VALUE_BYTES;
    if (!Buffer.isBuffer(value)) return Object.values(value).reduce<number>((sum, field) => sum + bytesOf(field), VALUE_BYTES);
    if (messages.has(value.buffer)) return VALUE_BYTES;
    messages.add(value.buffer);
    return VALUE_BYTES + value.buffer.byteLength;
  };
  return bytesOf(request);
}
