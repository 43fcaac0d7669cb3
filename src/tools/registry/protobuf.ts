/** Protobuf as JSON text. Fields have the names of the schema, 64-bit numbers are strings, and bytes are base64. */
import protobuf from "protobufjs";
import type { Schema } from "./fetch-schema.ts";

/** Registries know these files, so schemas import them without a reference. */
const WELL_KNOWN = ["any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers"];
const AS_JSON = { longs: String, enums: String, bytes: String, defaults: true, json: true };
/** An empty message takes two bytes, and is shown with all its fields. */
const FIELDS_MAX = 2_000_000;
const PARSING = { keepCase: true };

/** The returned function throws for bytes that do not fit the schema. @throws Error for an invalid schema */
export function protobufDecoder({ text, referenced }: Schema): (bytes: Buffer) => string {
  const root = new protobuf.Root();
  if (!referenced.some((file) => /^\s*package\s+google\.protobuf\s*;/m.test(file)))
    for (const name of WELL_KNOWN) root.addJSON(protobuf.common.get(`google/protobuf/${name}.proto`)?.nested ?? {});
  for (const file of [...referenced, text]) protobuf.parse(file, root, PARSING);
  // A record names its message by its position in the file, and other files may share the package.
  const alone = protobuf.parse(text, PARSING);
  const file = alone.package ? (alone.root.lookup(alone.package) as protobuf.Namespace) : alone.root;
  const numbersMax = FIELDS_MAX / Math.max(1, widthOf(root));
  return (bytes) => {
    const reader = limitedReader(bytes, numbersMax);
    const type = root.lookupType(messageIn(file, reader).fullName);
    return JSON.stringify(type.toObject(type.decode(reader), AS_JSON));
  };
}

/** Returns the largest number of fields in a message. */
const widthOf = (item: protobuf.ReflectionObject): number =>
  item instanceof protobuf.Namespace
    ? item.nestedArray.reduce(
        (most, inner) => Math.max(most, widthOf(inner)),
        item instanceof protobuf.Type ? item.fieldsArray.length : 0,
      )
    : 0;

/** Each inner message costs two numbers: its tag and its length. */
function limitedReader(bytes: Buffer, numbersMax: number): protobuf.Reader {
  const reader = protobuf.Reader.create(bytes);
  const read = reader.uint32.bind(reader);
  let count = 0;
  reader.uint32 = () => {
    if (++count > numbersMax) throw new Error("the value is too large");
    return read();
  };
  return reader;
}

/** Reads the positions of a message and of those around it. None stand for the first message. */
function messageIn(file: protobuf.Namespace, reader: protobuf.Reader): protobuf.ReflectionObject {
  const depth = reader.sint32();
  let outer = file;
  for (let level = 0; level < Math.max(1, depth); level++) {
    const position = depth === 0 ? 0 : reader.sint32();
    const inner = outer.nestedArray.filter((each) => each instanceof protobuf.Type)[position];
    if (inner === undefined) throw new Error(`the schema has no message at position ${position}`);
    outer = inner;
  }
  return outer;
}
