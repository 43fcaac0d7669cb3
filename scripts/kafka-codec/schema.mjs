// Reads one of Kafka's message definitions, and reduces it to a range of versions.
import { readFileSync } from "node:fs";
import { LATER_VERSIONS } from "./versions.mjs";

/**
 * @typedef {readonly [number, number]} Range The lowest and highest version. Empty if the first is greater.
 * @typedef {{ name: string, versions: Range, fields: Field[] }} Struct
 * @typedef {object} Field
 * @property {string} name in camelCase
 * @property {string} type of the value, or of the elements if the field is an array
 * @property {boolean} isArray
 * @property {Struct | undefined} struct
 * @property {Range} versions
 * @property {Range} nullable
 * @property {number | undefined} tag
 * @property {string | undefined} defaultText
 * @property {string} about
 * @typedef {{ key: number, flexibleFrom: number, root: Struct }} Message
 */

/** @param {Range} range */
export const isEmpty = ([from, to]) => from > to;

/** @param {string} name @param {Range} versions @returns {Message} */
export function readSchema(name, versions) {
  const text = readFileSync(new URL(`schemas/${name}.json`, import.meta.url), "utf8");
  const schema = JSON.parse(text.replace(/^\s*\/\/.*$/gm, ""));
  schema.validVersions = LATER_VERSIONS[name] ?? schema.validVersions;
  if (String(within(versions, schema.validVersions)) !== String(versions))
    throw new Error(`${name} has only the versions ${schema.validVersions}`);
  const flexibleFrom =
    schema.flexibleVersions === "none" ? Number.POSITIVE_INFINITY : Number.parseInt(schema.flexibleVersions, 10);
  return { key: schema.apiKey, flexibleFrom, root: toStruct(schema, versions, schema) };
}

/** Returns a structure and all that it contains, each once. @param {Struct} struct @returns {Struct[]} */
export function structsOf(struct) {
  const all = [
    struct,
    ...struct.fields.flatMap((field) => (field.struct === undefined ? [] : structsOf(field.struct))),
  ];
  return all.filter((one, index) => all.findIndex(({ name }) => name === one.name) === index);
}

/** @param {{ name: string, fields: any[] }} definition @param {Range} versions @param {any} schema @returns {Struct} */
function toStruct({ name, fields }, versions, schema) {
  const present = fields.filter((field) => !isEmpty(within(versions, field.versions)));
  return { name, versions, fields: present.map((field) => toField(field, within(versions, field.versions), schema)) };
}

/** @param {any} field @param {Range} versions @param {any} schema @returns {Field} */
function toField(field, versions, schema) {
  if (field.flexibleVersions !== undefined)
    throw new Error(`${schema.name}.${field.name} has an encoding of its own, which the generator does not know`);
  const type = field.type.replace("[]", "");
  const common = schema.commonStructs?.find((/** @type {{ name: string }} */ { name }) => name === type);
  // Several fields may share a common structure, so its code must not depend on the versions of one of them.
  const shared = common && toStruct(common, within([0, versions[1]], schema.validVersions), schema);
  const nullable = within(versions, field.nullableVersions ?? "none");
  // Clients show their own text for an error without a message, but an empty text for an empty one.
  const isMessage = field.name === "ErrorMessage" && !isEmpty(nullable);
  return {
    name: field.name[0].toLowerCase() + field.name.slice(1),
    type,
    isArray: field.type.startsWith("[]"),
    struct: field.fields === undefined ? shared : toStruct({ name: type, fields: field.fields }, versions, schema),
    versions,
    nullable,
    tag: field.tag === undefined ? undefined : Number(field.tag),
    defaultText: isMessage ? "null" : field.default?.toString(),
    about: field.about ?? "",
  };
}

/**
 * Intersects a range with one in the notation of the schemas: "none", "3", "3+" or "3-7".
 *
 * @param {Range} range
 * @param {string} text
 * @returns {Range}
 */
function within([from, to], text) {
  if (text === "none") return [1, 0];
  const [low = 0, high = low] = text.endsWith("+") ? [Number.parseInt(text, 10), to] : text.split("-").map(Number);
  return [Math.max(from, low), Math.min(to, high)];
}
