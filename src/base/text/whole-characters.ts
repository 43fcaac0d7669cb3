import { isUtf8 } from "node:buffer";

const CHARACTER_BYTES_MAX = 4;

/** Removes the incomplete last character from the beginning of a longer UTF-8 text. Returns other bytes unchanged. */
export function wholeCharacters(beginning: Uint8Array): Buffer {
  const bytes = Buffer.from(beginning.buffer, beginning.byteOffset, beginning.length);
  if (isUtf8(bytes)) return bytes;
  for (let at = bytes.length - 1; at > 0 && bytes.length - at < CHARACTER_BYTES_MAX; at--) {
    const beginsCharacter = (bytes[at] ?? 0) >= 0xc2;
    if (beginsCharacter) return isUtf8(bytes.subarray(0, at)) ? bytes.subarray(0, at) : bytes;
  }
  return bytes;
}
