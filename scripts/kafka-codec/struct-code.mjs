// The TypeScript for one structure: its type, and the function that reads or writes it.
import { isEmpty } from "./schema.mjs";

/**
 * @typedef {import("./schema.mjs").Struct} Struct
 * @typedef {import("./schema.mjs").Field} Field
 * @typedef {import("./schema.mjs").Range} Range
 * @typedef {(struct: Struct) => string} NameOf
 */

/**
 * For each primitive type of the schemas: the method of the reader and the writer, the type in TypeScript, and the
 * default.
 */
const PRIMITIVES = {
  bool: ["bool", "boolean", "false"],
  int8: ["int8", "number", "0"],
  int16: ["int16", "number", "0"],
  uint16: ["uint16", "number", "0"],
  int32: ["int32", "number", "0"],
  int64: ["int64", "number", "0"],
  float64: ["float64", "number", "0"],
  uuid: ["uuid", "string", "ZERO_UUID"],
  string: ["string", "string", '""'],
  bytes: ["bytes", "Buffer", "NO_BYTES"],
  records: ["bytes", "Buffer", "NO_BYTES"],
};

/** @param {Struct} struct @param {NameOf} nameOf */
export function readingCode(struct, nameOf) {
  const name = nameOf(struct);
  const tagged = struct.fields.filter(({ tag }) => tag !== undefined);
  const fields = struct.fields.map((field) => {
    const absent = defaultOf(field, "read");
    const value =
      field.tag === undefined
        ? choose(condition(field.versions, struct.versions), readField(field, nameOf), absent)
        : absent;
    return `    ${field.name}: ${value},`;
  });
  const tags = tagged.map(
    (field) =>
      `    if (${tagCondition(`tag === ${field.tag}`, field, struct)}) ` +
      `value.${field.name} = ${readField(field, nameOf)};`,
  );
  const end = tags.length === 0 ? ["  reader.skipTags();"] : ["  reader.tags((tag) => {", ...tags, "  });"];
  const body = [`  const value: ${name} = {`, ...fields, "  };", ...end, "  return value;"].join("\n");
  return (
    `${typeCode(struct, nameOf, "read")}\n\n` +
    `function read${name}(reader: KafkaReader, ${versionParameter(body)}): ${name} {\n${body}\n}`
  );
}

/** @param {Struct} struct @param {NameOf} nameOf */
export function writingCode(struct, nameOf) {
  const name = nameOf(struct);
  const plain = struct.fields.filter(({ tag }) => tag === undefined);
  const tagged = struct.fields.filter(({ tag }) => tag !== undefined).sort((a, b) => Number(a.tag) - Number(b.tag));
  const fields = plain.map((field) => {
    const test = condition(field.versions, struct.versions);
    return `  ${test === undefined ? "" : `if (${test}) `}${writeField(field, nameOf)};`;
  });
  const tags = tagged.map(
    (field) =>
      `    ${tagCondition(`value.${field.name} !== undefined`, field, struct)} && { tag: ${field.tag}, write: ` +
      `(writer) => ${writeField(field, nameOf)} },`,
  );
  const body = [
    ...fields,
    ...(tags.length === 0 ? ["  writer.noTags();"] : ["  writer.tags([", ...tags, "  ]);"]),
  ].join("\n");
  return (
    `${typeCode(struct, nameOf, "write")}\n\n` +
    `function write${name}(writer: KafkaWriter, value: ${name}, ${versionParameter(body)}): void {\n${body}\n}`
  );
}

/** @param {Struct} struct @param {NameOf} nameOf @param {"read" | "write"} use */
function typeCode(struct, nameOf, use) {
  const fields = struct.fields.map((field) => {
    const element = field.struct === undefined ? primitiveOf(field).type : nameOf(field.struct);
    const plain = use === "write" && element === "Buffer" ? "Uint8Array" : element;
    const type = `${field.isArray ? `${use === "write" ? "readonly " : ""}${plain}[]` : plain}${isEmpty(field.nullable) ? "" : " | null"}`;
    const [from, to] = field.versions;
    const versions =
      condition(field.versions, struct.versions) === undefined
        ? ""
        : from === to
          ? ` Version ${from}.`
          : ` Versions ${from} to ${to}.`;
    const about = `${field.about.replaceAll("*/", "* /")}${versions}${field.defaultText ? ` Default: ${field.defaultText}.` : ""}`;
    return `  /** ${about} */\n  ${field.name}${use === "write" ? `?: ${type} | undefined` : `: ${type}`};`;
  });
  return `export interface ${nameOf(struct)} {\n${fields.join("\n")}\n}`;
}

