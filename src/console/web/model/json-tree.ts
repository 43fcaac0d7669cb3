/**
 * Parses JSON text to a tree that keeps what `JSON.parse` loses: the digits of large numbers, the order of keys such as
 * "2" and "1", and repeated keys.
 */
export type JsonNode =
  | { readonly kind: "object"; readonly entries: readonly (readonly [key: string, value: JsonNode])[] }
  | { readonly kind: "array"; readonly items: readonly JsonNode[] }
  /** `text` is as written for numbers, booleans and null, and the decoded string otherwise. */
  | { readonly kind: "string" | "number" | "word"; readonly text: string };

/** Deeper values are shown as text, because the parser calls itself for each level. */
const DEPTH_MAX = 200;
const TOKEN = /[\s]*(?:([{}[\],:])|("(?:[^"\\]|\\.)*")|(-?\d[\d.eE+-]*)|(true|false|null))/y;

/** Returns undefined if `text` is not valid JSON, or has more than 200 levels. */
export function parseJsonTree(text: string): JsonNode | undefined {
  try {
    // Checks the syntax, so that the tokens below can only come in a valid order.
    JSON.parse(text);
    return new Parser(text).value(0);
  } catch {
    return undefined;
  }
}

class Parser {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  value(depth: number): JsonNode {
    if (depth > DEPTH_MAX) throw new RangeError("too deep");
    const token = this.#next();
    if (token === "{") return { kind: "object", entries: this.#entries(depth) };
    if (token === "[") return { kind: "array", items: this.#items(depth) };
    if (token.startsWith('"')) return { kind: "string", text: String(JSON.parse(token)) };
    return { kind: /^[tfn]/.test(token) ? "word" : "number", text: token };
  }

  #entries(depth: number): [string, JsonNode][] {
    const entries: [string, JsonNode][] = [];
    if (this.#skip("}")) return entries;
    do {
      const key = String(JSON.parse(this.#next()));
      this.#next();
      entries.push([key, this.value(depth + 1)]);
    } while (this.#next() === ",");
    return entries;
  }

  #items(depth: number): JsonNode[] {
    const items: JsonNode[] = [];
    if (this.#skip("]")) return items;
    do items.push(this.value(depth + 1));
    while (this.#next() === ",");
    return items;
  }

  #next(): string {
    TOKEN.lastIndex = this.#at;
    const found = TOKEN.exec(this.#text);
    if (found === null) throw new SyntaxError("unexpected end");
    this.#at = TOKEN.lastIndex;
    return found[0].trimStart();
  }

  #skip(token: string): boolean {
    const before = this.#at;
    if (this.#next() === token) return true;
    this.#at = before;
    return false;
  }
}
