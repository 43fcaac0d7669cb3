const LINE_BYTES = 16;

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
