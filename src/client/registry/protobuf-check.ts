/**
 * Checks that a message in Protobuf's binary format keeps its values when it is read with another schema. Names matter
 * only if they move to another number.
 */
import protobuf from "protobufjs";
import { parseProtobuf } from "./protobuf-parser.ts";
import type { Finding, Roles, StoredSchema } from "./schema-description.ts";

/**
 * The types that read every value of a type unchanged. Others with the same wire type, such as int32 for int64, would
 * cut values off.
 */
const WIDER: Readonly<Record<string, readonly string[]>> = {
  int32: ["int64"],
  uint32: ["uint64", "int64"],
  sint32: ["sint64"],
  string: ["bytes"],
};

/** @throws QuireError INVALID_SCHEMA @internal */
export function protobufFindings(
  writer: StoredSchema,
  reader: StoredSchema,
  roles: Roles,
  isWriterOld: boolean,
): Finding[] {
  const findings: Finding[] = [];
  const met = new Set<string>();
  const pairs = [
    {
      from: parseProtobuf(writer.definition, writer.message),
      to: parseProtobuf(reader.definition, reader.message),
      path: "$",
    },
  ];
  for (const { from, to, path } of pairs) {
    const pair = `${from.fullName} ${to.fullName}`;
    if (met.has(pair)) continue;
    met.add(pair);
    findings.push(...(isWriterOld ? numberFindings(from, to, path) : numberFindings(to, from, path)));
    for (const field of to.fieldsArray) {
      const written = from.fieldsById[field.id];
      const at = `${path}.${field.name}`;
      for (const reason of fieldReasons(written, field, from, roles)) findings.push({ path: at, reason });
      if (written?.resolvedType instanceof protobuf.Type && field.resolvedType instanceof protobuf.Type)
        pairs.push({ from: written.resolvedType, to: field.resolvedType, path: at });
    }
  }
  return findings;
}

/** A number must never get a second meaning, because records of all earlier versions can still be in the topic. */
function numberFindings(old: protobuf.Type, next: protobuf.Type, path: string): Finding[] {
  const findings: Finding[] = [];
  for (const { id, name } of old.fieldsArray) {
    const moved = Object.hasOwn(next.fields, name) ? next.fields[name]?.id : undefined;
    if (moved !== undefined && moved !== id)
      findings.push({ path: `${path}.${name}`, reason: `the field has moved from number ${id} to ${moved}` });
    else if (next.fieldsById[id] === undefined && !isReserved(next, id, id))
      findings.push({
        path: `${path}.${name}`,
        reason: `the field is removed, but its number can be used again; add "reserved ${id};"`,
      });
  }
  for (const [first, last] of reservedRanges(old)) {
    if (!isReserved(next, first, last))
      findings.push({
        path,
        reason: `"reserved ${first === last ? first : `${first} to ${last}`};" of the old schema must stay`,
      });
  }
  return findings;
}

const reservedRanges = (type: protobuf.Type): (readonly [number, number])[] =>
  (type.reserved ?? []).filter((each) => typeof each !== "string").map((range) => range as [number, number]);

function isReserved(type: protobuf.Type, first: number, last: number): boolean {
  let next = first;
  for (const [from, to] of reservedRanges(type).sort((a, b) => a[0] - b[0]))
    if (from <= next) next = Math.max(next, to + 1);
  return next > last && !type.fieldsArray.some(({ id }) => id >= first && id <= last);
}

function* fieldReasons(
  written: protobuf.Field | undefined,
  read: protobuf.Field,
  writer: protobuf.Type,
  roles: Roles,
): Generator<string> {
  if (read.required && written?.required !== true)
    yield `${roles.reader} requires field ${read.id}, and ${roles.writer} does not`;
  if (written === undefined) return;
  if (shapeOf(written) !== shapeOf(read) || !isReadable(written, read)) {
    yield `field ${read.id} is ${describe(written)} in ${roles.writer}, and ${describe(read)} in ${roles.reader}`;
    return;
  }
  if (written.resolvedType instanceof protobuf.Enum && read.resolvedType instanceof protobuf.Enum) {
    const { values, valuesById } = read.resolvedType;
    for (const [name, number] of Object.entries(written.resolvedType.values)) {
      if (valuesById[number] === undefined)
        yield `${roles.writer} has the value ${name} = ${number}, and ${roles.reader} does not`;
      else if (Object.hasOwn(values, name) && values[name] !== number)
        yield `the value ${name} is ${number} in ${roles.writer}, and ${values[name]} in ${roles.reader}`;
    }
  }
  if (defaultOf(written) !== defaultOf(read)) yield `field ${read.id} has different defaults in the two schemas`;
  const rival = read.partOf?.fieldsArray.find(({ id }) => {
    const other = writer.fieldsById[id];
    return id !== read.id && other !== undefined && (written.partOf === null || other.partOf !== written.partOf);
  });
  if (rival !== undefined)
    yield `${roles.writer} can set this field together with ${rival.name}, and the oneof of ${roles.reader} keeps only one of them`;
}

const shapeOf = (field: protobuf.Field): string =>
  field instanceof protobuf.MapField
    ? `a map from ${field.keyType} to `
    : `${field.repeated ? "repeated " : ""}${isGroup(field) ? "group " : ""}`;

const isGroup = (field: protobuf.Field): boolean => field.resolvedType instanceof protobuf.Type && field.delimited;

const describe = (field: protobuf.Field): string => shapeOf(field) + field.type;

function isReadable(written: protobuf.Field, read: protobuf.Field): boolean {
  if (written.resolvedType !== null || read.resolvedType !== null)
    return written.resolvedType?.constructor === read.resolvedType?.constructor;
  return written.type === read.type || WIDER[written.type]?.includes(read.type) === true;
}

/** A field that is not in a record has the default of the reader's schema. */
function defaultOf({ resolvedType, typeDefault, options }: protobuf.Field): string {
  if (resolvedType instanceof protobuf.Enum) return String(typeDefault);
  const given: unknown = options?.["default"];
  return Number.isNaN(given) ? "nan" : String(given || "");
}
