/** A Unicode encoding that can be detected from the bytes of a text. */
export type Unicode = "utf-8" | "utf-16le" | "utf-16be" | "utf-32le" | "utf-32be";

/** The byte-order marks. Longer marks come first, because the mark of UTF-32LE begins with the mark of UTF-16LE. */
const MARKS: readonly (readonly [encoding: Unicode, mark: Buffer])[] = [
  ["utf-32le", Buffer.from([0xff, 0xfe, 0, 0])],
  ["utf-32be", Buffer.from([0, 0, 0xfe, 0xff])],
  ["utf-8", Buffer.from([0xef, 0xbb, 0xbf])],
  ["utf-16le", Buffer.from([0xff, 0xfe])],
  ["utf-16be", Buffer.from([0xfe, 0xff])],
];
const SAMPLE_BYTES_MAX = 64 * 1024;

/** Returns the encoding that a byte-order mark at the start of the text declares. Undefined if there is no mark. */
export const markedUnicode = (start: Buffer): Unicode | undefined =>
  MARKS.find(([, mark]) => start.subarray(0, mark.length).equals(mark))?.[0];

/**
 * Returns the probable encoding of text without a byte-order mark: UTF-8 or UTF-16. In UTF-16, each ASCII character has
 * a zero byte: the second byte in UTF-16LE, the first in UTF-16BE. Text counts as UTF-16 if at least a quarter of its
 * characters have such a zero byte, because text in any script has line ends, digits and punctuation. Characters such
 * as U+3000 have their zero byte in the other position, so a few of these are allowed.
 */
export function unmarkedUnicode(start: Buffer): Unicode {
  const bytes = start.subarray(0, SAMPLE_BYTES_MAX);
  if (bytes.length % 2 !== 0 || !bytes.includes(0)) return "utf-8";
  let even = 0;
  let odd = 0;
  for (const [at, byte] of bytes.entries()) {
    if (byte !== 0) continue;
    if (at % 2 === 0) even += 1;
    else odd += 1;
  }
  const enough = bytes.length / 8;
  if (odd >= enough && even <= odd / 4) return "utf-16le";
  return even >= enough && odd <= even / 4 ? "utf-16be" : "utf-8";
}
