import type { QuireError } from "../../base/errors.ts";
import type { Logger } from "../../base/ports.ts";
import { sendDeadLetter } from "../handlers/dead-letters.ts";
import { isThenable } from "../handlers/handler.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import { json, type Serializer } from "../shared/serializers.ts";
import type { Topic } from "../topic.ts";
import type { Transaction } from "../transaction/transaction.ts";
import { invalidRecord, invalidValue, type Problem, tooNew } from "./schema-errors.ts";
import { checkSchemaOptions, type OnInvalid, type SchemaTopicOptions } from "./schema-options.ts";
import type { Validation } from "./standard-schema.ts";

export const VERSION_HEADER = "quire-schema-version";
const VERSION_TEXT = /^[1-9]\d{0,8}$/;

/**
 * Undefined for a valid value. It is a promise only if the validator or `upgrade` has returned one, so that synchronous
 * schemas need none.
 */
export type Verdict = QuireError | undefined | Promise<QuireError | undefined>;

export interface TopicSchemaParts {
  readonly topic: string;
  readonly logger: Logger;
  readonly topicOfBytes: (name: string) => Topic<Uint8Array | undefined>;
}

/**
 * Unlike `json()`, it writes all strings as JSON, for the validators of other languages, and also null, which would
 * otherwise be a tombstone.
 */
const exactJson: Serializer<unknown> = {
  serialize: (value) => (typeof value === "string" || value === null ? JSON.stringify(value) : json().serialize(value)),
  deserialize: (bytes) => json().deserialize(bytes),
};

/** Returns the schema if `serializer` belongs to a topic with one. */
export const schemaOf = (serializer: Serializer<unknown>): TopicSchema | undefined =>
  serializer instanceof TopicSchema ? serializer : undefined;

/**
 * Validates the values of a topic. It takes the place of the topic's serializer, and therefore reaches every part that
 * sends or reads. Topics without a schema pay one `instanceof` for each record sent or batch read.
 *
 * Records contain the schema's input. Readers must validate, because other programs write too. A Standard Schema has no
 * inverse, so a stored output would be transformed twice or refused.
 */
export class TopicSchema implements Serializer<unknown> {
  readonly onInvalid: OnInvalid;
  readonly header: { readonly key: string; readonly value: Buffer };
  readonly #options: SchemaTopicOptions<unknown, unknown>;
  readonly #parts: TopicSchemaParts;
  readonly #serializer: Serializer<unknown>;
  readonly #version: number;
  readonly #refusals = new WeakMap<ReceivedRecord<unknown>, QuireError>();

