/** Compares the limits of numbers, and of the sizes of strings, arrays and objects. */
import { type Case, certain } from "./json-schema-cases.ts";
import type { SchemaNode } from "./json-schema-parser.ts";

const SIZES: Partial<Record<Case["kind"], string>> = { string: "Length", array: "Items", object: "Properties" };

const limitsOf = (nodes: readonly SchemaNode[], name: string): number[] =>
  nodes.flatMap(({ keywords }) => (keywords[name] as number | undefined) ?? []);

/** Returns the reader's limits that the case does not keep, such as `maxLength 10`. @internal */
export function unmetBounds(given: Case, reader: SchemaNode): string[] {
  const unmet: string[] = [];
  const check = (name: string, isKept: (limit: number) => boolean): void => {
    for (const limit of limitsOf([reader], name)) if (!isKept(limit)) unmet.push(`${name} ${limit}`);
  };
  const size = SIZES[given.kind];
  if (size !== undefined) {
    const { min, max } = sizeRange(given);
    check(`min${size}`, (limit) => min >= limit);
    check(`max${size}`, (limit) => max <= limit);
  } else if (given.kind === "integer" || given.kind === "fraction") {
    for (const [sign, name, exclusiveName] of [
      [1, "minimum", "exclusiveMinimum"],
      [-1, "maximum", "exclusiveMaximum"],
    ] as const) {
      // With the sign, a maximum is the minimum of the negated numbers.
      const lowest = (keyword: string): number =>
        limitsOf(certain(given.nodes), keyword).reduce((a, b) => Math.max(a, sign * b), Number.NEGATIVE_INFINITY);
      const above = lowest(exclusiveName);
      let from = given.only === undefined ? lowest(name) : sign * (given.only.value as number);
      if (given.kind === "integer")
        from = Math.max(Math.ceil(from), Number.isSafeInteger(Math.floor(above)) ? Math.floor(above) + 1 : above);
      check(name, (limit) => Math.max(from, above) >= sign * limit);
      check(exclusiveName, (limit) => from > sign * limit || above >= sign * limit);
    }
  }
  return unmet;
}

/** @internal */
export function sizeRange({ kind, nodes, only }: Case): { readonly min: number; readonly max: number } {
  if (only !== undefined) {
    // JSON Schema counts the code points of a string.
    const size = (typeof only.value === "string" ? [...only.value] : Object.keys(only.value as object)).length;
    return { min: size, max: size };
  }
  const known = certain(nodes);
  return {
    min: limitsOf(known, `min${SIZES[kind]}`).reduce((a, b) => Math.max(a, b), 0),
    max: limitsOf(known, `max${SIZES[kind]}`).reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
  };
}
