import { QuireError } from "../../base/errors.ts";
import { messageOf } from "../handlers/handler.ts";
import type { RecordPlace } from "../read/received-record.ts";
import type { ValidationIssue } from "./standard-schema.ts";

/** Why a value is invalid: the issues of the validator, or the error of a step before it. */
export type Problem =
  { readonly issues: readonly ValidationIssue[] } | { readonly step: string; readonly cause: unknown };

/** A long array can have an issue for each element, and validators quote values in their messages. */
const FIELDS_MAX = 100;
const FIELDS_IN_MESSAGE_MAX = 5;
const TEXT_LENGTH_MAX = 300;

export const invalidValue = (topic: string, problem: Problem): QuireError =>
  violation(`the value does not fit the schema of topic ${topic}`, { topic }, problem);

export const invalidRecord = ({ topic, partition, offset }: RecordPlace, problem: Problem): QuireError =>
  violation(
    `the record at offset ${offset} of ${topic}/${partition} does not fit the schema`,
    { topic, partition, offset },
    problem,
  );

export const tooNew = ({ topic, partition, offset }: RecordPlace, version: number, knownVersion: number): QuireError =>
  new QuireError(
    "SCHEMA_TOO_NEW",
    `the record at offset ${offset} of ${topic}/${partition} has schema version ${version}, ` +
      `and this program has version ${knownVersion}; update the program, or set onNewer: "read"`,
    { details: { topic, partition, offset, version, knownVersion } },
  );

function violation(what: string, details: QuireError["details"], problem: Problem): QuireError {
  if ("step" in problem)
    return new QuireError("SCHEMA_VIOLATION", `${what}: ${problem.step}: ${messageOf(problem.cause)}`, {
      details,
      cause: problem.cause,
    });
  // The arrays of ArkType are subclasses whose `map` and `slice` construct further instances.
  const issues = Array.from(problem.issues);
  const fields = issues
    .slice(0, FIELDS_MAX)
    .map(({ path, message }) => ({ field: pathText(path), description: message.slice(0, TEXT_LENGTH_MAX) }));
  const shown = fields
    .slice(0, FIELDS_IN_MESSAGE_MAX)
    .map(({ field, description }) => (field === "" ? description : `${field}: ${description}`));
  if (issues.length > shown.length) shown.push(`and ${issues.length - shown.length} more`);
  return new QuireError("SCHEMA_VIOLATION", `${what}: ${shown.join("; ")}`, { details, fields });
}

/** Returns a path such as `items[0].price`. */
function pathText(path: ValidationIssue["path"] = []): string {
  let text = "";
  for (const segment of path) {
    const key = typeof segment === "object" ? segment.key : segment;
    text += typeof key === "number" ? `[${key}]` : `${text === "" ? "" : "."}${String(key)}`;
  }
  return text.slice(0, TEXT_LENGTH_MAX);
}
