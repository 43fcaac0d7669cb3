import { shown } from "../shown.ts";
import { type FilterText, refuseText } from "./filter.ts";

export interface Token {
  /** A `sign` is an operator, a parenthesis, a comma, or a keyword in capitals. */
  readonly kind: "name" | "sign" | "text" | "hex" | "number" | "end";
  /** Without quotes. */
  readonly value: string;
  readonly start: number;
  readonly end: number;
}

/** A decimal number, in a condition and in a header. */
export const NUMBER = /[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?/y;
const WORD = /[\p{L}_$][\p{L}\p{N}_$.]*/uy;
const SIGN = /<>|!=|<=|>=|[=<>(),]/y;
const SPACE = /\s*/y;
const KEYWORD = /^(?:AND|OR|NOT|BETWEEN|IN|LIKE|ESCAPE|IS|NULL|TRUE|FALSE)$/i;

/**
 * Returns the tokens of a condition. The last one has the kind `end`. The sticky pattern `space` matches what lies
 * between them.
 *
 * @throws QuireError INVALID_FIELD
 */
export function conditionTokens(source: FilterText, space = SPACE): Token[] {
  const tokens: Token[] = [];
  for (let at = 0; tokens.at(-1)?.kind !== "end";) {
    const token = tokenAt(source, at + (matchAt(space, source.text, at) ?? "").length);
    tokens.push(token);
    at = token.end;
  }
  return tokens;
}

export function matchAt(pattern: RegExp, text: string, at: number): string | undefined {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0];
}

function tokenAt(source: FilterText, start: number): Token {
  const { text } = source;
  const token = (kind: Token["kind"], value: string): Token => ({ kind, value, start, end: start + value.length });
  if (start === text.length) return token("end", "");
  if (text[start] === "'") return { kind: "text", start, ...quoted(source, start) };
  if (text[start] === '"') return { kind: "name", start, ...quoted(source, start) };
  if (/^[xX]'/.test(text.slice(start, start + 2))) return { kind: "hex", start, ...quoted(source, start + 1) };
  const sign = matchAt(SIGN, text, start);
  if (sign !== undefined) return token("sign", sign === "!=" ? "<>" : sign);
  const number = matchAt(NUMBER, text, start);
  if (number !== undefined) return token("number", number);
  const word = matchAt(WORD, text, start);
  if (word === undefined) {
    const character = String.fromCodePoint(text.codePointAt(start) ?? 0);
    const remedy = "&|!".includes(character)
      ? "write AND, OR and NOT"
      : `put text in 'single quotes', and such a name of a header in "double quotes"`;
    return refuseText(source, start, `has an unexpected ${shown(character)}`, remedy);
  }
  return KEYWORD.test(word) ? token("sign", word.toUpperCase()) : token("name", word);
}

/** Within quotes, two quotes stand for one. */
function quoted(source: FilterText, start: number): { value: string; end: number } {
  const { text } = source;
  const quote = text.charAt(start);
  let close = text.indexOf(quote, start + 1);
  while (close >= 0 && text[close + 1] === quote) close = text.indexOf(quote, close + 2);
  if (close < 0)
    refuseText(
      source,
      start,
      "has a quote that is never closed",
      `close it with ${quote}, and write ${quote}${quote} for a quote within`,
    );
  return { value: text.slice(start + 1, close).replaceAll(quote + quote, quote), end: close + 1 };
}
