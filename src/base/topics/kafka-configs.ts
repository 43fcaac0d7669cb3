import { QuireError } from "../errors.ts";
import { KIB } from "../limits.ts";
import { shown } from "../shown.ts";

/**
 * The configurations that Kafka clients have set for a topic, by name. They have no effect, and are kept only to be
 * read back. Another protocol may mark a topic here, under a name of its own. In a change, null removes one.
 */
export type KafkaConfigs = Readonly<Record<string, string | null>>;

/** The limit for one topic, as JSON. All configurations of Kafka together take less than half of it. */
const LENGTH_MAX = 4 * KIB;
const NAME = /^[\w.-]{1,100}$/;

/** @throws QuireError INVALID_SETTING */
export function checkKafkaConfigs(configs: KafkaConfigs): KafkaConfigs {
  const invalid = Object.keys(configs).find((name) => !NAME.test(name));
  if (invalid !== undefined) {
    const message = `${shown(invalid)} is not the name of a Kafka configuration; use 1 to 100 letters, digits, ".", "_" and "-"`;
    throw new QuireError("INVALID_SETTING", message, { details: { setting: "kafkaConfigs" } });
  }
  const { length } = JSON.stringify(configs);
  if (length <= LENGTH_MAX) return configs;
  throw new QuireError(
    "INVALID_SETTING",
    `the Kafka configurations of the topic have ${length} characters; the limit is ${LENGTH_MAX}; delete some of them`,
    {
      details: { setting: "kafkaConfigs" },
    },
  );
}

/**
 * Applies a change name by name, so that concurrent changes of different configurations both last.
 *
 * @throws QuireError INVALID_SETTING
 */
export const kafkaConfigsAfter = (present: KafkaConfigs | undefined, change: KafkaConfigs): KafkaConfigs =>
  checkKafkaConfigs(
    Object.fromEntries(Object.entries({ ...present, ...change }).filter(([, value]) => value !== null)),
  );
