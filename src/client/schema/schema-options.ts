import { checkTopicName } from "../../base/names.ts";
import { checkNotCompanion } from "../../base/topics/companion-topic.ts";
import { checkNames, checkNumber, type NumberOption, refuse } from "../options/option-checks.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { StandardSchema } from "./standard-schema.ts";

/**
 * What happens to a record that is read and does not fit the schema.
 * - `refuse`: a reader or table ends with SCHEMA_VIOLATION. A consumer applies `onFailure` without retries. A job
 *   becomes a dead letter of its queue group.
 * - `skip`: the record is left out, with a warning in the log.
 * - `{ deadLetter }`: the record is sent to this topic with the validator's message, and then left out.
 */
export type OnInvalid = "refuse" | "skip" | { readonly deadLetter: string };

export interface SchemaTopicOptions<Input, Output> {
  /**
   * Validates each value that is sent or read. Records contain the schema's input, and readers get its output, with
   * defaults and transformations.
   */
  readonly schema: StandardSchema<Input, Output>;
  /**
   * The version of the schema, which is sent in the header `quire-schema-version`. A record without this header has
   * version 1. Default: 1.
   */
  readonly version?: number;
  /**
   * Converts the value of a record with a lower `version` into an input of the present schema. May return a promise. If
   * it throws, the record is invalid.
   */
  upgrade?(value: unknown, version: number): unknown;
  /**
   * What happens to a record that is read and does not fit. A value that does not fit is never sent. Default: `refuse`.
   */
  readonly onInvalid?: OnInvalid;
  /**
   * What happens to a record with a higher `version`.
   * - `wait` (default): the record is left for a newer program. A consumer stops at the record until its partition
   *   moves, and a worker returns the job. A reader or table ends with SCHEMA_TOO_NEW.
   * - `read`: the record is validated like one of the present version.
   */
  readonly onNewer?: "wait" | "read";
  /** Converts the schema's input to bytes and back. Default: JSON. */
  readonly serializer?: Serializer<unknown>;
}

/** @internal */
export const SCHEMA_NAMES = ["schema", "version", "upgrade", "onInvalid", "onNewer"] as const;
const VERSION: NumberOption = { value: 1, min: 1, max: 999_999_999 };

/** @throws QuireError INVALID_SETTING, INVALID_NAME @internal */
export function checkSchemaOptions(topic: string, options: Partial<SchemaTopicOptions<unknown, unknown>>): void {
  const { schema, version = VERSION.value, upgrade, onInvalid = "refuse", onNewer = "wait" } = options;
  const standard = schema?.["~standard"];
  if (standard?.version !== 1 || typeof standard.validate !== "function") {
    const given = SCHEMA_NAMES.find((name) => options[name] !== undefined);
    const problem = schema === undefined ? `${given} needs the option schema` : "schema is not a Standard Schema";
    refuse("schema", `${problem}; pass a schema of Zod 3.24, Valibot 1, ArkType 2 or a later release`);
  }
  checkNumber("version", version, VERSION);
  if (upgrade !== undefined && typeof upgrade !== "function")
    refuse("upgrade", "upgrade must be a function, such as (value, version) => …");
  if (upgrade !== undefined && version === 1)
    refuse("upgrade", "upgrade is never called, because no version is below 1; set version to 2 or more");
  if (onNewer !== "wait" && onNewer !== "read")
    refuse("onNewer", `onNewer is ${JSON.stringify(onNewer)}; use "wait" or "read"`);
  if (onInvalid === "refuse" || onInvalid === "skip") return;
  if (typeof onInvalid?.deadLetter !== "string")
    refuse("onInvalid", `onInvalid is ${JSON.stringify(onInvalid)}; use "refuse", "skip" or { deadLetter: "a-topic" }`);
  checkNames("onInvalid", onInvalid, ["deadLetter"]);
  checkTopicName(onInvalid.deadLetter);
  checkNotCompanion(onInvalid.deadLetter);
  if (onInvalid.deadLetter === topic) refuse("onInvalid", `topic ${topic} cannot hold its own dead letters`);
}
