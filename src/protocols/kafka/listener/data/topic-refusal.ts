import type { Operation } from "../../../../base/access/access.ts";
import { limits } from "../../../../base/limits.ts";
import { isInternalTopic } from "../../../../base/topics/coordinator-topic.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { KafkaCall } from "../server/api.ts";

/**
 * Returns the error code for all partitions of a topic, or NONE. Returns a promise only if the known rules refuse the
 * caller.
 */
export function topicRefusal(call: KafkaCall, operation: Operation, name: string): number | Promise<number> {
  // The error of each partition would repeat a long name.
  if (name.length > limits.topicNameLength || isInternalTopic(name)) return ErrorCode.INVALID_TOPIC_EXCEPTION;
  if (call.permissions?.allows({ operation, resource: "topic", name }) ?? true) return ErrorCode.NONE;
  return call
    .may(operation, "topic", name)
    .then((may) => (may ? ErrorCode.NONE : ErrorCode.TOPIC_AUTHORIZATION_FAILED));
}
