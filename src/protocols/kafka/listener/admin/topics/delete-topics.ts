import { maySee } from "../../../../../base/call-context.ts";
import { checkTopicName } from "../../../../../base/names.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { checkReady, deleteTopic } from "../../../../../server/routing/topics.ts";
import { ZERO_UUID } from "../../../protocol/empty-values.ts";
import type {
  DeletableTopicResult,
  DeleteTopicState,
  DeleteTopicsRequest,
  DeleteTopicsResponse,
} from "../../../protocol/generated/delete-topics.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, need, refuseRepeated } from "../admin-steps.ts";
import { refuse, SUCCESS, shortened } from "../refusal.ts";
import { topicOutcomeOf } from "./topic-outcome.ts";

export async function deleteTopics(
  edge: KafkaEdge,
  request: DeleteTopicsRequest,
  call: KafkaCall,
): Promise<DeleteTopicsResponse> {
  const topics = [...request.topics, ...request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }))];
  checkCount(topics.length, "topics");
  const namesById = new Map(
    topics.some(({ name }) => name === null)
      ? edge.routing.view.topics().map(({ topicId, name }) => [topicId, name])
      : [],
  );
  // A topic can also be repeated as its name and its id.
  const named = distinct(topics, ({ name, topicId }) => name ?? namesById.get(topicId) ?? ` ${topicId}`);
  const responses = await answerEach(
    call,
    named,
    async ({ item: topic, isRepeated }): Promise<DeletableTopicResult> => {
      try {
        if (isRepeated) refuseRepeated(topic.name ?? topic.topicId);
        if ((topic.name === null) === (topic.topicId === ZERO_UUID))
          refuse("INVALID_REQUEST", "name a topic either by its name or by its id");
        const name = topic.name ?? (await nameOf(edge, topic, namesById, call));
        await need(call, "delete", "topic", name);
        const topicId = edge.routing.view.topic(name)?.topicId ?? topic.topicId;
        await audited(call, { name: shortened(name) }, async () => {
          checkTopicName(name);
          await deleteTopic(edge.routing, name, call, topic.name === null ? topic.topicId : undefined);
        });
        return { name, topicId, ...SUCCESS };
      } catch (thrown) {
        return { ...topic, ...topicOutcomeOf(thrown) };
      }
    },
  );
  return { responses };
}

/** A refusal does not reveal the name to a user who may not describe the topic. */
async function nameOf(
  { routing: { view } }: KafkaEdge,
  { topicId }: DeleteTopicState,
  names: ReadonlyMap<string, string>,
  call: KafkaCall,
): Promise<string> {
  checkReady(view);
  // The view of another broker may lack a new topic.
  if (view.controller !== view.self)
    refuse("NOT_CONTROLLER", "only the controller deletes a topic by its id; send the request there");
  const name = names.get(topicId) ?? refuse("UNKNOWN_TOPIC_ID", `no topic has the id ${topicId}`);
  if (maySee(call, "topic", name) || (await call.may("delete", "topic", name))) return name;
  return refuse(
    "TOPIC_AUTHORIZATION_FAILED",
    `user ${call.caller.principal} may not delete the topic with the id ${topicId}`,
  );
}
