/** Answers ConsumerGroupHeartbeat. */

import { hostOf } from "../../../../base/address.ts";
import { maySee } from "../../../../base/call-context.ts";
import { kafkaGroupSubscription } from "../../../../base/connections/subscription-log.ts";
import { kafkaGroupLimits, limits } from "../../../../base/limits.ts";
import type { Sliced } from "../../../../base/scheduler/sliced.ts";
import { isCompanion } from "../../../../base/topics/companion-topic.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type {
  ConsumerGroupHeartbeatRequest as Request,
  ConsumerGroupHeartbeatResponse as Response,
} from "../../protocol/generated/consumer-group-heartbeat.ts";
import { ASSIGNORS, AWAY, JOIN, type Profile } from "../../state/groups/consumer/consumer-group.ts";
import { ConsumerMembership } from "../../state/groups/consumer/consumer-membership.ts";
import { partitionSet } from "../../state/groups/consumer/partition-set.ts";
import type { Refusal } from "../../state/groups/kafka-groups-port.ts";
import { kafkaGroupsOf } from "../../state/groups/local-kafka-groups.ts";
import type { KafkaCall } from "../server/api.ts";
import { checkPattern, type TopicPatterns } from "./topic-patterns.ts";

const TOPICS_MAX = 10_000;
/** A group with more partitions would exceed `kafkaGroupLimits.memberBytesPerGroup`. */
const PARTITIONS_MAX = 250_000;

const refuse = (code: keyof typeof ErrorCode, errorMessage: string | null = null): Response => ({
  errorCode: ErrorCode[code],
  errorMessage,
});

/** @throws QuireError if this broker cannot answer for the group */
export async function answerHeartbeat(
  routing: Routing,
  patterns: TopicPatterns,
  request: Request,
  call: KafkaCall,
): Promise<Response> {
  const refusal =
    checkFields(request, call.version) ?? (await checkPermissions(request, call)) ?? checkChoices(request);
  if (refusal !== undefined) return refusal;
  const membership = membershipOf(routing, request);
  if ("refusal" in membership) return refuse(membership.refusal, membership.message);
  function* match(pattern: string): Sliced<readonly string[]> {
    return (yield* patterns.match(pattern, routing.view.topics())).filter(
      (name) => !isCompanion(name) && maySee(call, "topic", name),
    );
  }
  const memberId = request.memberId === "" ? routing.random.uuid() : request.memberId;
  const listed = request.topicPartitions ?? (request.memberEpoch === JOIN ? [] : undefined);
  const owned = listed && partitionSet(listed.map(({ topicId, partitions }) => [topicId, partitions]));
  const answer = await membership.heartbeat({
    memberId,
    epoch: request.memberEpoch,
    owned,
    profile: profileOf(request, call),
    match,
  });
  if ("refusal" in answer) return refuse(answer.refusal, answer.message);
  call.subscriptions?.touch(kafkaGroupSubscription(request.groupId));
  const { epoch, assigned, intervalMs } = answer;
  const topicPartitions =
    assigned && Object.entries(assigned).map(([topicId, partitions]) => ({ topicId, partitions }));
  return {
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: intervalMs,
    assignment: topicPartitions === undefined ? null : { topicPartitions },
  };
}

function membershipOf({ dataPlane }: Routing, { groupId, memberEpoch }: Request): ConsumerMembership | Refusal {
  const coordinator = kafkaGroupsOf(dataPlane).of(groupId);
  if (memberEpoch !== JOIN) {
    const known = coordinator.membership(groupId);
    return known instanceof ConsumerMembership
      ? known
      : { refusal: "UNKNOWN_MEMBER_ID", message: "the group has no such member; join again" };
  }
  const opened = coordinator.open(groupId, "consumer", ConsumerMembership);
  // Kafka gives this code if the migration of live groups is disabled.
  return "refusal" in opened && opened.refusal === "INCONSISTENT_GROUP_PROTOCOL"
    ? { ...opened, refusal: "GROUP_ID_NOT_FOUND" }
    : opened;
}

