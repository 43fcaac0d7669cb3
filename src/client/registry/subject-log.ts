/**
 * The records of the topic `quire.schemas`, and the rule by which their order decides. docs/reference/messaging.md
 * describes both for other languages.
 */
import { COMPATIBILITIES, type Compatibility, type SchemaVersion, type StoredSchema } from "./schema-description.ts";

/** The value of a record. @internal */
export interface SubjectChange {
  readonly subject: string;
  /** The number of the subject's changes that the sender has seen, plus 1. */
  readonly revision: number;
  /** Lets the sender recognize its change. */
  readonly id?: string;
  readonly compatibility: Compatibility;
  /** Missing if only the compatibility changes. */
  readonly schema?: StoredSchema;
}

/** @internal */
export interface Subject {
  revision: number;
  compatibility: Compatibility;
  readonly versions: SchemaVersion[];
  /** The version that each change has created, by the change's id. */
  readonly created: Map<unknown, SchemaVersion>;
}

/** @internal */
export const emptySubject = (): Subject => ({
  revision: 0,
  compatibility: "backward",
  versions: [],
  created: new Map(),
});

/** Returns undefined for a malformed record, which every reader ignores. @internal */
export function toChange(value: unknown): SubjectChange | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { subject, revision, compatibility, schema } = value as SubjectChange;
  const isSchema =
    schema === undefined ||
    ((schema?.format === "json-schema" || schema?.format === "protobuf") &&
      typeof schema.definition === "string" &&
      typeof (schema.message ?? "") === "string");
  return typeof subject === "string" &&
    typeof revision === "number" &&
    COMPATIBILITIES.includes(compatibility) &&
    isSchema
    ? (value as SubjectChange)
    : undefined;
}

/**
 * Applies a change if its sender has seen all earlier changes of the subject. Of two changes that were checked against
 * the same state, only the first in the topic counts.
 *
 * @internal
 */
export function applyChange(
  state: Subject,
  { subject, revision, id, compatibility, schema }: SubjectChange,
  timestampMs: number,
): void {
  if (revision !== state.revision + 1) return;
  state.revision = revision;
  state.compatibility = compatibility;
  if (schema === undefined) return;
  const { format, definition, message } = schema;
  const version = {
    subject,
    version: state.versions.length + 1,
    format,
    definition,
    ...(message && { message }),
    registeredMs: timestampMs,
  };
  state.versions.push(version);
  state.created.set(id, version);
}
