import { QuireError, type Reason } from "../../../../../base/errors.ts";
import { isTopicName } from "../../../../../base/names.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { checkReady, createTopic } from "../../../../../server/routing/topics.ts";
import { ZERO_UUID } from "../../../protocol/empty-values.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type {
  CreatableTopic,
  CreatableTopicResult,
  CreateTopicsRequest,
  CreateTopicsResponse,
} from "../../../protocol/generated/create-topics.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, refuseOperation, refuseRepeated } from "../admin-steps.ts";
import { auditedConfigs } from "../configs/config-change.ts";
import { defaultsOf, topicEntries } from "../configs/config-entries.ts";
import type { ConfigLog } from "../configs/config-log.ts";
import { callToCreate, seesConfigs } from "../finer-rights.ts";
import { SUCCESS, shortened } from "../refusal.ts";
import { topicOutcomeOf } from "./topic-outcome.ts";
import { editsOf, topicRequestOf } from "./topic-request.ts";

const PRECEDING: ReadonlySet<Reason> = new Set(["TOPIC_ALREADY_EXISTS", "PERMISSION_DENIED"]);

/**
 * The timeout of the request is not used: an answer always waits until the topic can be used, as far as the listener's
 * deadline allows. Some clients send 0, and still use a new topic at once.
 */
export async function createTopics(
  edge: KafkaEdge,
  { topics, validateOnly }: CreateTopicsRequest,
  call: KafkaCall,
  log: ConfigLog,
): Promise<CreateTopicsResponse> {
  checkCount(topics.length, "topics");
  const named = distinct(topics, ({ name }) => name);
  return {
    topics: await answerEach(call, named, async ({ item: topic, isRepeated }): Promise<CreatableTopicResult> => {
      const { name } = topic;
      try {
        if (isRepeated) refuseRepeated(name);
        const creating = (await callToCreate(call, name)) ?? refuseOperation(call, "create", "topic", name);
        return await audited(call, validateOnly ? undefined : auditedTopic(topic), () =>
          create(edge, { topic, validateOnly }, creating, log).catch((thrown: unknown) => {
            throw existingOr(edge, name, thrown);
          }),
        );
      } catch (thrown) {
        const outcome = topicOutcomeOf(thrown);
        log.refused(call, name, outcome);
        return { name, ...outcome, configs: [] };
      }
    }),
  };
}

async function create(
  edge: KafkaEdge,
  { topic, validateOnly }: { readonly topic: CreatableTopic; readonly validateOnly: boolean },
  call: KafkaCall,
  log: ConfigLog,
): Promise<CreatableTopicResult> {
  checkReady(edge.routing.view);
  const defaults = defaultsOf(edge);
  const request = topicRequestOf(topic, defaults);
  const created = await createTopic(edge.routing, { ...request, validateOnly }, call);
  if (!validateOnly) log.accepted(call, created, editsOf(topic));
  const result = { name: topic.name, topicId: created.topicId || ZERO_UUID, ...SUCCESS };
  if (!seesConfigs(call, "topic", topic.name))
    return { ...result, topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, configs: [] };
  return {
    ...result,
    numPartitions: created.partitions,
    replicationFactor: created.replicas,
    configs: topicEntries(created, defaults),
  };
}

/**
 * Applications create their topics at each start and ignore only TOPIC_ALREADY_EXISTS. As in Kafka, that error
 * therefore precedes those of the definition.
 */
function existingOr({ routing }: KafkaEdge, name: string, thrown: unknown): unknown {
  const isRefused = thrown instanceof QuireError && thrown.retry === "never" && !PRECEDING.has(thrown.reason);
  return isRefused && isTopicName(name) && routing.view.topic(name) !== undefined
    ? new QuireError("TOPIC_ALREADY_EXISTS", `topic ${name} already exists; use it, or delete it first`)
    : thrown;
}

const auditedTopic = ({ name, numPartitions, replicationFactor, assignments, configs }: CreatableTopic) => ({
  topic: {
    name: shortened(name),
    partitions: assignments.length || numPartitions,
    replicas: assignments[0]?.brokerIds.length ?? replicationFactor,
    configs: auditedConfigs(configs),
  },
});