/** @param {Field} field @param {NameOf} nameOf */
function readField(field, nameOf) {
  const { method } = field.struct === undefined ? primitiveOf(field) : { method: "" };
  const one = field.struct === undefined ? `reader.${method}()` : `read${nameOf(field.struct)}(reader, version)`;
  const required = field.isArray ? `reader.array(() => ${one})` : one;
  if (isEmpty(field.nullable)) return required;
  const single =
    field.struct === undefined ? `reader.nullable${capitalised(method)}()` : `reader.nullableStruct(() => ${one})`;
  const test = condition(field.nullable, field.versions);
  const code = choose(test, field.isArray ? `reader.nullableArray(() => ${one})` : single, required);
  return test === undefined ? code : `(${code})`;
}

/**
 * In a version that does not allow null, null is written as the empty value.
 *
 * @param {Field} field
 * @param {NameOf} nameOf
 */
function writeField(field, nameOf) {
  const given = `value.${field.name}`;
  const { method } = field.struct === undefined ? primitiveOf(field) : { method: "" };
  const one = (/** @type {string} */ value) =>
    field.struct === undefined
      ? `writer.${method}(${value})`
      : `write${nameOf(field.struct)}(writer, ${value}, version)`;
  const absent = defaultOf(field, "write");
  const value = `${given} ?? ${absent === "null" ? defaultOf({ ...field, defaultText: undefined }, "write") : absent}`;
  const required = field.isArray ? `writer.array(${value}, (item) => ${one("item")})` : one(value);
  if (isEmpty(field.nullable)) return required;
  const orNull = absent === "null" ? `${given} ?? null` : `${given} === undefined ? ${absent} : ${given}`;
  const single =
    field.struct === undefined
      ? `writer.nullable${capitalised(method)}(${orNull})`
      : `writer.nullableStruct(${orNull}, (item) => ${one("item")})`;
  return choose(
    condition(field.nullable, field.versions),
    field.isArray ? `writer.nullableArray(${orNull}, (item) => ${one("item")})` : single,
    required,
  );
}

/** @param {Field} field @param {"read" | "write"} use @returns {string} */
function defaultOf(field, use) {
  if (field.defaultText === "null") return "null";
  if (field.isArray) return "[]";
  if (field.struct !== undefined)
    return use === "write"
      ? "{}"
      : `{ ${field.struct.fields.map((one) => `${one.name}: ${defaultOf(one, use)}`).join(", ")} }`;
  if (!field.defaultText) return primitiveOf(field).empty;
  return field.type === "string" ? JSON.stringify(field.defaultText) : field.defaultText;
}

/** @param {Field} field */
function primitiveOf({ name, type }) {
  const row = Object.entries(PRIMITIVES).find(([key]) => key === type)?.[1];
  if (row === undefined) throw new Error(`the field ${name} has the type ${type}, which the generator does not know`);
  return { method: String(row[0]), type: String(row[1]), empty: String(row[2]) };
}

/**
 * Returns the test for `range`, or undefined if it holds in all of `known`.
 *
 * @param {Range} range
 * @param {Range} known
 */
function condition([from, to], known) {
  const tests = [...(from > known[0] ? [`version >= ${from}`] : []), ...(to < known[1] ? [`version <= ${to}`] : [])];
  return tests.length === 0 ? undefined : tests.join(" && ");
}

/** @param {string} test @param {Field} field @param {Struct} struct */
const tagCondition = (test, field, struct) =>
  [condition(field.versions, struct.versions), test].filter(Boolean).join(" && ");

/** @param {string | undefined} test @param {string} yes @param {string} no */
const choose = (test, yes, no) => (test === undefined ? yes : `${test} ? ${yes} : ${no}`);

/** @param {string} body */
const versionParameter = (body) => (/\bversion( [<>]|\))/.test(body) ? "version: number" : "_version: number");

/** @param {string} word */
const capitalised = (word) => word.charAt(0).toUpperCase() + word.slice(1);
