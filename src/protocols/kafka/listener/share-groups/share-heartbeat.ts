/** Answers ShareGroupHeartbeat, and creates the queue groups of new subscriptions. */
import { createHash } from "node:crypto";
import { hostOf } from "../../../../base/address.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { kafkaGroupLimits } from "../../../../base/limits.ts";
import { isTopicName } from "../../../../base/names.ts";
import { startAgeMs } from "../../../../base/queues/share-settings.ts";
import { listOffsets } from "../../../../server/routing/list-offsets.ts";
import { allAnswered } from "../../../../server/routing/queues/ask-partitions.ts";
import { configureQueue } from "../../../../server/routing/queues/queue-groups.ts";
import { newestShareSettings, shareSettingsOf } from "../../../../server/routing/queues/share-settings.ts";
import type { OffsetQuery } from "../../../../server/routing/request-types.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type {
  ShareGroupHeartbeatRequest as Request,
  ShareGroupHeartbeatResponse as Response,
} from "../../protocol/generated/share-group-heartbeat.ts";
import { refuse } from "../admin/refusal.ts";
import type { KafkaCall } from "../server/api.ts";
import {
  checkGroup,
  checkNoConsumerGroup,
  needJobs,
  type QueueName,
  queueDefaults,
  queueGroupOf,
  workerOf,
} from "./share-group.ts";
import { ShareMembers } from "./share-members.ts";

const JOIN = 0;
const LEAVE = -1;
const TOPICS_MAX = 1_000;
/** The number of queue groups that one heartbeat creates, and its time for them. */
const CREATIONS_MAX = 16;
const CREATION_MS = 5_000;
/** The interval while a subscribed topic is not assigned. */
const PENDING_MS = 500;

export async function shareHeartbeat(routing: Routing, request: Request, call: KafkaCall): Promise<Response> {
  const { groupId: name, memberId, memberEpoch, subscribedTopicNames } = request;
  await checkGroup(routing, name, "read", call);
  const worker = workerOf(memberId, call);
  const members = ShareMembers.at(routing, name);
  if (memberEpoch === LEAVE) {
    members.delete(name, worker);
    return { memberId, memberEpoch };
  }
  const known = members.of(name).get(worker);
  checkFields(request, known?.epoch);
  if (memberEpoch === JOIN) checkNoConsumerGroup(routing, name);
  const topics = [...new Set(subscribedTopicNames ?? known?.topics)].filter(isTopicName).sort();
  for (const topic of topics) await needJobs(call, "read", { topic, name });
  await createMissing(routing, name, topics, call);

  const topicPartitions = assignmentOf(routing, name, topics);
  const assignmentDigest = createHash("sha256")
    .update(topicPartitions.map(({ topicId, partitions }) => `${topicId} ${partitions.length}`).join())
    .digest("base64");
  const epoch = (known?.epoch ?? 0) + Number(assignmentDigest !== known?.assignmentDigest);
  const { heartbeatMs, sessionMs } = shareSettingsOf(routing, name);
  members.set(name, worker, {
    memberId,
    rackId: request.rackId ?? known?.rackId ?? null,
    clientId: call.clientId.slice(0, kafkaGroupLimits.idBytes),
    clientHost: hostOf(call.caller.address),
    topics,
    epoch,
    assignmentDigest,
    expiresMs: routing.clock.monotonicMs() + sessionMs,
  });
  const assignment = epoch === memberEpoch && subscribedTopicNames === null ? null : { topicPartitions };
  return {
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: topicPartitions.length < topics.length ? PENDING_MS : heartbeatMs,
    assignment,
  };
}

/** A member gets all partitions of each subscribed topic that has the queue group. */
export function assignmentOf(routing: Routing, name: string, topics: readonly string[]) {
  return topics.flatMap((topic) => {
    const info = queueGroupOf(routing, { topic, name }) && routing.view.topic(topic);
    return info === undefined
      ? []
      : { topicId: info.topicId, topicName: topic, partitions: info.assignments.map(({ partition }) => partition) };
  });
}

