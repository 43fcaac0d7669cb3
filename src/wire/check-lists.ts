/** Limits the lists of a request before a generated decoder makes objects of them. Three megabytes of empty items would become half a gigabyte. */
import protobuf from "protobufjs/light.js";
import { MalformedError } from "./proto-reader.js";

/** The maxima for all lists of a request together. Handlers have lower limits for most lists, with errors that are more precise. */
const OBJECTS_MAX = 25_000;
const NUMBERS_MAX = 200_000;
const DEPTH_MAX = 32;

interface Counts {
  objects: number;
  numbers: number;
}

/** @throws MalformedError if the lists have too many items; the errors of protobufjs if the bytes are invalid */
export function checkLists(type: protobuf.Type, bytes: Buffer): void {
  // A message or a text takes at least two bytes.
  if (bytes.length > 2 * OBJECTS_MAX) scan(type, protobuf.Reader.create(bytes), { objects: 0, numbers: 0 }, 0);
}

/**
 * Takes the same steps as the generated decoder, with the same reader. That decoder ignores the wire types of known fields, and has its own treatment of long
 * varints, so a stricter parser could be made to skip what the decoder reads.
 */
function scan(type: protobuf.Type, reader: protobuf.Reader, counts: Counts, depth: number): void {
  if (depth > DEPTH_MAX) throw new MalformedError("the request nests messages too deeply");
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    const field = type.fieldsById[tag >>> 3];
    if (field === undefined) {
      reader.skipType(tag & 7);
      continue;
    }
    const { resolvedType } = field;
    if (resolvedType instanceof protobuf.Type) within(reader, () => scan(resolvedType, reader, counts, depth + 1));
    else if (field.type === "string" || field.type === "bytes") reader.skip(reader.uint32());
    else {
      scanNumbers(field, tag, reader, counts);
      continue;
    }
    if (field.repeated && ++counts.objects > OBJECTS_MAX) throw tooMany(field, OBJECTS_MAX);
  }
}

function scanNumbers(field: protobuf.Field, tag: number, reader: protobuf.Reader, counts: Counts): void {
  const kind = (field.resolvedType === null ? field.type : "int32") as "int32";
  const read = (): void => {
    reader[kind]();
    if (field.repeated && ++counts.numbers > NUMBERS_MAX) throw tooMany(field, NUMBERS_MAX);
  };
  if (!field.repeated || (tag & 7) !== 2) return read();
  within(reader, () => {
    while (reader.pos < reader.len) read();
  });
}

/** Calls `read` while the reader ends with the value whose length it reads next. */
function within(reader: protobuf.Reader, read: () => void): void {
  const { len } = reader;
  const end = reader.uint32() + reader.pos;
  if (end > len) throw new MalformedError(`the request ends ${end - len} bytes early`);
  reader.len = end;
  read();
  reader.len = len;
}

function tooMany({ name }: protobuf.Field, limit: number): MalformedError {
  const field = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return new MalformedError(`with ${field}, its lists have more than ${limit} items, which is the limit for one request`, field);
}
