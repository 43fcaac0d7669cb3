import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { REPLY_RETENTION_MS, REPLY_SUFFIX } from "../../base/topics/reply-topic.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { Topic } from "../topic.ts";

/** The value of a reply, as its serializer has written it. */
export type ReplyContent = Uint8Array | string | undefined;
export type ReplyTopic = Topic<ReplyContent>;

/** Each request has its own serializer for the reply, so the topic has none. */
export const unconverted: Serializer<ReplyContent> = { serialize: (value) => value, deserialize: (bytes) => bytes };

/** @throws QuireError INVALID_NAME */
export function replyTopicName(topic: string): string {
  const lengthMax = limits.topicNameLength - REPLY_SUFFIX.length;
  if (topic.length <= lengthMax) return topic + REPLY_SUFFIX;
  throw new QuireError(
    "INVALID_NAME",
    `topic name ${topic} is ${topic.length} characters long; a topic for requests can have at most ${lengthMax}`,
  );
}

/**
 * Returns the number of partitions of the reply topic. Creates it only if it is missing, because the audit log records
 * a refused attempt.
 */
export async function ensureReplyTopic(
  requests: Pick<Topic<unknown>, "describe">,
  replies: ReplyTopic,
): Promise<number> {
  try {
    return (await replies.describe()).partitions;
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND")) throw thrown;
  }
  const { partitions, replicas, writeQuorum, readQuorum } = await requests.describe();
  const settings = { retentionMs: REPLY_RETENTION_MS, segmentAgeMs: REPLY_RETENTION_MS, cleanup: "delete" } as const;
  return (await replies.create({ partitions, replicas, writeQuorum, readQuorum, settings, ifNotExists: true }))
    .partitions;
}
