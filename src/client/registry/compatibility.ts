import { QuireError } from "../../base/errors.ts";
import { KIB } from "../../base/limits.ts";
import { abridged } from "../../base/shown.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { jsonText } from "../shared/json-text.ts";
import {
  COMPATIBILITIES,
  type Compatibility,
  type CompatibilityReport,
  type Finding,
  type Roles,
  type SchemaSource,
  type StoredSchema,
} from "./schema-description.ts";

/** With every character escaped, a definition still fits into a record. */
const DEFINITION_BYTES_MAX = 256 * KIB;
const PROBLEMS_MAX = 100;
const OLD = "the old schema";
const NEW = "the new schema";

/** Implements `checkCompatibility`. @internal */
export async function compareSources(
  previous: SchemaSource,
  next: SchemaSource,
  compatibility: Compatibility,
): Promise<CompatibilityReport> {
  checkCompatibilityName(compatibility);
  const old = await toStored(previous, []);
  return await compare(old, await toStored(next, [old]), compatibility);
}

/** @param previous undefined for the first version @internal */
export async function compare(
  previous: StoredSchema | undefined,
  next: StoredSchema,
  compatibility: Compatibility,
): Promise<CompatibilityReport> {
  if (previous === undefined || compatibility === "none") return { isCompatible: true, compatibility, problems: [] };
  const backward = compatibility === "forward" ? [] : await findings(previous, next, { writer: OLD, reader: NEW });
  const forward = compatibility === "backward" ? [] : await findings(next, previous, { writer: NEW, reader: OLD });
  const problems = [
    ...backward.map((finding) => ({ direction: "backward" as const, ...finding })),
    ...forward.map((finding) => ({ direction: "forward" as const, ...finding })),
  ];
  const distinct = [...new Map(problems.map((problem) => [JSON.stringify(problem), problem])).values()];
  const listed = distinct
    .slice(0, PROBLEMS_MAX)
    .map((problem) => ({ ...problem, path: abridged(problem.path), reason: abridged(problem.reason) }));
  return { isCompatible: distinct.length === 0, compatibility, problems: listed };
}

async function findings(writer: StoredSchema, reader: StoredSchema, roles: Roles): Promise<readonly Finding[]> {
  if (writer.format !== reader.format)
    return [{ path: "$", reason: `${roles.writer} is ${writer.format}, and ${roles.reader} is ${reader.format}` }];
  if (writer.format === "protobuf")
    return (await import("./protobuf-check.ts")).protobufFindings(writer, reader, roles, roles.writer === OLD);
  return (await import("./json-schema-check.ts")).jsonSchemaFindings(writer.definition, reader.definition, roles);
}

/**
 * Checks a schema, and returns it in the form that the cluster keeps.
 *
 * @param earlier the earlier versions, oldest first. The default for `message` is that of the version with the same
 *   text, or else of the latest.
 * @throws QuireError INVALID_SCHEMA, INVALID_SETTING
 * @internal
 */
export async function toStored(source: SchemaSource, earlier: readonly StoredSchema[]): Promise<StoredSchema> {
  if (isValidator(source) || isValidator(source?.definition))
    refuse(
      "definition",
      "a validator is not a JSON Schema; " +
        'convert it, as in { format: "json-schema", definition: z.toJSONSchema(Order, { io: "input" }) }',
    );
  checkNames("schema", source, ["format", "definition", "message", "subject", "version", "registeredMs", "isNew"]);
  const { format, definition: given } = source;
  if (format !== "json-schema" && format !== "protobuf")
    refuse("format", `format is ${JSON.stringify(format)}; use "json-schema" or "protobuf"`);
  const definition: unknown =
    format === "json-schema" && typeof given === "object" ? jsonText("definition", given) : given;
  if (typeof definition !== "string")
    return refuse("definition", `definition is of type ${typeof given}; pass the text of the schema`);
  const bytes = Buffer.byteLength(definition);
  if (bytes > DEFINITION_BYTES_MAX)
    throw new QuireError(
      "INVALID_SCHEMA",
      `the schema has ${bytes} bytes; the limit is ${DEFINITION_BYTES_MAX}; ` +
        "remove the definitions that it does not use",
    );
  if (source.format === "protobuf") {
    const former = earlier.findLast((version) => isSameText(version.definition, definition)) ?? earlier.at(-1);
    const { fullName } = (await import("./protobuf-parser.ts")).parseProtobuf(
      definition,
      source.message,
      former?.message,
    );
    return { format, definition, message: fullName.slice(1) };
  }
  (await import("./json-schema-parser.ts")).parseJsonSchema(definition);
  return { format, definition };
}

/** The result of Zod's conversion has `~standard` too, but it is a plain object that hides this property. */
function isValidator(value: unknown): boolean {
  if (Object(value) !== value || !("~standard" in (value as object))) return false;
  return Object.getPrototypeOf(value) !== Object.prototype || Object.keys(value as object).includes("~standard");
}

/** Ignores the ends of lines, which differ between systems. @internal */
export const isSameText = (one: string, other: string): boolean =>
  one.replaceAll("\r\n", "\n").trim() === other.replaceAll("\r\n", "\n").trim();

/** @throws QuireError INVALID_SETTING @internal */
export function checkCompatibilityName(compatibility: Compatibility): void {
  if (!COMPATIBILITIES.includes(compatibility))
    refuse(
      "compatibility",
      `compatibility is ${JSON.stringify(compatibility)}; use one of ${COMPATIBILITIES.join(", ")}`,
    );
}
