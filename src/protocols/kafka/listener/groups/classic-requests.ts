/** JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */

import { hostOf } from "../../../../base/address.ts";
import { kafkaGroupSubscription } from "../../../../base/connections/subscription-log.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "../../protocol/generated/heartbeat.ts";
import type { JoinGroupRequest, JoinGroupResponse } from "../../protocol/generated/join-group.ts";
import type { LeaveGroupRequest, LeaveGroupResponse } from "../../protocol/generated/leave-group.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../protocol/generated/sync-group.ts";
import { checkJoinRequest } from "../../state/groups/classic/check-join.ts";
import { ClassicMembership } from "../../state/groups/classic/classic-membership.ts";
import type { JoinAnswer, JoinRequest, MemberName } from "../../state/groups/classic/classic-port.ts";
import { ConsumerMembership } from "../../state/groups/consumer/consumer-membership.ts";
import { checkGroupId } from "../../state/groups/group-refusals.ts";
import type { KafkaGroupCoordinator } from "../../state/groups/kafka-group-coordinator.ts";
import type { Refusal } from "../../state/groups/kafka-groups-port.ts";
import type { KafkaCall } from "../server/api.ts";
import type { GroupEdge } from "./group-edge.ts";

/** The first versions of JoinGroup and LeaveGroup with a feature. */
const FROM = { memberIdRequired: 4, nullProtocol: 7, skipAssignment: 9, severalLeave: 3 } as const;

export function joinGroup(edge: GroupEdge, request: JoinGroupRequest, call: KafkaCall): Promise<JoinGroupResponse> {
  const { groupId } = request;
  const protocolName = call.version >= FROM.nullProtocol ? null : "";
  const refuse = (errorCode: number, memberId = request.memberId): JoinGroupResponse => ({
    errorCode,
    generationId: -1,
    protocolName,
    memberId,
  });
  return edge.withGroup(call, { operation: "read", groupId }, refuse, async (coordinator) => {
    const answer = await whileConnected(call, join(coordinator, groupId, toJoinRequest(request, call)));
    if ("refusal" in answer)
      return refuse(edge.codeOf(groupId, answer), "memberId" in answer ? answer.memberId : undefined);
    call.subscriptions?.touch(kafkaGroupSubscription(groupId));
    const { memberId, generation, protocolType, protocol, leader, skipAssignment } = answer;
    const members = answer.members.map((each) => ({
      memberId: each.memberId,
      groupInstanceId: each.instanceId,
      metadata: Buffer.from(each.metadata, "base64"),
    }));
    return {
      generationId: generation,
      protocolType,
      protocolName: protocol,
      leader,
      skipAssignment,
      memberId,
      members,
    };
  });
}

export function syncGroup(edge: GroupEdge, request: SyncGroupRequest, call: KafkaCall): Promise<SyncGroupResponse> {
  const {
    groupId,
    memberId,
    groupInstanceId: instanceId,
    generationId: generation,
    protocolType,
    protocolName: protocol,
  } = request;
  return edge.withGroup<SyncGroupResponse>(call, { operation: "read", groupId }, refuseMember, async (coordinator) => {
    const group = classicGroupOf(coordinator, groupId);
    if ("refusal" in group) return { errorCode: edge.codeOf(groupId, group) };
    const assignments = new Map(request.assignments.map((each) => [each.memberId, each.assignment.toString("base64")]));
    const answer = await whileConnected(
      call,
      group.sync({ memberId, instanceId, generation, protocolType, protocol, assignments }),
    );
    if ("refusal" in answer) return { errorCode: edge.codeOf(groupId, answer) };
    return {
      protocolType: answer.protocolType,
      protocolName: answer.protocol,
      assignment: Buffer.from(answer.assignment, "base64"),
    };
  });
}

export function heartbeat(edge: GroupEdge, request: HeartbeatRequest, call: KafkaCall): Promise<HeartbeatResponse> {
  const { groupId, memberId, groupInstanceId: instanceId, generationId: generation } = request;
  return edge.withGroup(call, { operation: "read", groupId }, refuseMember, (coordinator) => {
    const group = classicGroupOf(coordinator, groupId);
    if (!("refusal" in group)) call.subscriptions?.touch(kafkaGroupSubscription(groupId));
    return {
      errorCode: edge.codeOf(
        groupId,
        "refusal" in group ? group : group.heartbeat({ memberId, instanceId, generation }),
      ),
    };
  });
}

