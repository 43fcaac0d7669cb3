/** The arguments that the commands for schemas share, and the files that they name. */
import { QuireError } from "../../base/errors.ts";
import type { Compatibility, SchemaSource } from "../../client/index.ts";
import { readTextFile } from "../options/read-text-file.ts";

export const subjectArgument = {
  subject: { type: "string", demandOption: true, describe: "Name of the subject, usually that of the topic" },
} as const;
export const fileArgument = {
  file: { type: "string", demandOption: true, describe: "File with a JSON Schema, or a .proto file" },
} as const;

export const messageOption = {
  message: {
    type: "string",
    requiresArg: true,
    describe: "Message type of the records in a .proto file. Default: that of the previous version, or the only one",
  },
} as const;

export const compatibilityOption = (ending: string) =>
  ({
    choices: ["backward", "forward", "full", "none"] satisfies Compatibility[],
    requiresArg: true,
    describe: `backward: the new schema reads old records; forward: the old schema reads new records; full: both. ${ending}`,
  }) as const;

/** @throws QuireError INVALID_FIELD */
export async function readSchemaFile(path: string, message: string | undefined): Promise<SchemaSource> {
  const isProtobuf = path.endsWith(".proto");
  if (!isProtobuf && message !== undefined)
    throw new QuireError("INVALID_FIELD", `--message is for .proto files, and ${path} is none; leave it out`);
  const definition = await readTextFile(path, {
    content: "a JSON Schema or a Protobuf schema",
    sizeRemedy: "check the path",
  });
  if (!isProtobuf && isSample(definition))
    throw new QuireError(
      "INVALID_FIELD",
      `${path} looks like a value, because it has none of ${SIGNS_OF_SCHEMA.join(", ")}; ` +
        "give the path of a JSON Schema",
    );
  return isProtobuf ? { format: "protobuf", definition, message } : { format: "json-schema", definition };
}

const SIGNS_OF_SCHEMA = ["$schema", "$ref", "type", "properties", "enum", "const", "allOf", "anyOf", "oneOf"];

/** Nearly every JSON object is a valid schema, and a version that was registered by mistake cannot be deleted. */
function isSample(definition: string): boolean {
  try {
    const names = Object.keys(JSON.parse(definition));
    return names.length > 0 && !names.some((name) => SIGNS_OF_SCHEMA.includes(name));
  } catch {
    // The parser of schemas explains the mistake.
    return false;
  }
}
