/** What a request for a growth checks before and after the controller has begun it. */
import { type CallContext, ownCall } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { describeGrowth, namePartitions } from "../../../base/topics/describe-growth.ts";
import { growthInProgress } from "../../../base/topics/growth.ts";
import type { ClusterView, TopicChange } from "../../../core/cluster/view.ts";
import { mapSome } from "../map-some.ts";
import type { TopicDescription } from "../request-types.ts";
import type { Routing } from "../routing.ts";

const CHECKS_AT_A_TIME = 64;

/**
 * Refuses a given fence beyond the end of its parent, for which readers would wait for ever.
 *
 * @throws QuireError INVALID_FIELD, the errors of the leaders, and those of a broker that is not the controller
 */
export async function checkGivenFences(
  { view, queuesAdmin, askFence }: Routing,
  topic: string,
  { partitions = 0, fences = [] }: TopicChange,
  context: CallContext,
): Promise<void> {
  queuesAdmin.controllerLeadership();
  const { topicId, partitions: from = 0 } = view.topic(topic) ?? {};
  // The controller refuses the other requests, or finds nothing to add.
  if (topicId === undefined || fences.length !== from || partitions <= from) return;
  const own = ownCall(() => context.remainingMs(), context.signal);
  const given = fences.map((expectedEnd, partition) => ({ partition, expectedEnd }));
  const check = async ({ partition, expectedEnd }: (typeof given)[number]): Promise<void> => {
    const { end } = await askFence({ topic, topicId, partition, partitions, mayWrite: false, expectedEnd }, own);
    if (end === expectedEnd) return;
    const description = `${topic}/${partition} ends at offset ${end}, before its fence ${expectedEnd}; copy its records first`;
    throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "fences", description }] });
  };
  await mapSome(given, CHECKS_AT_A_TIME, check, context.lane);
}

/** @throws QuireError NOT_READY, with what it waits for, if the growth to this number of partitions is in progress */
export function checkGrown(view: ClusterView, topic: TopicDescription, partitions: number): void {
  const growth = growthInProgress(topic);
  if (growth?.to !== partitions) return;
  const leaderless = topic.partitionStates.flatMap(({ partition, leader }) =>
    leader === undefined && growth.fences[partition % growth.from] === null ? partition : [],
  );
  const noLeader = `, because ${namePartitions(leaderless)} ${leaderless.length === 1 ? "has" : "have"} no leader`;
  const noController = view.controller === undefined ? ", because the cluster has no controller" : "";
  throw new QuireError(
    "NOT_READY",
    `topic ${topic.name} ${describeGrowth(growth)}${leaderless.length > 0 ? noLeader : noController}; ` +
      "the growth continues by itself, and the same request waits for it again",
    { details: { topic: topic.name }, retryAfterMs: 100 },
  );
}