export function leaveGroup(edge: GroupEdge, request: LeaveGroupRequest, call: KafkaCall): Promise<LeaveGroupResponse> {
  const { groupId } = request;
  const hasSeveral = call.version >= FROM.severalLeave;
  const leaving = hasSeveral ? request.members : [{ memberId: request.memberId, groupInstanceId: null }];
  const refuse = (errorCode: number): LeaveGroupResponse => ({ errorCode });
  return edge.withGroup(call, { operation: "read", groupId }, refuse, async (coordinator) => {
    const names = leaving.map(({ memberId, groupInstanceId }) => ({ memberId, instanceId: groupInstanceId }));
    const outcomes = await leave(coordinator, groupId, names);
    if ("refusal" in outcomes) return refuse(edge.codeOf(groupId, outcomes));
    const codes = outcomes.map((outcome) => edge.codeOf(groupId, outcome));
    if (!hasSeveral) return { errorCode: codes[0] };
    return {
      members: leaving.map(({ memberId, groupInstanceId }, at) => ({
        memberId,
        groupInstanceId,
        errorCode: codes[at],
      })),
    };
  });
}

function toJoinRequest(request: JoinGroupRequest, { version, clientId, caller }: KafkaCall): JoinRequest {
  const { memberId, groupInstanceId, sessionTimeoutMs, rebalanceTimeoutMs, protocolType, protocols } = request;
  return {
    memberId,
    instanceId: groupInstanceId,
    clientId,
    clientHost: hostOf(caller.address),
    sessionTimeoutMs,
    // Version 0 has one timeout for both.
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    protocolType,
    protocols: protocols.map(({ name, metadata }) => ({ name, metadata: metadata.toString("base64") })),
    takesIdFirst: version >= FROM.memberIdRequired,
    canSkipAssignment: version >= FROM.skipAssignment,
  };
}

async function join(coordinator: KafkaGroupCoordinator, groupId: string, request: JoinRequest): Promise<JoinAnswer> {
  const isNew = request.memberId === "";
  const group =
    checkGroupId(groupId) ??
    checkJoinRequest(request) ??
    (isNew ? coordinator.open(groupId, "classic", ClassicMembership) : classicGroupOf(coordinator, groupId));
  return "refusal" in group ? group : await group.join(request);
}

/** Administrators use this request for the members of both protocols. */
async function leave(
  coordinator: KafkaGroupCoordinator,
  groupId: string,
  names: readonly MemberName[],
): Promise<(Refusal | undefined)[] | Refusal> {
  const membership = coordinator.membership(groupId);
  const group = membership instanceof ConsumerMembership ? membership : classicGroupOf(coordinator, groupId);
  return "refusal" in group ? names.map(() => group) : await group.leave(names);
}

function classicGroupOf(coordinator: KafkaGroupCoordinator, groupId: string): ClassicMembership | Refusal {
  const group = coordinator.membership(groupId);
  return group instanceof ClassicMembership ? group : (checkGroupId(groupId) ?? { refusal: "UNKNOWN_MEMBER_ID" });
}

/** Clients do not expect COORDINATOR_LOAD_IN_PROGRESS after SyncGroup or Heartbeat. */
const refuseMember = (errorCode: number): { readonly errorCode: number } => ({
  errorCode: errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NOT_COORDINATOR : errorCode,
});

/**
 * A rebalance can take minutes, and must not hold up a listener that stops. As in Kafka, a member stays in its group
 * when its connection closes.
 */
function whileConnected<Answer>({ signal }: KafkaCall, answer: Promise<Answer>): Promise<Answer | Refusal> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => resolve({ refusal: "NOT_COORDINATOR" });
    if (signal.aborted) giveUp();
    else signal.addEventListener("abort", giveUp, { once: true });
    void answer.then(resolve, reject).finally(() => signal.removeEventListener("abort", giveUp));
  });
}
