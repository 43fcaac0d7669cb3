/** A gRPC message begins with a flag, and its length in four bytes. */
const PREFIX_BYTES = 5;

/**
 * Returns a function that counts the gRPC messages in the next chunk of a stream. A write may hold a part of a message,
 * or several messages.
 */
export function messageCounter(): (chunk: Uint8Array) => number {
  let [prefixAt, length, at] = [0, 0, 0];
  return (chunk) => {
    let messages = 0;
    while (at < chunk.length) {
      length = prefixAt === 0 ? 0 : 256 * length + (chunk[at] ?? 0);
      at += 1;
      prefixAt = (prefixAt + 1) % PREFIX_BYTES;
      if (prefixAt > 0) continue;
      messages += 1;
      at += length;
    }
    at -= chunk.length;
    return messages;
  };
}
