import { checkOwnedTopicChange } from "../../../../../base/queues/served-queue-guards.ts";
import { checkChosenPlacements } from "../../../../../core/cluster/controller/check-chosen-placements.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { queueOwning } from "../../../../../server/routing/owner-permissions.ts";
import { updateTopic } from "../../../../../server/routing/topics.ts";
import type {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
  CreatePartitionsTopic,
} from "../../../protocol/generated/create-partitions.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, refuseRepeated } from "../admin-steps.ts";
import { needToAlter } from "../finer-rights.ts";
import { refuse, SUCCESS, shortened } from "../refusal.ts";
import { topicOutcomeOf } from "./topic-outcome.ts";
import { checkPartitionCount, placementsOf } from "./topic-request.ts";
import { userTopic } from "./user-topic.ts";

export async function createPartitions(
  edge: KafkaEdge,
  { topics, validateOnly }: CreatePartitionsRequest,
  call: KafkaCall,
): Promise<CreatePartitionsResponse> {
  checkCount(topics.length, "topics");
  const named = distinct(topics, ({ name }) => name);
  const results = await answerEach(call, named, async ({ item: topic, isRepeated }) => {
    const { name, count } = topic;
    try {
      if (isRepeated) refuseRepeated(name);
      const changing = await needToAlter(call, "add-partitions", { resource: "topic", name });
      await audited(call, validateOnly ? undefined : { topic: { name: shortened(name), partitions: count } }, () =>
        grow(edge, topic, validateOnly, changing),
      );
      return { name, ...SUCCESS };
    } catch (thrown) {
      return { name, ...topicOutcomeOf(thrown) };
    }
  });
  return { results };
}

async function grow(
  { routing }: KafkaEdge,
  { name, count, assignments }: CreatePartitionsTopic,
  validateOnly: boolean,
  call: KafkaCall,
): Promise<void> {
  const { partitions, replicas } = await userTopic(routing, name, call);
  if (count <= partitions)
    refuse(
      "INVALID_PARTITIONS",
      `topic ${name} already has ${partitions} partitions; ask for more than that, not for ${count}`,
    );
  checkPartitionCount(count);
  // kafkajs and sarama send an empty list in place of null.
  const placements = assignments === null || assignments.length === 0 ? undefined : placementsOf(assignments);
  if (placements !== undefined)
    checkChosenPlacements(placements, { partitions: count - partitions, replicas }, routing.view);
  if (validateOnly) checkOwnedTopicChange(queueOwning(routing.view, name), { name, partitions }, { partitions: count });
  else await updateTopic(routing, name, { partitions: count, ...(placements && { placements }) }, call);
}
