import { crc32 } from "../../base/algorithms/crc32.ts";

/**
 * Encodes a value as the contents of a small file that people can read and the broker can check. The contents are eight
 * hex digits, a space, JSON and a line feed. The digits are the CRC-32 of the JSON and the line feed.
 */
export function encodeCheckedJson(value: unknown): Buffer {
  const text = `${JSON.stringify(value)}\n`;
  return Buffer.from(`${crc32(text).toString(16).padStart(8, "0")} ${text}`);
}

/** Returns the value that `bytes` encodes, or undefined if the checksum or the format is wrong. */
export function decodeCheckedJson(bytes: Buffer): unknown {
  const text = bytes.subarray(9);
  if (bytes.length < 10 || bytes.toString("latin1", 0, 9) !== `${crc32(text).toString(16).padStart(8, "0")} `)
    return undefined;
  try {
    return JSON.parse(text.toString());
  } catch {
    return undefined;
  }
}
