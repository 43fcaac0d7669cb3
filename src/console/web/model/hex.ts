const LINE_BYTES = 16;

export function bytesOfHex(hex: string): Uint8Array {
  const bytes = new Uint8Array(Math.floor(hex.length / 2));
  for (let index = 0; index < bytes.length; index++)
    bytes[index] = Number.parseInt(hex.slice(2 * index, 2 * index + 2), 16);
  return bytes;
}

/**
 * Returns lines such as `00000010 7b 22 61 22 3a 31 7d {"a":1}`, for at most `bytesMax` bytes.
 */
export function hexLines(bytes: Uint8Array, bytesMax: number): string[] {
  const lines: string[] = [];
  const end = Math.min(bytes.length, bytesMax);
  for (let start = 0; start < end; start += LINE_BYTES) {
    const line = [...bytes.subarray(start, Math.min(end, start + LINE_BYTES))];
    const digits = line.map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const text = line.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "·")).join("");
    lines.push(`${start.toString(16).padStart(8, "0")}  ${digits.padEnd(3 * LINE_BYTES)} ${text}`);
  }
  return lines;
}

const CHUNK_BYTES = 32_768;

export function base64Of(bytes: Uint8Array): string {
  let text = "";
  for (let start = 0; start < bytes.length; start += CHUNK_BYTES)
    text += String.fromCharCode(...bytes.subarray(start, start + CHUNK_BYTES));
  return btoa(text);
}
