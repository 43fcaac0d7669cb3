import type { CallLimits } from "../connection/calls.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Topic } from "../topic.ts";
import type {
  Compatibility,
  CompatibilityReport,
  SchemaSource,
  SchemaVersion,
  SubjectDescription,
} from "./schema-description.ts";
import type { SchemaStore } from "./schema-store.ts";

export interface SchemaChangeOptions extends CallLimits {
  /**
   * Default: the compatibility of the subject, which is `backward` at first. A version that is registered with another
   * one changes it for the subject.
   */
  readonly compatibility?: Compatibility | undefined;
}

export interface RegisteredSchema extends SchemaVersion {
  /** False if the subject had this schema already. */
  readonly isNew: boolean;
}

export interface SubjectReport extends CompatibilityReport {
  /** The version with which the schema was compared. Undefined if the subject has none. */
  readonly version: number | undefined;
}

/** @internal */
export interface SchemasParts {
  readonly topicOf: (name: string) => Topic<unknown>;
  readonly ports: ClientPorts;
  readonly timeoutMs: number;
  readonly closing: AbortSignal;
}

/**
 * The schemas that the cluster keeps, by subject and version. `Quire.schemas` returns this object. They are in the
 * topic `quire.schemas`, so all calls need the permission to read it, and changes the permission to write it.
 * `timeoutMs` limits a whole call; default: `adminTimeoutMs`.
 */
export class Schemas {
  readonly #parts: SchemasParts;

  /** @internal */
  constructor(parts: SchemasParts) {
    this.#parts = parts;
  }

  /**
   * Adds a version to a subject, if it is proven compatible with the latest one. If any version has this schema
   * already, returns that version, so every instance of a service can register its schema when it starts. The first
   * registration of a cluster creates the topic.
   *
   * @throws QuireError SCHEMA_INCOMPATIBLE, whose `fields` has the paths and reasons; INVALID_SCHEMA, INVALID_NAME,
   *   INVALID_SETTING, or DEADLINE, after which the version may exist
   */
  register(subject: string, schema: SchemaSource, options: SchemaChangeOptions = {}): Promise<RegisteredSchema> {
    return this.#run(options, ["compatibility"], (store) => store.register(subject, schema, options.compatibility));
  }

  /**
   * Compares a schema with the latest version of a subject, and changes nothing.
   *
   * @throws QuireError INVALID_SCHEMA, INVALID_NAME, INVALID_SETTING
   */
  check(subject: string, schema: SchemaSource, options: SchemaChangeOptions = {}): Promise<SubjectReport> {
    return this.#run(options, ["compatibility"], (store) => store.check(subject, schema, options.compatibility));
  }

  /** Returns a version of a subject. Default: the latest. @throws QuireError SCHEMA_NOT_FOUND */
  get(subject: string, options: CallLimits & { readonly version?: number | undefined } = {}): Promise<SchemaVersion> {
    return this.#run(options, ["version"], (store) => store.get(subject, options.version));
  }

  /** Returns all versions of a subject, the oldest first. @throws QuireError SCHEMA_NOT_FOUND */
  versions(subject: string, limits: CallLimits = {}): Promise<readonly SchemaVersion[]> {
    return this.#run(limits, [], (store) => store.versions(subject));
  }

  /** Returns the subjects, sorted by name. */
  subjects(limits: CallLimits = {}): Promise<readonly SubjectDescription[]> {
    return this.#run(limits, [], (store) => store.subjects());
  }

  /**
   * Sets the compatibility that later versions of a subject must keep.
   *
   * @throws QuireError SCHEMA_NOT_FOUND, INVALID_SETTING
   */
  setCompatibility(subject: string, compatibility: Compatibility, limits: CallLimits = {}): Promise<void> {
    return this.#run(limits, [], (store) => store.setCompatibility(subject, compatibility));
  }

  async #run<Result>(
    limits: CallLimits,
    otherNames: readonly string[],
    run: (store: SchemaStore) => Promise<Result>,
  ): Promise<Result> {
    const { withStore } = await import("./schema-store.ts");
    return await withStore(this.#parts, limits, otherNames, run);
  }
}

/**
 * Compares two schemas without a cluster. The check is conservative: a change that it cannot prove compatible is
 * reported as a problem.
 *
 * @throws QuireError INVALID_SCHEMA, INVALID_SETTING
 */
export async function checkCompatibility(
  previous: SchemaSource,
  next: SchemaSource,
  compatibility: Compatibility = "backward",
): Promise<CompatibilityReport> {
  const { compareSources } = await import("./compatibility.ts");
  return await compareSources(previous, next, compatibility);
}