function profileOf(request: Request, { clientId, caller }: KafkaCall): Partial<Profile> {
  const {
    instanceId,
    rackId,
    rebalanceTimeoutMs,
    subscribedTopicNames: topics,
    subscribedTopicRegex: pattern,
    serverAssignor,
  } = request;
  const assignor = ASSIGNORS.find((name) => name === serverAssignor);
  return {
    clientId: clientId.slice(0, kafkaGroupLimits.idBytes),
    clientHost: hostOf(caller.address),
    user: [caller.principal ?? "", ...(caller.roles ?? [])].join(" "),
    ...(instanceId !== null && { instanceId }),
    ...(rackId !== null && { rackId }),
    ...(rebalanceTimeoutMs >= 0 && { rebalanceTimeoutMs }),
    ...(topics !== null && { topics: [...new Set(topics)].sort() }),
    ...(pattern !== null && { pattern }),
    ...(assignor !== undefined && { assignor }),
  };
}

function checkFields(request: Request, version: number): Response | undefined {
  const problem = missingField(request, version) ?? oversizedField(request);
  return problem === undefined ? undefined : refuse("INVALID_REQUEST", problem);
}

function missingField(request: Request, version: number): string | undefined {
  const { groupId, memberId, memberEpoch, instanceId } = request;
  if (groupId === "") return "the group id is empty";
  if (memberId === "" && (version > 0 || memberEpoch !== JOIN)) return "the member id is empty";
  if (instanceId === "") return "the instance id is empty; leave it out for a member that is not static";
  if (memberEpoch < AWAY) return `the member epoch is ${memberEpoch}; the lowest is ${AWAY}`;
  if (memberEpoch === AWAY && instanceId === null) return `only a static member can leave with epoch ${AWAY}`;
  if (memberEpoch !== JOIN) return undefined;
  if (request.rebalanceTimeoutMs < 0) return "a member that joins must name its rebalance timeout";
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null)
    return "a member that joins must name topics or a regular expression";
  return request.topicPartitions?.some(({ partitions }) => partitions.length > 0)
    ? "a member that joins must own no partitions"
    : undefined;
}

function oversizedField({
  memberId,
  instanceId,
  rackId,
  subscribedTopicNames,
  topicPartitions,
}: Request): string | undefined {
  const { idBytes } = kafkaGroupLimits;
  const topics = subscribedTopicNames ?? [];
  const sizes = [
    ["bytes in the member id", Buffer.byteLength(memberId), idBytes],
    ["bytes in the instance id", Buffer.byteLength(instanceId ?? ""), idBytes],
    ["bytes in the rack id", Buffer.byteLength(rackId ?? ""), idBytes],
    ["subscribed topics", topics.length, TOPICS_MAX],
    [
      "characters in the name of a topic",
      topics.reduce((max, { length }) => Math.max(max, length), 0),
      limits.topicNameLength,
    ],
    [
      "owned partitions",
      (topicPartitions ?? []).reduce((sum, { partitions }) => sum + partitions.length, 0),
      PARTITIONS_MAX,
    ],
  ] as const;
  const found = sizes.find(([, size, limit]) => size > limit);
  return found && `the request has ${found[1]} ${found[0]}; the limit is ${found[2]}`;
}

async function checkPermissions(
  { groupId, subscribedTopicNames }: Request,
  call: KafkaCall,
): Promise<Response | undefined> {
  if (call.permissions === undefined) return undefined;
  if (!(await call.may("read", "group", groupId)))
    return refuse("GROUP_AUTHORIZATION_FAILED", "the user lacks the permission to read the group");
  for (const topic of subscribedTopicNames ?? []) {
    if (!(await call.may("describe", "topic", topic)))
      return refuse("TOPIC_AUTHORIZATION_FAILED", `the user lacks the permission to describe topic ${topic}`);
  }
  return undefined;
}

function checkChoices({ serverAssignor, subscribedTopicRegex }: Request): Response | undefined {
  if (serverAssignor !== null && !ASSIGNORS.some((name) => name === serverAssignor))
    return refuse(
      "UNSUPPORTED_ASSIGNOR",
      `there is no assignor ${serverAssignor.slice(0, 100)}; set group.remote.assignor to ${ASSIGNORS.join(" or ")}`,
    );
  const problem = subscribedTopicRegex ? checkPattern(subscribedTopicRegex) : undefined;
  return problem === undefined ? undefined : refuse("INVALID_REGULAR_EXPRESSION", problem);
}
