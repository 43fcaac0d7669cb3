/**
 * Checks a message before a generated decoder reads it. The decoders of protobufjs 7 shorten a string that is cut off,
 * complete a cut int64 with the bytes that follow, and ignore the wire types of known fields. They also make an object
 * of each list item: three megabytes of empty items would become half a gigabyte.
 */
import protobuf from "protobufjs/light.js";
import { MalformedError, ProtoReader } from "./proto-reader.ts";
import { WireType } from "./tags.ts";

/** The maxima for all lists of a message together. */
export interface ListLimits {
  readonly objects: number;
  readonly numbers: number;
}

/** Handlers have lower limits for most lists, with errors that are more precise. */
export const REQUEST_LISTS: ListLimits = { objects: 25_000, numbers: 200_000 };
export const UNLIMITED_LISTS: ListLimits = { objects: Number.POSITIVE_INFINITY, numbers: Number.POSITIVE_INFINITY };

const DEPTH_MAX = 32;
/** protobufjs assumes that a longer varint of a 32-bit value is a negative number, which has 10 bytes. */
const VARINT32_BYTES_MAX = 5;
const NEGATIVE_BYTES = 10;

/** What the check needs to know about a field. */
interface Field {
  readonly name: string;
  /** The wire type of a single value. */
  readonly wireType: number;
  readonly isLong: boolean;
  readonly isList: boolean;
  /** The fields of a nested message or of a map's entry. */
  readonly nested: (() => Fields) | undefined;
}

/** By field number. */
type Fields = readonly (Field | undefined)[];

/** @throws MalformedError if the bytes are not a whole message of the type, or if its lists have too many items */
export function checkMessage(type: protobuf.Type, bytes: Buffer, limits: ListLimits): void {
  new MessageCheck(bytes, limits).fields(fieldsOf(type), 0);
}

class MessageCheck {
  readonly #reader: ProtoReader;
  readonly #limits: ListLimits;
  readonly #counts = { objects: 0, numbers: 0 };

  constructor(bytes: Buffer, limits: ListLimits) {
    this.#reader = new ProtoReader(bytes);
    this.#limits = limits;
  }

  /** Reads to the end of the message, or of the group that began with `groupTag`. */
  fields(fields: Fields, depth: number, groupTag?: number): void {
    if (depth > DEPTH_MAX) throw new MalformedError("the message is nested too deeply");
    const reader = this.#reader;
    while (reader.position < reader.end) {
      const start = reader.position;
      const tag = reader.tag();
      checkVarint32(reader.position - start);
      if (groupTag !== undefined && tag === groupTag - WireType.startGroup + WireType.endGroup) return;
      const field = fields[tag >>> 3];
      if (field === undefined) this.#unknown(tag, depth);
      else this.#known(field, tag & 7, depth);
    }
    if (groupTag !== undefined) throw new MalformedError("the message ends within a group");
  }

  #unknown(tag: number, depth: number): void {
    if ((tag & 7) === WireType.startGroup) this.fields([], depth + 1, tag);
    else if ((tag & 7) === WireType.bytes) this.#span();
    else this.#reader.skip(tag);
  }

  #known(field: Field, wireType: number, depth: number): void {
    const isPacked = field.isList && wireType === WireType.bytes;
    if (wireType !== field.wireType && !isPacked)
      throw invalid(field, `has the wire type ${wireType} instead of ${field.wireType}`);
    if (wireType !== WireType.bytes) return this.#number(field);
    const start = this.#span();
    const hasNumbers = field.wireType !== WireType.bytes;
    if (field.isList && !hasNumbers) this.#count(field, "objects");
    if (field.nested === undefined && !hasNumbers) return;
    const reader = this.#reader;
    const { end } = reader;
    reader.end = reader.position;
    reader.position = start;
    if (field.nested !== undefined) this.fields(field.nested(), depth + 1);
    else while (reader.position < reader.end) this.#number(field);
    reader.end = end;
  }

  #number(field: Field): void {
    const start = this.#reader.position;
    this.#reader.skip(field.wireType);
    if (field.wireType === WireType.varint && !field.isLong) checkVarint32(this.#reader.position - start);
    if (field.isList) this.#count(field, "numbers");
  }

  #span(): number {
    const lengthAt = this.#reader.position;
    const start = this.#reader.span();
    checkVarint32(start - lengthAt);
    return start;
  }

  #count(field: Field, kind: keyof ListLimits): void {
    const limit = this.#limits[kind];
    if (++this.#counts[kind] <= limit) return;
    const name = protoName(field);
    throw new MalformedError(
      `with ${name}, its lists have more than ${limit} items, which is the limit for one request`,
      name,
    );
  }
}

/** The generated decoder would continue at another position than this check, and read bytes that were not checked. */
function checkVarint32(bytes: number): void {
  if (bytes > VARINT32_BYTES_MAX && bytes !== NEGATIVE_BYTES)
    throw new MalformedError(`the message has a 32-bit number of ${bytes} bytes`);
}

const protoName = ({ name }: Field): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
const invalid = (field: Field, problem: string): MalformedError =>
  new MalformedError(`${protoName(field)} ${problem}`, protoName(field));

const fieldsByType = new WeakMap<protobuf.Type, Fields>();

function fieldsOf(type: protobuf.Type): Fields {
  const known = fieldsByType.get(type);
  if (known !== undefined) return known;
  const fields: Field[] = [];
  for (const field of type.fieldsArray)
    fields[field.id] = field instanceof protobuf.MapField ? mapOf(field) : fieldOf(field);
  fieldsByType.set(type, fields);
  return fields;
}

function fieldOf({
  name,
  type,
  resolvedType,
  repeated,
}: Pick<protobuf.FieldBase, "name" | "type" | "resolvedType" | "repeated">): Field {
  const scalar = resolvedType instanceof protobuf.Enum ? "int32" : type;
  const wireTypes: Readonly<Record<string, number>> = protobuf.types.basic;
  const nested = resolvedType instanceof protobuf.Type ? () => fieldsOf(resolvedType) : undefined;
  return {
    name,
    wireType: wireTypes[scalar] ?? WireType.bytes,
    isLong: scalar in protobuf.types.long,
    isList: repeated,
    nested,
  };
}

/** On the wire, a map is a list of messages with the key in field 1 and the value in field 2. */
function mapOf(map: protobuf.MapField): Field {
  const entry = [
    undefined,
    fieldOf({ name: map.name, type: map.keyType, resolvedType: null, repeated: false }),
    fieldOf(map),
  ];
  return { name: map.name, wireType: WireType.bytes, isLong: false, isList: true, nested: () => entry };
}
