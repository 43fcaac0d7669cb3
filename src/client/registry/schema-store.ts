import { isDeepStrictEqual } from "node:util";
import { QuireError } from "../../base/errors.ts";
import { checkSubjectName } from "../../base/names.ts";
import { SCHEMAS_TOPIC } from "../../base/topics/schemas-topic.ts";
import { anySignal, pause } from "../../base/waiting.ts";
import type { CallLimits } from "../connection/calls.ts";
import { checkNames, checkNumber } from "../options/option-checks.ts";
import type { Topic } from "../topic.ts";
import { checkCompatibilityName, compare, isSameText, toStored } from "./compatibility.ts";
import type {
  Compatibility,
  CompatibilityReport,
  SchemaSource,
  SchemaVersion,
  StoredSchema,
  SubjectDescription,
} from "./schema-description.ts";
import type { RegisteredSchema, SchemasParts, SubjectReport } from "./schemas.ts";
import { applyChange, emptySubject, type Subject, type SubjectChange, toChange } from "./subject-log.ts";

const VERSIONS_MAX = 1_000;
const POSITIVE = { value: 1, min: 1, max: 2 ** 31 - 1 };
/**
 * With `acks` below `quorum`, a change that was sent may not be readable yet, or may be lost. It is sent again after
 * this time.
 */
const RESEND_MS = 200;

/** Runs one call within its limits. @internal */
export async function withStore<Result>(
  parts: SchemasParts,
  limits: CallLimits,
  otherNames: readonly string[],
  run: (store: SchemaStore) => Promise<Result>,
): Promise<Result> {
  checkNames("the call", limits, [...otherNames, "timeoutMs", "signal"]);
  const timeoutMs = checkNumber("timeoutMs", limits.timeoutMs ?? parts.timeoutMs, POSITIVE);
  const timeout = new AbortController();
  const timer = parts.ports.clock.after(timeoutMs, () =>
    timeout.abort(
      new QuireError(
        "DEADLINE",
        `topic ${SCHEMAS_TOPIC} did not answer within ${timeoutMs} ms (timeoutMs); repeating the call is safe`,
      ),
    ),
  );
  try {
    return await run(new SchemaStore(parts, anySignal(timeout.signal, parts.closing, limits.signal)));
  } finally {
    timer.cancel();
  }
}

/** Reads and changes subjects for one call. `Schemas` documents the methods. @internal */
export class SchemaStore {
  readonly #parts: SchemasParts;
  readonly #signal: AbortSignal;
  readonly #topic: Topic<unknown>;

  constructor(parts: SchemasParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
    this.#topic = parts.topicOf(SCHEMAS_TOPIC);
  }

