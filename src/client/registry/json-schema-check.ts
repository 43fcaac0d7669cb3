/**
 * Proves that every value that fits the writer's JSON Schema also fits the reader's.
 *
 * The proof is sound because the writer's schema is only widened, and the reader's only narrowed. The writer's is split
 * into cases, and its unknown keywords are dropped. Each keyword of the reader's must be proven, or be identical in the
 * writer's. A test compares the verdicts on random schemas with Ajv (`TEST_FUZZ_SEEDS=20` runs more).
 */
import { sizeRange, unmetBounds } from "./json-schema-bounds.ts";
import {
  allowsKind,
  allowsValue,
  Budget,
  type Case,
  casesOf,
  certain,
  excludes,
  isSame,
  type Kind,
  propertyNodes,
  requiredNames,
  TooComplex,
} from "./json-schema-cases.ts";
import { parseJsonSchema, type SchemaNode } from "./json-schema-parser.ts";
import type { Finding, Roles } from "./schema-description.ts";

const KIND_NAMES: Record<Kind, string> = {
  null: "null",
  boolean: "booleans",
  integer: "integers",
  fraction: "fractional numbers",
  string: "strings",
  array: "arrays",
  object: "objects",
};

/**
 * Keywords that are kept only if the writer has the same. Each row has the keyword that makes it apply, the kinds of
 * values that it limits (all if there are none), and the keywords that change its meaning.
 */
const COMPARED: readonly (readonly [keyword: string, kinds: readonly Kind[], context?: readonly string[]])[] = [
  ["not", []],
  ["if", [], ["then", "else", "$draft"]],
  ["format", ["string", "integer", "fraction"]],
  ["multipleOf", ["integer", "fraction"]],
  ["pattern", ["string"]],
  ["contentEncoding", ["string"]],
  ["contentMediaType", ["string"], ["contentEncoding", "contentSchema"]],
  ["uniqueItems", ["array"]],
  ["contains", ["array"], ["minContains", "maxContains", "$draft"]],
  ["propertyNames", ["object"]],
  ["patternProperties", ["object"]],
  ["dependentRequired", ["object"], ["$draft"]],
  ["dependentSchemas", ["object"], ["$draft"]],
  ["dependencies", ["object"], ["$draft"]],
];
const VALUE_LENGTH_MAX = 80;

/** @throws QuireError INVALID_SCHEMA @internal */
export function jsonSchemaFindings(writer: string, reader: string, roles: Roles): Finding[] {
  try {
    return new Proof(roles).fits([parseJsonSchema(writer)], parseJsonSchema(reader), "$");
  } catch (thrown) {
    if (!(thrown instanceof TooComplex)) throw thrown;
    return [
      {
        path: "$",
        reason: "not proven: the schemas have too many combinations of unions, or references that form a cycle",
      },
    ];
  }
}

const propertyPath = (path: string, name: string): string =>
  /^[\w$-]+$/.test(name) ? `${path}.${name}` : `${path}[${JSON.stringify(name)}]`;

class Proof {
  readonly #roles: Roles;
  readonly #budget = new Budget();
  /** The claims that are being proven for enclosing values. */
  readonly #assumed = new Set<string>();

  constructor(roles: Roles) {
    this.#roles = roles;
  }

