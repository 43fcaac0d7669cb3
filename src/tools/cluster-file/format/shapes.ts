/**
 * The kinds of values in a cluster file. A shape reads, writes and describes its value, so validation, export and JSON
 * Schema have one source.
 */

import { isUtf8 } from "node:buffer";
import { isNumeric, type SettingRow } from "../../../base/settings/setting-row.ts";
import { shown } from "../../../base/shown.ts";
import { sortedJson } from "../../../base/sorted-json.ts";
import { formatBytes, formatDuration } from "../../../base/text/exact-units.ts";
import {
  durationAmbiguity,
  numberAmbiguity,
  parseBytes,
  parseCount,
  parseDuration,
} from "../../../base/text/parse-units.ts";
import { suggest } from "../../../base/text/suggest.ts";
import { describeBounds, isWithin, type NumberBounds } from "../../../base/topics/number-bounds.ts";
import { LineError, type Problem, type Tree } from "./yaml-tree.ts";

export interface Shape<Value> {
  readonly schema: object;
  /** Present if a file may set each field alone. Other values are replaced as a whole. */
  readonly fields?: Fields | undefined;
  /** Reads a value of this shape. The result is incomplete if the call has added to `problems`. @throws LineError */
  read(tree: Tree, name: string, problems: Problem[]): Value;
  /** Returns the value as a file has it. Equal values have equal JSON. */
  write(value: Value): unknown;
}

type Fields = Readonly<Record<string, Shape<unknown>>>;
export type ValueOf<Of> = Of extends Shape<infer Value> ? Value : never;
type Values<Of> = { readonly [Name in keyof Of]: ValueOf<Of[Name]> };

const KIND_WORDS = { list: "a list", map: "a map", empty: "empty" };

function refuse(tree: Tree, name: string, wanted: string): never {
  throw new LineError(
    tree.line,
    `${name} is ${tree.kind === "scalar" ? shown(tree.text) : KIND_WORDS[tree.kind]}; use ${wanted}`,
  );
}

/** Returns undefined after it has added a problem, so that one run reports all of them. */
export function collecting<Value>(problems: Problem[], read: () => Value): Value | undefined {
  try {
    return read();
  } catch (thrown) {
    if (!(thrown instanceof LineError)) throw thrown;
    problems.push({ line: thrown.line, text: thrown.message });
    return undefined;
  }
}

/** Generators write null for a value that is not set. That may mean "keep it" or "remove it", but rarely the text. */
function spellingOf(tree: Tree & { kind: "scalar" }, name: string): string {
  if (tree.value !== null) return tree.text;
  throw new LineError(
    tree.line,
    `${name} is null; give a value or leave it out, and put the text ${tree.text} in quotes if you mean that`,
  );
}

const scalar = <Value>(schema: object, wanted: string, parse: (text: string) => Value | undefined): Shape<Value> => ({
  schema,
  read: (tree, name) =>
    (tree.kind === "scalar" ? parse(spellingOf(tree, name)) : undefined) ?? refuse(tree, name, wanted),
  write: (value) => value,
});

/** Keeps the spelling, so `007` and `no` need no quotes. */
export const text = (description: string): Shape<string> =>
  scalar({ description, type: "string" }, "a text, in quotes if it has signs such as # or {", String);

export const choice = <const Word extends string>(description: string, words: readonly Word[]): Shape<Word> =>
  scalar({ description, enum: words }, `one of ${words.join(", ")}`, (given) => words.find((word) => word === given));

export const flag = (description: string): Shape<boolean> =>
  scalar({ description, type: "boolean" }, "true or false", (given) =>
    /^(false|no|off)$/i.test(given) ? false : /^(true|yes|on)$/i.test(given) || undefined,
  );

interface Unit {
  readonly noun: string;
  readonly parse: (text: string) => number | undefined;
  readonly ambiguity: (text: string) => string | undefined;
  readonly format?: (value: number) => string;
}

