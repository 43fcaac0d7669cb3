/** Arguments, headers, properties and policy definitions while they are edited. */
import { hasInexactNumber } from "../../../base/has-inexact-number.ts";

export type PairType = "text" | "number" | "boolean" | "json";

export interface Pair {
  readonly name: string;
  readonly type: PairType;
  readonly text: string;
}

export const pairsOfObject = (object: Readonly<Record<string, unknown>>): Pair[] =>
  Object.entries(object).map(([name, value]): Pair => {
    if (typeof value === "string") return { name, type: "text", text: value };
    const type = typeof value === "number" ? "number" : typeof value === "boolean" ? "boolean" : "json";
    return { name, type, text: JSON.stringify(value) };
  });

/** Undefined if the text is no value of its type. */
function valueOfPair({ type, text }: Pair): unknown {
  if (type === "text") return text;
  try {
    const value: unknown = JSON.parse(text);
    return type === "json" || typeof value === type ? value : undefined;
  } catch {
    return undefined;
  }
}

const isBlank = ({ name, text }: Pair): boolean => name === "" && text === "";

export function pairProblem(pair: Pair, all: readonly Pair[]): string | undefined {
  if (isBlank(pair)) return undefined;
  if (pair.name === "") return "Enter a name.";
  if (all.find(({ name }) => name === pair.name) !== pair) return "An earlier row has this name.";
  const value = valueOfPair(pair);
  if (hasInexactNumber(value)) return `A number beyond ${Number.MAX_SAFE_INTEGER} would be rounded. Enter it as text.`;
  if (value !== undefined) return undefined;
  return pair.type === "number" ? "Enter a number, such as 1000." : 'Enter valid JSON, such as ["a", "b"].';
}

export const arePairsValid = (pairs: readonly Pair[]): boolean =>
  pairs.every((pair) => pairProblem(pair, pairs) === undefined);

/** The pairs must be valid. */
export const objectOfPairs = (pairs: readonly Pair[]): Record<string, unknown> =>
  Object.fromEntries(pairs.filter((pair) => !isBlank(pair)).map((pair) => [pair.name, valueOfPair(pair)]));
