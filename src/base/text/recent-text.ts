/**
 * Reads names that recur in most messages, such as header keys and routing keys. A name that was read recently costs no
 * call into Node and no new string, and a map need not hash it again.
 */

const LENGTH_MAX = 64;
const SLOTS = 1_024;

/** Only ASCII, so a text equals its bytes if its code units do. A name replaces the former one in its slot. */
const recent: string[] = new Array<string>(SLOTS).fill("");

/** Returns undefined unless the bytes are a short ASCII text. Do not pass secrets, because the text stays in memory. */
export function recentText(bytes: Buffer, start: number, end: number): string | undefined {
  const length = end - start;
  if (length > LENGTH_MAX) return undefined;
  let hash = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    if (byte > 0x7f) return undefined;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  const slot = hash & (SLOTS - 1);
  const known = recent[slot] as string;
  let same = 0;
  if (known.length === length) while (same < length && known.charCodeAt(same) === bytes[start + same]) same++;
  if (same === length && known.length === length) return known;
  const text = bytes.toString("latin1", start, end);
  recent[slot] = text;
  return text;
}
