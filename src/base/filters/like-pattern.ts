/** The parts of a pattern of LIKE: a byte, or one of these wildcards. */
export const ANY_TEXT = -1;
export const ANY_CHARACTER = -2;

const isContinuation = (byte: number): boolean => (byte & 0xc0) === 0x80;

/**
 * A pattern of LIKE, as an automaton whose states are bits, like `KeyPattern`. Bit i means that the first i parts, not
 * counting `%`, have matched. `_` takes the first byte of a character in UTF-8, and its state stays during the
 * continuation bytes. A byte of a value takes one step for every 32 states.
 */
export class LikePattern {
  /** The number of 32-bit words in a set of states. */
  readonly words: number;
  readonly #final: number;
  /** For each byte, the states that it can enter. */
  readonly #entered: Int32Array;
  /** The states that stay for any byte, and those that stay for a continuation byte. */
  readonly #loops: Int32Array;
  readonly #continuationLoops: Int32Array;
  readonly #states: Int32Array;

  constructor(parts: readonly number[]) {
    this.#final = parts.filter((part) => part !== ANY_TEXT).length;
    const words = (this.#final >>> 5) + 1;
    this.words = words;
    this.#entered = new Int32Array(256 * words);
    this.#loops = new Int32Array(words);
    this.#continuationLoops = new Int32Array(words);
    this.#states = new Int32Array(words);
    let state = 0;
    const add = (sets: Int32Array, set = 0): void => {
      const word = set * words + (state >>> 5);
      sets[word] = (sets[word] as number) | (1 << state);
    };
    for (const part of parts) {
      if (part !== ANY_TEXT) state += 1;
      if (part === ANY_TEXT) add(this.#loops);
      else if (part !== ANY_CHARACTER) add(this.#entered, part);
      else for (let byte = 0; byte < 256; byte++) if (!isContinuation(byte)) add(this.#entered, byte);
      if (part < 0) add(this.#continuationLoops);
    }
  }

  matches(bytes: Uint8Array, start: number, end: number): boolean {
    const { words } = this;
    const states = this.#states;
    const finalBit = 1 << this.#final;
    const finalLoop = (this.#loops[words - 1] as number) & finalBit;
    for (let word = 0; word < words; word++) states[word] = word === 0 ? 1 : 0;
    for (let at = start; at < end && ((states[words - 1] as number) & finalLoop) === 0; at++) {
      const byte = bytes[at] as number;
      const loops = isContinuation(byte) ? this.#continuationLoops : this.#loops;
      let carry = 0;
      let active = 0;
      for (let word = 0; word < words; word++) {
        const before = states[word] as number;
        const after =
          (((before << 1) | carry) & (this.#entered[byte * words + word] as number)) |
          (before & (loops[word] as number));
        states[word] = after;
        active |= after;
        carry = before >>> 31;
      }
      if (active === 0) return false;
    }
    return ((states[words - 1] as number) & finalBit) !== 0;
  }
}
