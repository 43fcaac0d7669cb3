/**
 * Divides the values that JSON Schemas allow into cases of one kind each. The cases may include more values than the
 * schemas allow, and never fewer. A claim about all cases therefore holds for all valid values.
 */
import { SchemaNode } from "./json-schema-parser.ts";

/** @internal */
export type Kind = "null" | "boolean" | "integer" | "fraction" | "string" | "array" | "object";

/** The values of one kind that fit all `nodes`. @internal */
export interface Case {
  readonly kind: Kind;
  readonly nodes: readonly SchemaNode[];
  /** Set if the case has only one value. */
  readonly only?: { readonly value: unknown };
}

/** Unions multiply, and references can form cycles. The check gives up instead of running for long. @internal */
export class TooComplex extends Error {}

const STEPS_MAX = 2_000_000;
const DEPTH_MAX = 300;
const KINDS: readonly Kind[] = ["null", "boolean", "integer", "fraction", "string", "array", "object"];

/** Limits the work and the stack of one check. @internal */
export class Budget {
  #steps = 0;
  #depth = 0;

  /** @throws TooComplex */
  spend(steps: number): void {
    this.#steps += steps;
    if (this.#steps > STEPS_MAX) throw new TooComplex();
  }

  /** @throws TooComplex */
  nest<Result>(run: () => Result): Result {
    this.spend(1);
    if (++this.#depth > DEPTH_MAX) throw new TooComplex();
    const result = run();
    this.#depth -= 1;
    return result;
  }
}

function kindOf(value: unknown): Kind {
  if (value === null) return "null";
  if (typeof value === "number") return Number.isInteger(value) ? "integer" : "fraction";
  return Array.isArray(value) ? "array" : (typeof value as Kind);
}

/** @internal */
export const allowsKind = ({ keywords: { type } }: SchemaNode, kind: Kind): boolean =>
  type === undefined || type.includes(kind) || (type.includes("number") && (kind === "integer" || kind === "fraction"));

/** Whether `enum` and `const` allow the value. @internal */
export function allowsValue({ keywords }: SchemaNode, value: unknown, budget: Budget): boolean {
  if ("const" in keywords && !isSame(keywords.const, value, budget)) return false;
  if (keywords.enum === undefined) return true;
  if (typeof value === "object" && value !== null) return keywords.enum.some((each) => isSame(each, value, budget));
  budget.spend(keywords.enum.length / 100);
  return keywords.enum.includes(value);
}

/** Returns the nodes whose keywords certainly apply. @internal */
export const certain = (nodes: readonly SchemaNode[]): SchemaNode[] => nodes.filter(({ doubt }) => doubt === undefined);

/**
 * Returns the cases of the values that fit all `given` nodes. `oneOf` counts as `anyOf`, which allows more.
 *
 * @internal
 */
export function casesOf(given: readonly SchemaNode[], budget: Budget, divided: readonly unknown[] = []): Case[] {
  const all = new Set(given);
  // Iterating a set includes the elements that are added meanwhile.
  for (const { keywords, doubt } of all) {
    if (doubt === undefined)
      for (const inner of [...(keywords.allOf ?? []), ...(keywords.$ref === undefined ? [] : [keywords.$ref])])
        all.add(inner);
  }
  budget.spend(all.size * (1 + divided.length));
  const nodes = [...all];
  const known = certain(nodes);
  const union = known
    .flatMap(({ keywords }) => [keywords.anyOf, keywords.oneOf])
    .find((each) => each !== undefined && !divided.includes(each));
  if (union !== undefined)
    return budget.nest(() => union.flatMap((branch) => casesOf([...nodes, branch], budget, [...divided, union])));
  const listed = known
    .map(({ keywords }) => ("const" in keywords ? [keywords.const] : keywords.enum))
    .find((values) => values !== undefined);
  const single = (value: unknown): Case => ({ kind: kindOf(value), nodes, only: { value } });
  const candidates = listed?.map(single) ?? [
    ...[null, false, true].map(single),
    ...KINDS.slice(2).map((kind): Case => ({ kind, nodes })),
  ];
  budget.spend(candidates.length);
  return candidates.filter(({ kind, only }) =>
    known.every((node) => allowsKind(node, kind) && (only === undefined || allowsValue(node, only.value, budget))),
  );
}

/** Returns the schemas that a property must fit. Without a name, it is a property that no node lists. @internal */
export const propertyNodes = (nodes: readonly SchemaNode[], name?: string): SchemaNode[] =>
  certain(nodes).flatMap(
    ({ keywords: { properties, patternProperties, additionalProperties } }) =>
      (name === undefined ? undefined : properties?.get(name)) ??
      (patternProperties === undefined ? additionalProperties : undefined) ??
      [],
  );

/** @internal */
export const requiredNames = (nodes: readonly SchemaNode[]): string[] =>
  certain(nodes).flatMap(({ keywords }) => keywords.required ?? []);

/**
 * Whether no value of the case fits `node`. Objects are told apart by a required property, as in a discriminated union.
 *
 * @internal
 */
export function excludes(node: SchemaNode, given: Case, budget: Budget): boolean {
  const differ = (one: Case, other: Case): boolean => {
    budget.spend(1);
    return (
      one.kind !== other.kind ||
      (one.only !== undefined && other.only !== undefined && !isSame(one.only.value, other.only.value, budget))
    );
  };
  const differIn = (name: string, other: Case): boolean => {
    const theirs = casesOf(propertyNodes(other.nodes, name), budget);
    return casesOf(propertyNodes(given.nodes, name), budget).every((one) =>
      theirs.every((their) => differ(one, their)),
    );
  };
  return casesOf([node], budget).every(
    (other) =>
      differ(given, other) ||
      (given.kind === "object" &&
        requiredNames([...given.nodes, ...other.nodes]).some((name) => differIn(name, other))),
  );
}

/**
 * Whether two nodes, keywords or JSON values are equal. A pair of nodes that is met again counts as equal, because any
 * difference shows at the first time.
 *
 * @internal
 */
export function isSame(first: unknown, second: unknown, budget: Budget): boolean {
  if (typeof first !== "object" || typeof second !== "object") return first === second;
  const met = new Set<string>();
  const pairs: [unknown, unknown][] = [[first, second]];
  for (const [one, other] of pairs) {
    budget.spend(1);
    if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) {
      if (one !== other) return false;
    } else if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
    else if (one instanceof SchemaNode && other instanceof SchemaNode) {
      const pair = `${one.id} ${other.id}`;
      if (!met.has(pair)) pairs.push([one.doubt, other.doubt], [one.keywords, other.keywords]);
      met.add(pair);
    } else {
      const ones = entriesOf(one);
      const others = entriesOf(other);
      if (ones.size !== others.size) return false;
      for (const [key, value] of ones) pairs.push([value, others.get(key)]);
    }
  }
  return true;
}

const entriesOf = (value: object): ReadonlyMap<unknown, unknown> =>
  value instanceof Map ? value : new Map(Object.entries(value));