  async register(subject: string, source: SchemaSource, chosen: Compatibility | undefined): Promise<RegisteredSchema> {
    if (chosen !== undefined) checkCompatibilityName(chosen);
    const id = this.#parts.ports.random.uuid();
    for (let state = await this.#subject(subject); ;) {
      const schema = await toStored(source, state.versions);
      const known = state.created.get(id) ?? state.versions.findLast((version) => isSameSchema(version, schema));
      if (known !== undefined) return { ...known, isNew: state.created.has(id) };
      const latest = state.versions.at(-1);
      if (state.versions.length >= VERSIONS_MAX)
        throw new QuireError(
          "INVALID_SCHEMA",
          `subject ${subject} has ${VERSIONS_MAX} versions, which is the limit; continue under another subject`,
        );
      const report = await compare(latest, schema, chosen ?? state.compatibility);
      if (!report.isCompatible) throw incompatible(subject, state.versions.length, report);
      state = await this.#propose({
        subject,
        revision: state.revision + 1,
        id,
        compatibility: report.compatibility,
        schema,
      });
    }
  }

  async check(subject: string, source: SchemaSource, chosen: Compatibility | undefined): Promise<SubjectReport> {
    if (chosen !== undefined) checkCompatibilityName(chosen);
    const { versions, compatibility } = await this.#subject(subject);
    const schema = await toStored(source, versions);
    return { ...(await compare(versions.at(-1), schema, chosen ?? compatibility)), version: versions.at(-1)?.version };
  }

  async get(subject: string, version: number | undefined): Promise<SchemaVersion> {
    if (version !== undefined) checkNumber("version", version, POSITIVE);
    const versions = await this.versions(subject);
    const found = versions[(version ?? versions.length) - 1];
    if (found !== undefined) return found;
    const details = { subject, version: version ?? 0 };
    throw new QuireError(
      "SCHEMA_NOT_FOUND",
      `subject ${subject} has no version ${version}; its latest version is ${versions.length}`,
      { details },
    );
  }

  async versions(subject: string): Promise<readonly SchemaVersion[]> {
    return existing(subject, await this.#subject(subject)).versions;
  }

  async subjects(): Promise<SubjectDescription[]> {
    return [...(await this.#read(undefined)).values()]
      .flatMap(({ versions, compatibility }) =>
        versions.slice(-1).map(({ subject, version, format }) => ({ subject, compatibility, version, format })),
      )
      .sort((a, b) => (a.subject < b.subject ? -1 : 1));
  }

  async setCompatibility(subject: string, compatibility: Compatibility): Promise<void> {
    checkCompatibilityName(compatibility);
    let state = existing(subject, await this.#subject(subject));
    while (state.compatibility !== compatibility)
      state = await this.#propose({ subject, revision: state.revision + 1, compatibility });
  }

  /** Appends a change, and returns the subject afterwards. Another change may have come first. */
  async #propose(change: SubjectChange): Promise<Subject> {
    const signal = this.#signal;
    await this.#prepareTopic();
    await this.#topic.send(change, { partition: 0, signal });
    const state = await this.#subject(change.subject);
    if (state.revision >= change.revision) return state;
    await pause(this.#parts.ports.clock, RESEND_MS, signal);
    return await this.#subject(change.subject);
  }

  /** The topic is created only if it is missing, because creating needs a further permission. */
  async #prepareTopic(): Promise<void> {
    const signal = this.#signal;
    const { settings } = await this.#topic.describe({ signal }).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
      return this.#topic.create({
        partitions: 1,
        settings: { retentionMs: 0, retentionBytes: 0, cleanup: "delete" },
        ifNotExists: true,
        signal,
      });
    });
    if (
      settings.retentionMs ||
      settings.retentionBytes ||
      (settings.cleanup ?? "delete") !== "delete" ||
      settings.flush === "interval"
    )
      throw new QuireError(
        "INVALID_SETTING",
        `topic ${SCHEMAS_TOPIC} can lose schemas; give it unlimited retention, the cleanup delete and the flush batch`,
      );
  }

  async #subject(subject: string): Promise<Subject> {
    checkSubjectName(String(subject));
    return (await this.#read(subject)).get(subject) ?? emptySubject();
  }

  /** Reads from offset 0, so that a trimmed topic fails with OFFSET_OUT_OF_RANGE instead of showing other versions. */
  async #read(only: string | undefined): Promise<Map<string, Subject>> {
    const subjects = new Map<string, Subject>();
    try {
      for await (const { value, timestampMs } of this.#topic.read({
        partitions: [0],
        from: { offset: 0 },
        to: "latest",
        signal: this.#signal,
      })) {
        const change = toChange(value);
        if (change === undefined || (only !== undefined && change.subject !== only)) continue;
        const state = subjects.getOrInsertComputed(change.subject, emptySubject);
        applyChange(state, change, timestampMs);
      }
    } catch (error) {
      if (!isMissing(error)) throw error;
      subjects.clear();
    }
    // A reader of a closed client ends early without an error.
    this.#signal.throwIfAborted();
    return subjects;
  }
}

const isMissing = (error: unknown): boolean => error instanceof QuireError && error.reason === "TOPIC_NOT_FOUND";

function existing(subject: string, state: Subject): Subject {
  if (state.versions.length > 0) return state;
  throw new QuireError("SCHEMA_NOT_FOUND", `subject ${subject} does not exist; register a schema to create it`, {
    details: { subject },
  });
}

/** Ignores the layout of JSON and the ends of lines, which differ between tools and systems. */
function isSameSchema(known: StoredSchema, given: StoredSchema): boolean {
  if (known.format !== given.format || known.message !== given.message) return false;
  if (given.format === "protobuf") return isSameText(known.definition, given.definition);
  try {
    return isDeepStrictEqual(JSON.parse(known.definition), JSON.parse(given.definition));
  } catch {
    // Another program has stored a definition that is not JSON.
    return false;
  }
}

function incompatible(subject: string, version: number, { compatibility, problems }: CompatibilityReport): QuireError {
  const lines = [
    `the schema does not keep ${compatibility} compatibility with version ${version} of subject ${subject}; ` +
      "change the schema or the subject's compatibility",
    ...problems.map(({ path, reason }) => `${path}: ${reason}`),
  ];
  const fields = problems.map(({ path, reason }) => ({ field: path, description: reason }));
  return new QuireError("SCHEMA_INCOMPATIBLE", lines.join("\n"), { details: { subject, compatibility }, fields });
}
