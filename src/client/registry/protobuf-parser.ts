import protobuf from "protobufjs";
import { QuireError } from "../../base/errors.ts";
import { api, descriptor, sourceContext, types } from "./google-files.js";

/** The well-known files that `protobuf.common` lacks, with the files that they need. */
const FURTHER_FILES = new Map<string, readonly protobuf.INamespace[]>([
  ["google/protobuf/api.proto", [api, types]],
  ["google/protobuf/descriptor.proto", [descriptor]],
  ["google/protobuf/source_context.proto", [sourceContext]],
  ["google/protobuf/type.proto", [types]],
]);

const { nestingLimit, recursionLimit } = protobuf.util;
const TOO_DEEP =
  "it is nested too deeply; " +
  `the limit is ${nestingLimit} levels for messages, and ${recursionLimit} for options and packages`;

/**
 * Returns the message type of the records.
 *
 * @param formerName the full name of the type in an earlier version, which is the default for `message`
 * @throws QuireError INVALID_SCHEMA
 * @internal
 */
export function parseProtobuf(text: string, message: string | undefined, formerName?: string): protobuf.Type {
  const root = new protobuf.Root();
  let candidates: readonly unknown[];
  try {
    const parsed = protobuf.parse(text, root, { keepCase: true });
    const own = parsed.package === undefined ? root : (root.lookup(parsed.package) as protobuf.Namespace);
    const former = formerName === undefined ? null : root.lookup(formerName, [protobuf.Type]);
    if (message !== undefined) candidates = [own.lookup(message, [protobuf.Type])];
    else candidates = former?.fullName === `.${formerName}` ? [former] : own.nestedArray;
    const imported = [...(parsed.imports ?? []), ...(parsed.weakImports ?? [])].flatMap(wellKnown);
    // Several files contain the same types, and a type can be added only once.
    if (imported.length > 0) root.define("google.protobuf", Object.assign({}, ...imported.map(typesIn)));
    root.resolveAll();
  } catch (thrown) {
    // The library reports malformed text with errors of several classes.
    const why = (thrown as Error).message;
    throw new QuireError(
      "INVALID_SCHEMA",
      `the Protobuf file cannot be read: ${why === "max depth exceeded" ? TOO_DEEP : why}`,
    );
  }
  const [type, other] = candidates.filter((each) => each instanceof protobuf.Type);
  // A guess could compare the wrong type, and miss a breaking change of the right one.
  if (type !== undefined && other !== undefined)
    throw new QuireError(
      "INVALID_SCHEMA",
      `the Protobuf file has several messages, such as ${type.name} and ${other.name}; ` +
        "name the type of the records (message, or --message)",
    );
  if (type !== undefined) return type;
  throw new QuireError(
    "INVALID_SCHEMA",
    `the Protobuf file has no message${message === undefined ? "" : ` ${message}`}; name the type of the records`,
  );
}

/** Another file could change without a check. */
function wellKnown(file: string): readonly protobuf.INamespace[] {
  const common = file.startsWith("google/protobuf/") ? protobuf.common.get(file) : null;
  // `@grpc/proto-loader` adds these files to `protobuf.common`, but without the files that they need.
  const files = FURTHER_FILES.get(file) ?? (common === null ? undefined : [common]);
  if (files === undefined)
    throw new Error(`it imports ${file}, which is not a well-known type; copy the imported messages into the file`);
  return files;
}

const inner = ({ nested }: protobuf.INamespace, name: string): protobuf.INamespace =>
  nested?.[name] as protobuf.INamespace;

const typesIn = (file: protobuf.INamespace): protobuf.INamespace["nested"] =>
  inner(inner(file, "google"), "protobuf").nested;
