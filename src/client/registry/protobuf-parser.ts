import protobuf from "protobufjs";
import { QuireError } from "../../base/errors.js";

/** Returns the message type of the records. @throws QuireError INVALID_SCHEMA @internal */
export function parseProtobuf(text: string, message: string | undefined): protobuf.Type {
  const root = new protobuf.Root();
  let type: protobuf.ReflectionObject | null | undefined;
  try {
    const parsed = protobuf.parse(text, root, { keepCase: true });
    const own = parsed.package === undefined ? root : (root.lookup(parsed.package) as protobuf.Namespace);
    type = message === undefined ? own.nestedArray.find((each) => each instanceof protobuf.Type) : own.lookup(message, [protobuf.Type]);
    const files = new Set([...(parsed.imports ?? []), ...(parsed.weakImports ?? [])]);
    for (const file of files) root.addJSON(wellKnown(file));
    root.resolveAll();
  } catch (thrown) {
    // The library reports malformed text with errors of several classes.
    throw new QuireError("INVALID_SCHEMA", `the Protobuf file cannot be read: ${(thrown as Error).message}`);
  }
  if (type instanceof protobuf.Type) return type;
  throw new QuireError("INVALID_SCHEMA", `the Protobuf file has no message${message === undefined ? "" : ` ${message}`}; name the type of the records`);
}

/** Another file could change without a check. */
function wellKnown(file: string): NonNullable<protobuf.INamespace["nested"]> {
  const nested = file.startsWith("google/protobuf/") ? protobuf.common.get(file)?.nested : undefined;
  if (nested === undefined) throw new Error(`it imports ${file}, which is not a well-known type; copy the imported messages into the file`);
  return nested;
}
