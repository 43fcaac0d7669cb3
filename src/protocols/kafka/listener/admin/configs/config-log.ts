import { hostOf } from "../../../../../base/address.js";
import { limitFailureLog } from "../../../../../wire/tls/failure-log.js";
import { ErrorCode } from "../../../protocol/error-codes.js";
import type { KafkaCall, KafkaEdge } from "../../server/api.js";
import { type Outcome, shown } from "../refusal.js";

/** Logs the outcome for a topic if it is a refused configuration. */
export type ConfigRefusalLog = (call: KafkaCall, topic: string, outcome: Outcome) => void;

/**
 * Quire refuses some configurations that Kafka accepts, and kafkajs reports only "Configuration is invalid" in place of
 * the response's text.
 */
export function configRefusalLog({ routing, logger }: KafkaEdge): ConfigRefusalLog {
  const log = limitFailureLog(routing.clock, (fields) =>
    logger.warn(fields, "refused a topic configuration of a Kafka client"),
  );
  return ({ caller }, topic, { errorCode, errorMessage }) => {
    if (errorCode === ErrorCode.INVALID_CONFIG) log(hostOf(caller.address), `topic ${shown(topic)}: ${errorMessage}`);
  };
}