const quantity =
  ({ noun, parse, ambiguity, format }: Unit) =>
  (description: string, bounds: NumberBounds = { min: 0, max: Number.MAX_SAFE_INTEGER }): Shape<number> => {
    const write = (value: number): string | number => {
      const withUnit = value === 0 ? undefined : format?.(value);
      return withUnit === undefined || withUnit.endsWith(" B") ? value : withUnit.replace(/[ ,]/g, "");
    };
    const wanted =
      bounds.max === Number.MAX_SAFE_INTEGER
        ? noun
        : `${noun}: ${describeBounds(bounds, (value) => String(write(value)))}`;
    const type = format
      ? { type: ["integer", "string"], pattern: "^[0-9][0-9_,.]* *[A-Za-z]{0,3}$" }
      : { type: "integer" };
    return {
      schema: {
        description: `${description} Use ${wanted}.`,
        ...type,
        minimum: bounds.zero ? 0 : bounds.min,
        maximum: bounds.max,
      },
      read(tree, name) {
        const given = tree.kind === "scalar" ? tree.text : "";
        const value = parse(given);
        const doubt = ambiguity(given);
        if (doubt !== undefined) throw new LineError(tree.line, `${name} ${shown(given)} ${doubt}`);
        return value !== undefined && isWithin(value, bounds) ? value : refuse(tree, name, wanted);
      },
      write,
    };
  };

export const count = quantity({
  noun: "a whole number",
  parse: (given) => (/^-\d+$/.test(given) ? Number(given) : parseCount(given)),
  ambiguity: numberAmbiguity,
});
export const size = quantity({
  noun: "a size such as 64MiB",
  parse: parseBytes,
  ambiguity: numberAmbiguity,
  format: formatBytes,
});
export const duration = quantity({
  noun: "a time such as 30s or 7d",
  parse: parseDuration,
  ambiguity: durationAmbiguity,
  format: formatDuration,
});

/** Returns the shape of a setting of a topic or a queue group. */
export function settingShape(row: SettingRow): Shape<unknown> {
  if (isNumeric(row)) return { count, duration, size }[row.kind](row.doc, row.bounds);
  if (row.kind === "choice") return choice(row.doc, row.choices);
  return row.kind === "boolean" ? flag(row.doc) : text(row.doc);
}

/** The shapes of the fields of an object. */
export type ShapesOf<Values> = { readonly [Name in keyof Values]-?: Shape<NonNullable<Values[Name]>> };

export const itemsOf = (tree: Tree, name: string): readonly Tree[] =>
  tree.kind === "list" ? tree.items : refuse(tree, name, 'a list whose entries begin with "- ", or [] for none');

const fieldsOf = (tree: Tree, name: string): ReadonlyMap<string, Tree> =>
  tree.kind === "map" ? tree.fields : refuse(tree, name, "the form { name: value }");

export const list = <Item>(description: string, item: Shape<Item>): Shape<readonly Item[]> => ({
  schema: { description, type: "array", items: item.schema },
  read: (tree, name, problems) => itemsOf(tree, name).map((each) => item.read(each, `an entry of ${name}`, problems)),
  write: (items) => items.map((each) => item.write(each)),
});

/** Never shows the value, which may be a password. */
export function unknownName(name: string, tree: Tree, known: readonly string[]): Problem {
  const longer = known.filter((each) => each.toLowerCase().includes(name.toLowerCase())).slice(0, 2);
  const meant = longer.join(" or ") || suggest(name, known);
  return {
    line: tree.line,
    text: `${shown(name)} is not known here; ${meant ? `did you mean ${meant}?` : `use ${known.join(", ")}`}`,
  };
}

