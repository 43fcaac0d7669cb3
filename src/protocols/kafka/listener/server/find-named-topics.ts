import { QuireError } from "../../../../base/errors.ts";
import { isTopicName } from "../../../../base/names.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { noteMissingTopic } from "../../../../server/routing/note-missing-topic.ts";
import { createTopic } from "../../../../server/routing/topics.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { callToCreate } from "../admin/finer-rights.ts";
import type { KafkaCall, KafkaEdge } from "./api.ts";
import { KAFKA_INTERNAL_TOPICS } from "./kafka-internal-topics.ts";
import { toErrorCode } from "./to-error-code.ts";

/**
 * The number of missing topics for which one request asks the controller, and the number that it creates. The client
 * asks again for the others.
 */
const LOOKUPS_MAX = 100;
const CREATIONS_MAX = 10;
const KAFKA = { title: "Kafka", setting: "kafka.autoCreateTopics" };

/**
 * Returns each topic that a Metadata request names, or its error code. Creates missing topics if the client and the
 * broker's settings allow it.
 */
export async function findNamedTopics(
  edge: KafkaEdge,
  names: ReadonlySet<string>,
  mayCreate: boolean,
  call: KafkaCall,
): Promise<Map<string, TopicInfo | number>> {
  const { view, topicLookup } = edge.routing;
  const refused = new Map<string, number>();
  const missing: string[] = [];
  for (const name of names) {
    await call.lane?.pace();
    // The names of internal topics are not valid.
    if (!isTopicName(name)) refused.set(name, ErrorCode.INVALID_TOPIC_EXCEPTION);
    else if (!(await call.may("describe", "topic", name))) refused.set(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    else if (view.topic(name) === undefined) missing.push(name);
  }
  const absent = new Map<string, number>();
  // It fails if the controller knows a topic that has not arrived here, which a client retries like an unknown one.
  if (missing.length > 0) await topicLookup.catchUp(missing.slice(0, LOOKUPS_MAX), call).catch(toErrorCode);
  if (mayCreate && edge.settings.autoCreateTopics) {
    const permitted: { readonly name: string; readonly creating: KafkaCall }[] = [];
    for (const name of missing.filter((name) => view.topic(name) === undefined && !KAFKA_INTERNAL_TOPICS.has(name))) {
      const creating = await callToCreate(call, name);
      absent.set(name, creating ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.TOPIC_AUTHORIZATION_FAILED);
      if (creating) permitted.push({ name, creating });
    }
    await Promise.all(
      permitted
        .slice(0, CREATIONS_MAX)
        .map(async ({ name, creating }) => absent.set(name, await create(edge, name, creating))),
    );
  }
  if (mayCreate && !edge.settings.autoCreateTopics)
    for (const name of missing.slice(0, CREATIONS_MAX)) noteMissingTopic(edge.routing, name, KAFKA);
  return new Map(
    [...names].map((name) => [
      name,
      refused.get(name) ?? view.topic(name) ?? absent.get(name) ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]),
  );
}

/** Returns the code for the case that the topic is still missing afterwards. */
async function create({ routing, settings }: KafkaEdge, name: string, call: KafkaCall): Promise<number> {
  try {
    await createTopic(routing, { name, partitions: settings.defaultPartitions }, call);
    call.auditChange({ name }, "OK");
    return ErrorCode.LEADER_NOT_AVAILABLE;
  } catch (error) {
    if (!(error instanceof QuireError)) throw error;
    call.auditChange({ name }, error.reason);
    const mayPass =
      error.reason === "TOPIC_ALREADY_EXISTS" || (error.retry !== "never" && error.reason !== "QUOTA_EXCEEDED");
    return mayPass ? ErrorCode.LEADER_NOT_AVAILABLE : toErrorCode(error);
  }
}
