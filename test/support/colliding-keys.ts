const MULTIPLIER = 0x5bd1e995;
/** The inverse of `MULTIPLIER` modulo 2^32. */
const INVERSE = 0xe59b19bd;
const START = 0x9747b28c ^ 8;

/** The mix of a word in murmur2. With `INVERSE`, it undoes itself. */
function mixed(word: number, factor: number): number {
  const product = Math.imul(word, factor);
  return Math.imul(product ^ (product >>> 24), factor);
}

/** Returns different keys of eight characters that have one murmur2. Each `family` has another hash. */
export function collidingKeys(count: number, family = 0): string[] {
  const keys: string[] = [];
  const key = Buffer.alloc(8);
  for (let number = 0; keys.length < count; number++) {
    key.write(number.toString(36).padStart(4, "0"));
    const afterFirstWord = Math.imul(START, MULTIPLIER) ^ mixed(key.readInt32LE(0), MULTIPLIER);
    key.writeInt32LE(mixed(Math.imul(afterFirstWord, MULTIPLIER) ^ (family + 1), INVERSE), 4);
    if (key.every((byte) => byte > 32 && byte < 127)) keys.push(key.toString());
  }
  return keys;
}
