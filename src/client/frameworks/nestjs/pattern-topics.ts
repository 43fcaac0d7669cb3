import { type CreateTopicOptions, json, type Quire, QuireError, type Serializer, type Topic } from "../../index.ts";

export interface PatternTopicOptions {
  /**
   * The options with which missing topics are created, or false to create none. Default: the defaults of
   * `Topic.create`.
   */
  readonly createTopics?:
    | Pick<CreateTopicOptions, "partitions" | "replicas" | "writeQuorum" | "readQuorum" | "settings">
    | false;
}

/** Like `json()`, but writes all strings as JSON, so that other programs can parse every payload. @internal */
export const payloadSerializer: Serializer<unknown> = {
  serialize: (value) => (typeof value === "string" ? JSON.stringify(value) : json().serialize(value)),
  deserialize: (bytes) => json().deserialize(bytes),
};

/**
 * Returns the topic of a pattern that Nest has normalized: `{"cmd":"getUser"}` becomes `cmd.getuser`. Other characters
 * stay, so that a wildcard is refused as a topic name instead of matching nothing.
 * @internal
 */
export const topicNameOf = (route: string): string =>
  route
    .toLowerCase()
    .split(/[{}":,/ ]+/)
    .filter((part) => part !== "")
    .join(".");

/**
 * Returns the topic of a pattern, and creates it if it is missing.
 *
 * @throws QuireError INVALID_NAME, or the errors of `Topic.create`
 * @internal
 */
export async function openTopic(
  quire: Quire,
  route: string,
  createTopics: PatternTopicOptions["createTopics"] = {},
): Promise<Topic<unknown>> {
  const topic = quire.topic(topicNameOf(route), { serializer: payloadSerializer });
  if (createTopics === false) return topic;
  try {
    // For a service that may not create topics, `ifNotExists` alone would leave a refusal in the audit log.
    await topic.describe();
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND")) throw thrown;
    await topic.create({ ...createTopics, ifNotExists: true });
  }
  return topic;
}
