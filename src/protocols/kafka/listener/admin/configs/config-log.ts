import { hostOf } from "../../../../../base/address.ts";
import { limitFailureLog } from "../../../../../wire/tls/failure-log.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { type Outcome, shown } from "../refusal.ts";
import { type ConfigEdit, ConfigOperation } from "./config-change.ts";
import { TOPIC_CONFIGS, type TopicState } from "./topic-configs.ts";

export interface ConfigLog {
  /**
   * Logs the outcome for a topic if it is a refused configuration. Quire refuses some that Kafka accepts, and kafkajs
   * reports only "Configuration is invalid" in place of the response's text.
   */
  refused(call: KafkaCall, topic: string, outcome: Outcome): void;
  /** Warns of each value that is not in force. It reads back as it was set, so its client cannot notice that. */
  accepted(call: KafkaCall, topic: TopicState & { readonly name: string }, edits: readonly ConfigEdit[]): void;
}

export function configLog({ routing, logger }: KafkaEdge): ConfigLog {
  const logRefusal = limitFailureLog(routing.clock, (fields) =>
    logger.warn(fields, "refused a topic configuration of a Kafka client"),
  );
  const logUnserved = limitFailureLog(routing.clock, (fields) =>
    logger.warn(fields, "accepted a topic configuration of a Kafka client that does not take full effect"),
  );
  return {
    refused({ caller }, topic, { errorCode, errorMessage }) {
      if (errorCode === ErrorCode.INVALID_CONFIG)
        logRefusal(hostOf(caller.address), `topic ${shown(topic)}: ${errorMessage}`);
    },
    accepted({ caller }, topic, edits) {
      for (const why of unservedConfigs(topic, edits)) logUnserved(hostOf(caller.address), why, { topic: topic.name });
    },
  };
}

/** Returns a sentence for each value that `edits` have set and that is not in force in `topic`. */
export function unservedConfigs(topic: TopicState, edits: readonly ConfigEdit[]): string[] {
  return edits.flatMap(({ name, value, configOperation }) => {
    const config = TOPIC_CONFIGS.find((each) => each.name === name);
    if (config === undefined || value === null || configOperation !== ConfigOperation.set) return [];
    const text = value.trim();
    const why = config.whyUnserved?.({ name, text }, topic);
    return why === undefined ? [] : `${name} is ${shown(text)}, but ${why}`;
  });
}
