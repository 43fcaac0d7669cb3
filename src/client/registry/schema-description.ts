/**
 * The promise that a new version of a schema keeps.
 * - `backward`: readers with the new schema can read old records. Update the readers first.
 * - `forward`: readers with the old schema can read new records. Update the senders first.
 * - `full`: both.
 * - `none`: every change is allowed.
 */
export type Compatibility = "backward" | "forward" | "full" | "none";

export type SchemaSource =
  /**
   * A JSON Schema of draft 6, 7, 2019-09 or 2020-12 (default), as text or as an object. It must not refer to other
   * files.
   */
  | { readonly format: "json-schema"; readonly definition: string | object }
  /**
   * The text of a `.proto` file, which imports only Google's well-known types. `message` is the type of the records.
   * Default: that of the previous version, or the only message of the file.
   */
  | { readonly format: "protobuf"; readonly definition: string; readonly message?: string | undefined };

/** A schema as the cluster keeps it. */
export interface StoredSchema {
  readonly format: SchemaSource["format"];
  readonly definition: string;
  readonly message?: string | undefined;
}

export interface SchemaVersion extends StoredSchema {
  readonly subject: string;
  /** The versions of a subject are numbered from 1, without gaps. */
  readonly version: number;
  /** The time of the registration on the client's clock, in milliseconds since 1970. */
  readonly registeredMs: number;
}

export interface SubjectDescription {
  readonly subject: string;
  readonly compatibility: Compatibility;
  /** The number of the latest version. */
  readonly version: number;
  /** The format of the latest version. */
  readonly format: SchemaSource["format"];
}

/** A change that breaks the compatibility, or that the check cannot prove harmless. */
export interface CompatibilityProblem {
  readonly direction: "backward" | "forward";
  /** The place in a value, such as `$.items[*].price`. */
  readonly path: string;
  readonly reason: string;
}

export interface CompatibilityReport {
  /** Whether the compatibility is proven. */
  readonly isCompatible: boolean;
  readonly compatibility: Compatibility;
  /** At most 100. */
  readonly problems: readonly CompatibilityProblem[];
}

/** @internal */
export const COMPATIBILITIES: readonly Compatibility[] = ["backward", "forward", "full", "none"];

/** A problem of one direction. @internal */
export type Finding = Omit<CompatibilityProblem, "direction">;

/** How reasons name the schema with which records were written, and the one with which they are read. @internal */
export interface Roles {
  readonly writer: string;
  readonly reader: string;
}
