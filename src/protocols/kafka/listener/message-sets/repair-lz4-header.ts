const DESCRIPTOR_AT = 4;
const HAS_CONTENT_SIZE = 0x08;
const [PRIME_1, PRIME_2, PRIME_3, PRIME_4, PRIME_5] = [
  0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1,
] as const;

/**
 * Returns a copy of an LZ4 frame with the correct checksum of its header. With magic 0, most clients repeat a mistake
 * of early Kafka and include the frame's magic number in that checksum (KIP-57). The CRC-32 of the message protects the
 * header anyway.
 */
export function repairLz4Header(frame: Buffer): Buffer {
  const checksumAt = DESCRIPTOR_AT + 2 + ((frame[DESCRIPTOR_AT] ?? 0) & HAS_CONTENT_SIZE ? 8 : 0);
  const repaired = Buffer.from(frame);
  if (checksumAt < frame.length)
    repaired[checksumAt] = (shortXxHash32(frame.subarray(DESCRIPTOR_AT, checksumAt)) >>> 8) & 0xff;
  return repaired;
}

/** XXH32 with the seed 0, for fewer than 16 bytes. */
function shortXxHash32(bytes: Buffer): number {
  let hash = PRIME_5 + bytes.length;
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4)
    hash = Math.imul(rotateLeft(hash + Math.imul(bytes.readInt32LE(at), PRIME_3), 17), PRIME_4);
  for (const byte of bytes.subarray(at)) hash = Math.imul(rotateLeft(hash + Math.imul(byte, PRIME_5), 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return hash ^ (hash >>> 16);
}

const rotateLeft = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits));
