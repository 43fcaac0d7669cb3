import { filterLimits } from "../limits.ts";
import { equalsAt } from "./bytes.ts";
import { checkText, type FilterText, refuseText } from "./filter.ts";

type Level = "one" | "many" | Uint8Array;

/**
 * A pattern of keys, as an automaton whose states are the bits of one integer (Baeza-Yates and Gonnet, "A new approach
 * to text searching", 1992). Bit i means that the first i levels of the pattern, not counting `#`, have matched. A `#`
 * lets its state stay. Each level of a key is compared at most once with each level of the pattern, so nothing
 * backtracks.
 */
export class KeyPattern {
  readonly #separator: number;
  /** The level that leads from each state to the next. Undefined for a wildcard. */
  readonly #literals: (Uint8Array | undefined)[] = [];
  readonly #loops: number = 0;

  /** @throws QuireError INVALID_FIELD */
  constructor(pattern: FilterText, separator: FilterText) {
    if (!/^[ -~]$/.test(separator.text) || "*+#\\".includes(separator.text))
      refuseText(
        separator,
        undefined,
        "cannot separate levels",
        "use one printable ASCII character other than *, +, # and \\",
      );
    this.#separator = separator.text.charCodeAt(0);
    for (const level of parseLevels(pattern, separator.text)) {
      if (level === "many") this.#loops |= 1 << this.#literals.length;
      else this.#literals.push(level === "one" ? undefined : level);
    }
  }

  /** The maximum number of steps for each byte of a key. Without `#`, only one state is active at a time. */
  get stepsPerByte(): number {
    return this.#loops === 0 ? 1 : this.#literals.length + 1;
  }

  matches(bytes: Uint8Array, start: number, end: number): boolean {
    const literals = this.#literals;
    const final = 1 << literals.length;
    let states = 1;
    // An empty key has no levels, as in AMQP.
    for (let at = start === end ? end + 1 : start; at <= end;) {
      if (states === 0) return false;
      if ((states & final & this.#loops) !== 0) return true;
      let levelEnd = at;
      while (levelEnd < end && bytes[levelEnd] !== this.#separator) levelEnd += 1;
      let next = states & this.#loops;
      for (let rest = states & ~final; rest !== 0; rest &= rest - 1) {
        const state = rest & -rest;
        const literal = literals[31 - Math.clz32(state)];
        if (literal === undefined || equalsAt(bytes, at, levelEnd, literal)) next |= state << 1;
      }
      states = next;
      at = levelEnd + 1;
    }
    return (states & final) !== 0;
  }
}

function parseLevels(source: FilterText, separator: string): Level[] {
  checkText(source, filterLimits.keyBytes);
  const texts = source.text.split(separator);
  if (texts.length > filterLimits.keyLevels)
    refuseText(
      source,
      undefined,
      `has ${texts.length} levels, and the limit is ${filterLimits.keyLevels}`,
      "replace some levels with #",
    );
  // It is the wildcard of NATS. As a character, it would silently match nothing.
  if (texts.at(-1) === ">")
    refuseText(
      source,
      source.text.length - 1,
      "has > as its last level",
      `write *${separator}# for one or more levels, or \\> for the character`,
    );
  let at = 0;
  return texts.map((text) => {
    const level = parseLevel(source, at, text, separator);
    at += text.length + 1;
    return level;
  });
}

function parseLevel(source: FilterText, at: number, text: string, separator: string): Level {
  if (text === "*" || text === "+") return "one";
  if (text === "#") return "many";
  const literal = text.replace(/\\[*+#>\\]?|[*#]/g, (found, index: number) => {
    if (found.length === 2) return found.slice(1);
    if (found === "\\")
      return refuseText(
        source,
        at + index,
        "has a backslash that escapes nothing",
        "put it before *, +, #, > or another backslash",
      );
    const remedy =
      `a wildcard is a whole level between the separators "${separator}", so choose the separator of your keys, ` +
      `or write \\${found} for the character`;
    return refuseText(source, at + index, `has ${found} within a level`, remedy);
  });
  return Buffer.from(literal);
}