  /** @throws QuireError INVALID_SETTING, INVALID_NAME */
  constructor(options: SchemaTopicOptions<unknown, unknown>, parts: TopicSchemaParts) {
    checkSchemaOptions(parts.topic, options);
    this.#options = options;
    this.#parts = parts;
    this.#serializer = options.serializer ?? exactJson;
    this.#version = options.version ?? 1;
    this.onInvalid = options.onInvalid ?? "refuse";
    this.header = { key: VERSION_HEADER, value: Buffer.from(String(this.#version)) };
  }

  /** The names of the topics that reading needs besides the topic itself. */
  get deadLetterTopics(): readonly string[] {
    return typeof this.onInvalid === "object" ? [this.onInvalid.deadLetter] : [];
  }

  serialize(value: unknown): Uint8Array | string | undefined {
    return this.#serializer.serialize(value);
  }

  deserialize(bytes: Buffer | undefined): unknown {
    return this.#serializer.deserialize(bytes);
  }

  /**
   * Validates a serialized value as readers will see it. Validating the program's object instead would accept values
   * that JSON changes, such as a `Date`, and that no reader can use. Never throws or rejects.
   */
  checkSent(written: Uint8Array | string | undefined): Verdict {
    const { topic } = this.#parts;
    const judge = ({ issues }: Validation<unknown>): QuireError | undefined =>
      issues ? invalidValue(topic, { issues }) : undefined;
    const failed = (cause: unknown): QuireError => invalidValue(topic, { step: "the validation failed", cause });
    try {
      const result = this.#options.schema["~standard"].validate(
        this.deserialize(written === undefined ? undefined : Buffer.from(written)),
      );
      return isThenable(result) ? Promise.resolve(result).then(judge).catch(failed) : judge(result);
    } catch (cause) {
      return failed(cause);
    }
  }

  /** Returns SCHEMA_TOO_NEW if the record must be left for a newer program. */
  tooNew(record: ReceivedRecord<unknown>): QuireError | undefined {
    if (this.#options.onNewer === "read" || record.isTombstone) return undefined;
    const version = versionOf(record) ?? 0;
    return version > this.#version ? tooNew(record, version, this.#version) : undefined;
  }

  /**
   * Upgrades and validates a record. If it fits, the schema's output becomes its value.
   *
   * @throws the error of a validator that throws. It may have failed for a passing reason, so the record does not count
   *   as invalid.
   */
  checkReceived(record: ReceivedRecord<unknown>, bytes = record.valueBytes): Verdict {
    if (record.isTombstone) return undefined;
    const version = versionOf(record);
    if (version === undefined)
      return this.#refuse(record, {
        issues: [{ message: `the header ${VERSION_HEADER} is not a number from 1 to 999999999` }],
      });
    let value: unknown;
    let step = "the serializer failed";
    try {
      value = this.deserialize(bytes);
      if (version < this.#version && this.#options.upgrade !== undefined) {
        step = `the upgrade from version ${version} failed`;
        value = this.#options.upgrade(value, version);
      }
    } catch (cause) {
      return this.#refuse(record, { step, cause });
    }
    if (!isThenable(value)) return this.#validate(record, value);
    return Promise.resolve(value).then(
      (upgraded) => this.#validate(record, upgraded),
      (cause: unknown) => this.#refuse(record, { step, cause }),
    );
  }

  /** Returns the error with which `checkReceived` has found the record invalid. */
  refusalOf(record: ReceivedRecord<unknown>): QuireError | undefined {
    return this.#refusals.get(record);
  }

  /**
   * Applies `onInvalid` for a reader, table or worker.
   *
   * @throws `error` with `refuse`, or the error of sending the dead letter
   */
  async dispose(record: ReceivedRecord<unknown>, error: QuireError, group = "", tx?: Transaction): Promise<void> {
    const { onInvalid } = this;
    const { logger, topicOfBytes } = this.#parts;
    if (onInvalid === "refuse") throw error;
    if (onInvalid !== "skip")
      await sendDeadLetter(
        topicOfBytes(onInvalid.deadLetter),
        record,
        { cause: error, attempts: 1 },
        { group, replaced: [], tx },
      );
    logger.warn({ ...error.details, error: error.message, onInvalid }, "a record does not fit the schema; skipping it");
  }

  #validate(record: ReceivedRecord<unknown>, value: unknown): Verdict {
    const judge = (result: Validation<unknown>): QuireError | undefined => {
      if (result.issues) return this.#refuse(record, { issues: result.issues });
      record.setValue(result.value);
      return undefined;
    };
    const result = this.#options.schema["~standard"].validate(value);
    return isThenable(result) ? Promise.resolve(result).then(judge) : judge(result);
  }

  #refuse(record: ReceivedRecord<unknown>, problem: Problem): QuireError {
    const error = invalidRecord(record, problem);
    this.#refusals.set(record, error);
    return error;
  }
}

/** Returns undefined if the header is malformed. */
function versionOf({ headers }: ReceivedRecord<unknown>): number | undefined {
  const text = headers.find(({ key }) => key === VERSION_HEADER)?.value.toString() ?? "1";
  return VERSION_TEXT.test(text) ? Number(text) : undefined;
}