/** An earlier epoch is accepted: its member has missed a response, and gets the assignment again. */
function checkFields({ memberEpoch, subscribedTopicNames }: Request, knownEpoch: number | undefined): void {
  const count = subscribedTopicNames?.length ?? 0;
  if (count > TOPICS_MAX)
    refuse("INVALID_REQUEST", `the member subscribes to ${count} topics; the limit is ${TOPICS_MAX}`);
  if (memberEpoch < LEAVE) refuse("INVALID_REQUEST", `the member epoch is ${memberEpoch}; the lowest is ${LEAVE}`);
  if (memberEpoch === JOIN && count === 0) refuse("INVALID_REQUEST", "a member that joins must name its topics");
  if (memberEpoch === JOIN) return;
  if (knownEpoch === undefined) refuse("UNKNOWN_MEMBER_ID", "the group has no such member; join again");
  if (memberEpoch > knownEpoch)
    refuse("FENCED_MEMBER_EPOCH", `the member epoch is ${memberEpoch} instead of ${knownEpoch}; join again`);
}

/** After a temporary error, the member works on its other topics, and its next heartbeat tries again. */
async function createMissing(
  routing: Routing,
  name: string,
  topics: readonly string[],
  call: KafkaCall,
): Promise<void> {
  const missing = topics.filter(
    (topic) => routing.view.topic(topic) !== undefined && queueGroupOf(routing, { topic, name }) === undefined,
  );
  const soon = { ...call, remainingMs: countdown(routing.clock, CREATION_MS) };
  const outcomes = await Promise.allSettled(
    missing.slice(0, CREATIONS_MAX).map((topic) => createQueueGroup(routing, { topic, name }, soon)),
  );
  for (const outcome of outcomes) {
    if (outcome.status === "fulfilled") continue;
    const error: unknown = outcome.reason;
    if (!(error instanceof QuireError) || error.reason === "PERMISSION_DENIED" || error.reason === "INTERNAL")
      throw error;
    if (
      error.reason === "QUOTA_EXCEEDED" ||
      error.reason === "GROUP_KIND_MISMATCH" ||
      error.status === "INVALID_ARGUMENT"
    )
      refuse("INVALID_REQUEST", error.message);
  }
}

async function createQueueGroup(routing: Routing, { topic, name }: QueueName, call: KafkaCall): Promise<void> {
  // With outdated settings, the group could skip records for good.
  const settings = await newestShareSettings(routing, name, call);
  const start = startAgeMs(settings.start) !== undefined && {
    startOffsets: await startOffsetsOf(routing, { topic, name }, call),
  };
  const create = settings.start === "latest" ? "latest" : "earliest";
  const { amqp } = await configureQueue(
    routing,
    { topic, name, create, settings: {}, defaults: queueDefaults(settings), isShare: true, ...start },
    call,
  );
  if (amqp !== undefined) refuse("INVALID_REQUEST", `group ${name} serves an AMQP queue; choose another group.id`);
}

/** Returns the offset at which `share.auto.offset.reset` would begin each partition now. */
export async function startOffsetsOf(routing: Routing, { topic, name }: QueueName, call: KafkaCall): Promise<number[]> {
  const { start } = shareSettingsOf(routing, name);
  const ageMs = startAgeMs(start);
  const position: OffsetQuery["position"] =
    ageMs === undefined
      ? { kind: start === "latest" ? "latest" : "earliest" }
      : { kind: "timestamp", timestampMs: Math.max(0, Math.floor(routing.time.now().latestMs - ageMs)) };
  const queries = (routing.view.topic(topic)?.assignments ?? []).map(({ partition }) => ({
    topic,
    partition,
    position,
  }));
  return allAnswered(await listOffsets(routing, queries, call)).map(({ offset }) => offset);
}
