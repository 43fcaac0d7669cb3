/** Reads a JSON Schema into a graph of constraints, without annotations and without the differences between drafts. */

import { QuireError } from "../../base/errors.ts";
import { isJsonObject } from "../../base/is-json-object.ts";

/** @internal */
export class SchemaNode {
  readonly id: number;
  readonly keywords: Keywords = Object.create(null);
  /**
   * Set if validators disagree about the node: it has an unknown keyword, which may also widen it (`nullable`), or
   * keywords beside `$ref` that its draft ignores. The text describes the cause.
   */
  doubt: string | undefined;

  constructor(id: number) {
    this.id = id;
  }
}

/** The keywords that the check reasons about. The others are only compared. @internal */
export interface Keywords {
  type?: readonly string[];
  enum?: readonly unknown[];
  const?: unknown;
  required?: readonly string[];
  properties?: ReadonlyMap<string, SchemaNode>;
  patternProperties?: ReadonlyMap<string, SchemaNode>;
  additionalProperties?: SchemaNode;
  prefixItems?: readonly SchemaNode[];
  items?: SchemaNode;
  allOf?: readonly SchemaNode[];
  anyOf?: readonly SchemaNode[];
  oneOf?: readonly SchemaNode[];
  $ref?: SchemaNode;
  [other: string]: unknown;
}

type Draft = "6" | "7" | "2019-09" | "2020-12";
type JsonObject = Readonly<Record<string, unknown>>;

const words = (text: string): ReadonlySet<string> => new Set(text.split(" "));
const ANNOTATIONS = words(
  "$schema $id $anchor $comment $defs definitions title description " +
    "default examples example deprecated readOnly writeOnly",
);
const ONE_SCHEMA = words(
  "additionalProperties items additionalItems not if then else contains " +
    "propertyNames unevaluatedProperties unevaluatedItems contentSchema",
);
const SCHEMA_LISTS = words("allOf anyOf oneOf prefixItems");
const SCHEMA_MAPS = words("properties patternProperties dependentSchemas dependencies");
const NUMBERS = words("minimum maximum exclusiveMinimum exclusiveMaximum multipleOf");
const COUNTS = words("minLength maxLength minItems maxItems minProperties maxProperties minContains maxContains");
const TEXTS = words("pattern format contentEncoding contentMediaType");
const TYPES = words("null boolean integer number string array object");
const DEPTH_MAX = 200;

const isTextList = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((each) => typeof each === "string");

function invalid(problem: string): never {
  throw new QuireError("INVALID_SCHEMA", `the JSON Schema ${problem}`);
}

/** @throws QuireError INVALID_SCHEMA @internal */
export function parseJsonSchema(text: string): SchemaNode {
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (thrown) {
    invalid(`is not JSON: ${(thrown as Error).message}`);
  }
  checkDepth(document, 0);
  return new Parser(document).parse();
}

function checkDepth(value: unknown, depth: number): void {
  if (depth > DEPTH_MAX) invalid(`is nested more than ${DEPTH_MAX} levels deep; move parts to $defs`);
  if (typeof value === "object" && value !== null)
    for (const inner of Object.values(value)) checkDepth(inner, depth + 1);
}

function draftOf(document: unknown): Draft {
  const uri = isJsonObject(document) ? document["$schema"] : undefined;
  if (uri === undefined) return "2020-12";
  const found =
    typeof uri === "string"
      ? /^https?:\/\/json-schema\.org\/draft(?:-0([67])|\/(2019-09|2020-12))\/schema#?$/.exec(uri)
      : null;
  return found === null
    ? invalid(`has $schema ${JSON.stringify(uri)}; use draft 6, 7, 2019-09 or 2020-12`)
    : ((found[1] ?? found[2]) as Draft);
}

class Parser {
  readonly #document: unknown;
  readonly #draft: Draft;
  readonly #nodes = new Map<unknown, SchemaNode>();
  /** Nodes are filled in a loop, because a chain of references can be longer than the stack allows. */
  readonly #unfilled: { readonly node: SchemaNode; readonly source: JsonObject; readonly at: string }[] = [];
  #hasReference = false;
  #hasInnerId = false;

  constructor(document: unknown) {
    this.#document = document;
    this.#draft = draftOf(document);
  }