export function record<Needed extends Fields, Optional extends Fields>(
  needed: Needed,
  optional: Optional,
): Shape<Values<Needed> & Partial<Values<Optional>>> {
  const fields: Fields = { ...needed, ...optional };
  const shapes = new Map(Object.entries(fields));
  const required = Object.keys(needed);
  const properties = Object.fromEntries([...shapes].map(([name, { schema }]) => [name, schema]));
  return {
    schema: { type: "object", additionalProperties: false, ...(required.length > 0 && { required }), properties },
    fields,
    read(tree, owner, problems) {
      const given = fieldsOf(tree, owner);
      const values: Record<string, unknown> = {};
      for (const name of required)
        if (!given.has(name)) problems.push({ line: tree.line, text: `${owner} has no ${name}; add it` });
      for (const [name, child] of given) {
        const shape = shapes.get(name);
        if (shape === undefined) problems.push(unknownName(name, child, [...shapes.keys()]));
        else values[name] = collecting(problems, () => shape.read(child, name, problems));
      }
      return values as Values<Needed> & Partial<Values<Optional>>;
    },
    write: (values) =>
      Object.fromEntries(
        [...shapes].flatMap(([name, shape]) => (values[name] === undefined ? [] : [[name, shape.write(values[name])]])),
      ),
  };
}

/** A map with any names. */
export const table = <Value>(description: string, item: Shape<Value>): Shape<Readonly<Record<string, Value>>> => ({
  schema: { description, type: "object", additionalProperties: item.schema },
  read: (tree, owner, problems) =>
    Object.fromEntries(
      [...fieldsOf(tree, owner)].map(([name, child]) => [name, item.read(child, shown(name), problems)]),
    ),
  write: (values) => JSON.parse(sortedJson(values)),
});

export const anyJson: Shape<unknown> = { schema: {}, read: jsonOf, write: (value) => value };

function jsonOf(tree: Tree, name: string): unknown {
  if (tree.kind === "list") return tree.items.map((item) => jsonOf(item, name));
  if (tree.kind === "map")
    return Object.fromEntries([...tree.fields].map(([key, child]) => [key, jsonOf(child, shown(key))]));
  if (tree.kind === "empty") return refuse(tree, name, 'a value, or "" for an empty text');
  // Nothing tells here whether 007 or 10.000 is meant as YAML reads it.
  return typeof tree.value === "number" && String(tree.value) !== tree.text
    ? refuse(tree, name, "at most 15 plain digits for a number, or quotes for a text")
    : tree.value;
}

const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;
const binary = record(
  {
    base64: scalar({ type: "string", pattern: BASE64.source }, "base64", (given) =>
      BASE64.test(given) ? given : undefined,
    ),
  },
  {},
);

export const content = (description: string): Shape<Uint8Array> => ({
  schema: { description, anyOf: [{ type: "string" }, binary.schema] },
  read(tree, name, problems) {
    if (tree.kind === "scalar") return Buffer.from(spellingOf(tree, name));
    if (tree.kind === "map" && tree.fields.has("base64"))
      return Buffer.from(binary.read(tree, name, problems).base64 ?? "", "base64");
    return refuse(tree, name, `a text, JSON in quotes such as '{"id":1}', or { base64: AAEC }`);
  },
  write: (bytes) => (isUtf8(bytes) ? Buffer.from(bytes).toString() : { base64: Buffer.from(bytes).toString("base64") }),
});

/** The values have the form of a file. `before` is undefined if the setting has no value yet. */
export interface Difference {
  readonly setting: string;
  readonly before: unknown;
  readonly after: unknown;
}

/** Compares only the settings that `wanted` has. */
export function differencesOf(
  shape: Shape<unknown>,
  { wanted, found }: Record<"wanted" | "found", unknown>,
  setting = "",
): Difference[] {
  if (wanted === undefined) return [];
  if (shape.fields === undefined) {
    const before = found === undefined ? undefined : shape.write(found);
    const after = shape.write(wanted);
    return JSON.stringify(before) === JSON.stringify(after) ? [] : [{ setting, before, after }];
  }
  return Object.entries(shape.fields).flatMap(([name, field]) =>
    differencesOf(
      field,
      { wanted: Object(wanted)[name], found: Object(found)[name] },
      setting === "" ? name : `${setting}.${name}`,
    ),
  );
}