  /**
   * Proves that a value that fits all `writers` fits `reader`. A claim may assume itself, because it recurs only for a
   * part of the value.
   */
  fits(writers: readonly SchemaNode[], reader: SchemaNode | undefined, path: string): Finding[] {
    if (reader === undefined || writers.some((writer) => isSame(writer, reader, this.#budget))) return [];
    const claim = `${[...new Set(writers.map(({ id }) => id))].sort()} ${reader.id}`;
    if (this.#assumed.has(claim)) return [];
    this.#assumed.add(claim);
    const cases = casesOf(writers, this.#budget);
    const findings = cases.flatMap((given) => this.#covers(given, reader, path));
    this.#assumed.delete(claim);
    if (findings.length === 0) return findings;
    const { writer: writerName, reader: readerName } = this.#roles;
    const doubt = cases.flatMap(({ nodes }) => nodes).find((node) => node.doubt !== undefined)?.doubt;
    if (doubt !== undefined) return [{ path, reason: `not proven: ${writerName} has ${doubt}` }];
    if (reader.keywords.type?.length === 0)
      return [{ path, reason: `${writerName} allows a value here, and ${readerName} does not` }];
    if (writers.length > 0) return findings;
    const remedy = "an object without additionalProperties: false can have any further property";
    return [
      {
        path,
        reason:
          `${writerName} allows any value here, ` +
          `and ${readerName} does not${path.endsWith("]") ? "" : `; ${remedy}`}`,
      },
    ];
  }

  #covers(given: Case, reader: SchemaNode, path: string): Finding[] {
    return this.#budget.nest(() => {
      if (given.nodes.some((node) => isSame(node, reader, this.#budget))) return [];
      const { keywords } = reader;
      const refusal = this.#refusal(given, reader);
      if (refusal !== undefined) return [{ path, reason: refusal }];
      const reasons = [
        ...unmetBounds(given, reader).map(
          (bound) => `${this.#roles.reader} has ${bound}, and ${this.#roles.writer} allows values beyond it`,
        ),
        ...this.#unmatched(given, reader),
      ];
      return [
        ...reasons.map((reason) => ({ path, reason })),
        ...(given.kind === "object" ? this.#object(given, reader, path) : []),
        ...(given.kind === "array" ? this.#array(given, reader, path) : []),
        ...[...(keywords.allOf ?? []), ...(keywords.$ref === undefined ? [] : [keywords.$ref])].flatMap((part) =>
          this.#covers(given, part, path),
        ),
        ...this.#union(given, reader, "anyOf", path),
        ...this.#union(given, reader, "oneOf", path),
      ];
    });
  }

  #refusal(given: Case, reader: SchemaNode): string | undefined {
    const { keywords, doubt } = reader;
    const { kind, only } = given;
    if (doubt !== undefined) return `not proven: ${this.#roles.reader} has ${doubt}`;
    const unevaluated = kind === "object" ? "unevaluatedProperties" : kind === "array" ? "unevaluatedItems" : undefined;
    if (unevaluated !== undefined && unevaluated in keywords)
      return `not proven: ${this.#roles.reader} has ${unevaluated}, and the schemas differ here`;
    if (!allowsKind(reader, kind) || (only !== undefined && !allowsValue(reader, only.value, this.#budget)))
      return this.#notAllowed(given);
    if (only === undefined && ("enum" in keywords || "const" in keywords))
      return (
        `${this.#roles.reader} allows only listed values, ` +
        `and ${this.#roles.writer} allows other ${KIND_NAMES[kind]}`
      );
    return undefined;
  }

  #notAllowed({ kind, only }: Case): string {
    const what = only === undefined ? KIND_NAMES[kind] : JSON.stringify(only.value).slice(0, VALUE_LENGTH_MAX);
    return `${this.#roles.writer} allows ${what}, and ${this.#roles.reader} does not`;
  }

  #unmatched(given: Case, reader: SchemaNode): string[] {
    return COMPARED.filter(
      ([keyword, kinds, context = []]) =>
        (reader.keywords[keyword] ?? false) !== false &&
        (kinds.length === 0 || kinds.includes(given.kind)) &&
        !this.#hasSame(given, reader, [keyword, ...context]),
    ).map(
      ([keyword]) =>
        `not proven: ${this.#roles.reader} has ${keyword}, and ${this.#roles.writer} does not have the same`,
    );
  }

  #hasSame({ nodes }: Case, reader: SchemaNode, names: readonly string[]): boolean {
    return certain(nodes).some(({ keywords }) =>
      names.every((name) => isSame(keywords[name], reader.keywords[name], this.#budget)),
    );
  }

  /** With `patternProperties`, the reader's `additionalProperties` applies to fewer properties than is checked here. */
  #object({ nodes }: Case, { keywords }: SchemaNode, path: string): Finding[] {
    const { required = [], properties, additionalProperties } = keywords;
    const present = new Set(requiredNames(nodes));
    const names = new Set([
      ...(properties?.keys() ?? []),
      ...certain(nodes).flatMap((node) => [...(node.keywords.properties?.keys() ?? [])]),
    ]);
    this.#budget.spend(names.size + present.size);
    const reason = `${this.#roles.reader} requires this property, and ${this.#roles.writer} does not`;
    return [
      ...required.filter((name) => !present.has(name)).map((name) => ({ path: propertyPath(path, name), reason })),
      ...[...names].flatMap((name) =>
        this.fits(propertyNodes(nodes, name), properties?.get(name) ?? additionalProperties, propertyPath(path, name)),
      ),
      ...this.fits(propertyNodes(nodes), additionalProperties, `${path}.*`),
    ];
  }

  #array(given: Case, reader: SchemaNode, path: string): Finding[] {
    const writers = certain(given.nodes);
    const itemAt = ({ keywords }: SchemaNode, index: number): SchemaNode | undefined =>
      keywords.prefixItems?.[index] ?? keywords.items;
    const listed = [...writers, reader].reduce(
      (most, { keywords }) => Math.max(most, keywords.prefixItems?.length ?? 0),
      0,
    );
    this.#budget.spend(listed);
    // The position after the listed ones stands for all later positions.
    return Array.from({ length: Math.min(listed + 1, sizeRange(given).max) }, (_, index) =>
      this.fits(
        writers.flatMap((writer) => itemAt(writer, index) ?? []),
        itemAt(reader, index),
        `${path}[${index === listed ? "*" : index}]`,
      ),
    ).flat();
  }

  #union(given: Case, reader: SchemaNode, keyword: "anyOf" | "oneOf", path: string): Finding[] {
    const branches = reader.keywords[keyword];
    if (branches === undefined || this.#hasSame(given, reader, [keyword])) return [];
    const [first, ...others] = branches.filter((branch) => !excludes(branch, given, this.#budget));
    if (first === undefined) {
      const reason =
        `${this.#roles.writer} allows ${KIND_NAMES[given.kind]} that ` +
        `fit no branch of ${keyword} in ${this.#roles.reader}`;
      return [{ path, reason: given.only === undefined ? reason : this.#notAllowed(given) }];
    }
    if (keyword === "oneOf" && others.length > 0)
      return [
        {
          path,
          reason:
            `not proven: a value may fit several branches of oneOf in ${this.#roles.reader}; ` +
            "give each branch a required constant, or use anyOf",
        },
      ];
    const findings = this.#covers(given, first, path);
    return findings.length > 0 && others.some((branch) => this.#covers(given, branch, path).length === 0)
      ? []
      : findings;
  }
}