  parse(): SchemaNode {
    const root = this.#node(this.#document, "#");
    for (let next = this.#unfilled.pop(); next !== undefined; next = this.#unfilled.pop())
      this.#fill(next.node, next.source, next.at);
    if (this.#hasReference && this.#hasInnerId)
      invalid("has $id below its root, which changes the meaning of $ref; remove the inner $id");
    return root;
  }

  #node(source: unknown, at: string): SchemaNode {
    const known = this.#nodes.get(source);
    if (known !== undefined) return known;
    const node = new SchemaNode(this.#nodes.size);
    if (source === false) node.keywords.type = [];
    if (isJsonObject(source)) this.#unfilled.push({ node, source, at });
    else if (typeof source !== "boolean") invalid(`has no schema at ${at}; use an object, true or false`);
    this.#nodes.set(source, node);
    return node;
  }

  #fill(node: SchemaNode, source: JsonObject, at: string): void {
    const { keywords } = node;
    this.#noteId(source);
    if (source !== this.#document && "$schema" in source && draftOf(source) !== this.#draft)
      invalid(`changes its draft at ${at}; use one draft`);
    const isTuple = Array.isArray(source["items"]);
    if (isTuple && (this.#draft === "2020-12" || "prefixItems" in source))
      invalid(`has a list at ${at}/items; use only prefixItems, or name an earlier draft in $schema`);
    for (const [name, value] of Object.entries(source)) {
      if (ANNOTATIONS.has(name) || name.startsWith("x-") || (name === "additionalItems" && !isTuple)) continue;
      if (name === "prefixItems" && this.#draft !== "2020-12")
        invalid(`has prefixItems at ${at}, which draft ${this.#draft} lacks; use a list in items`);
      const modern = isTuple && name === "items" ? "prefixItems" : name === "additionalItems" ? "items" : name;
      keywords[modern] = this.#keyword(node, modern, value, `${at}/${name}`);
    }
    const names = Object.keys(keywords);
    if (this.#draft === "6" || this.#draft === "7") {
      if (keywords.$ref !== undefined && names.length > 1)
        node.doubt = `keywords beside $ref, which draft ${this.#draft} ignores`;
    }
    // The same keyword has no effect, or another one, in other drafts.
    if (names.some((name) => /^(unevaluated|dependen|m..Contains$|if$)/.test(name))) keywords["$draft"] = this.#draft;
  }

  #keyword(node: SchemaNode, name: string, value: unknown, at: string): unknown {
    const expect = (isRight: boolean, what: string): unknown =>
      isRight ? value : invalid(`has a wrong value at ${at}; use ${what}`);
    if (ONE_SCHEMA.has(name)) return this.#node(value, at);
    if (SCHEMA_LISTS.has(name))
      return (expect(Array.isArray(value), "a list of schemas") as unknown[]).map((each, index) =>
        this.#node(each, `${at}/${index}`),
      );
    if (SCHEMA_MAPS.has(name)) {
      const entries = Object.entries(expect(isJsonObject(value), "an object of schemas") as JsonObject);
      return new Map(
        entries.map(([key, each]) => [
          key,
          name === "dependencies" && isTextList(each) ? each : this.#node(each, `${at}/${key}`),
        ]),
      );
    }
    if (NUMBERS.has(name)) return expect(Number.isFinite(value), "a number");
    if (COUNTS.has(name)) return expect(Number.isInteger(value) && (value as number) >= 0, "a whole number, 0 or more");
    if (TEXTS.has(name)) return expect(typeof value === "string", "a string");
    switch (name) {
      case "type": {
        const types = [value].flat();
        expect(isTextList(types) && types.every((type) => TYPES.has(type)), `one or more of ${[...TYPES].join(", ")}`);
        return types.sort();
      }
      case "required":
        return [...(expect(isTextList(value), "a list of names") as string[])].sort();
      case "enum":
        return expect(Array.isArray(value), "a list");
      case "uniqueItems":
        return expect(typeof value === "boolean", "true or false");
      case "const":
      case "dependentRequired":
        return value;
      case "$ref":
        return this.#resolve(expect(typeof value === "string", "a string") as string);
      case "$dynamicRef":
      case "$recursiveRef":
        return invalid(`has ${name} at ${at}, which cannot be checked; use $ref`);
      default:
        node.doubt = `the unknown keyword ${name} (annotations must begin with x-)`;
        return value;
    }
  }

  /** Another file could change without a check, so references must stay in this one. */
  #resolve(reference: string): SchemaNode {
    this.#hasReference = true;
    if (reference !== "#" && !reference.startsWith("#/"))
      invalid(`refers to ${reference}; copy that schema to $defs, and refer to #/$defs/NAME`);
    let target = this.#document;
    for (const segment of decoded(reference).split("/").slice(1)) {
      const key = segment.replaceAll("~1", "/").replaceAll("~0", "~");
      if (typeof target !== "object" || target === null || !Object.hasOwn(target, key))
        invalid(`refers to ${reference}, which does not exist`);
      target = (target as JsonObject)[key];
      this.#noteId(target);
    }
    return this.#node(target, reference);
  }

  #noteId(source: unknown): void {
    if (
      source !== this.#document &&
      isJsonObject(source) &&
      typeof source["$id"] === "string" &&
      !source["$id"].startsWith("#")
    )
      this.#hasInnerId = true;
  }
}

function decoded(reference: string): string {
  try {
    return decodeURIComponent(reference);
  } catch {
    return invalid(`refers to ${reference}, which is not a valid URI`);
  }
}
