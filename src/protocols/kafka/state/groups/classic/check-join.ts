/** The checks of a JoinGroup request that change nothing. */
import { kafkaGroupLimits } from "../../../../../base/limits.ts";
import type { Refusal } from "../kafka-groups-port.ts";
import type { JoinRequest } from "./classic-port.ts";
import { profileBytes, type Roster } from "./roster.ts";

const { idBytes, memberBytesPerGroup, membersPerGroup, protocolsPerMember, sessionTimeoutMsMax, sessionTimeoutMsMin } =
  kafkaGroupLimits;

/** Checks the request alone, before it creates a group. */
export function checkJoinRequest({
  sessionTimeoutMs,
  instanceId,
  protocolType,
  protocols,
}: JoinRequest): Refusal | undefined {
  if (sessionTimeoutMs < sessionTimeoutMsMin || sessionTimeoutMs > sessionTimeoutMsMax) {
    const message = `session.timeout.ms is ${sessionTimeoutMs}; it must be from ${sessionTimeoutMsMin} to ${sessionTimeoutMsMax}`;
    return { refusal: "INVALID_SESSION_TIMEOUT", message };
  }
  if (protocolType === "" || protocols.length === 0 || protocols.length > protocolsPerMember) {
    const message =
      `the member names ${protocols.length} protocols; ` +
      `it must name a protocol type and 1 to ${protocolsPerMember} protocols`;
    return { refusal: "INCONSISTENT_GROUP_PROTOCOL", message };
  }
  const longest = Math.max(
    ...[instanceId ?? "", protocolType, ...protocols.map(({ name }) => name)].map((text) => Buffer.byteLength(text)),
  );
  if (longest <= idBytes) return undefined;
  return {
    refusal: "INVALID_REQUEST",
    message: `an instance id or the name of a protocol has ${longest} bytes; the limit is ${idBytes}`,
  };
}

/** Returns the number of bytes by which the request lets the group grow. */
export function joinGrowth(roster: Roster, request: JoinRequest): number {
  const known = roster.ofInstance(request.instanceId) ?? roster.get(request.memberId);
  return profileBytes(request) - (known === undefined ? 0 : profileBytes(known.profile));
}

/** Checks whether the member fits to the others, and into the group. */
export function checkJoin(roster: Roster, protocolType: string, request: JoinRequest): Refusal | undefined {
  if (roster.size > 0 && (request.protocolType !== protocolType || roster.common(request.protocols).length === 0)) {
    const names = request.protocols.map(({ name }) => name).join(", ");
    const message =
      `the members of the group (${protocolType}) share none of this member's protocols (${request.protocolType}: ` +
      `${names}); add one of theirs`;
    return { refusal: "INCONSISTENT_GROUP_PROTOCOL", message };
  }
  const isNew = request.memberId === "" && roster.ofInstance(request.instanceId) === undefined;
  if (isNew && roster.size + roster.expected.size >= membersPerGroup) {
    return {
      refusal: "GROUP_MAX_SIZE_REACHED",
      message: `the group has ${membersPerGroup} members, which is the limit; divide its topics among several groups`,
    };
  }
  return checkGroupBytes(roster, joinGrowth(roster, request));
}

export function checkGroupBytes(roster: Roster, growth: number): Refusal | undefined {
  const bytes = roster.bytes + growth;
  if (growth <= 0 || bytes <= memberBytesPerGroup) return undefined;
  const message =
    `the subscriptions and assignments of the group would take ${bytes} bytes; ` +
    `the limit is ${memberBytesPerGroup}; divide its topics among several groups`;
  return { refusal: "GROUP_MAX_SIZE_REACHED", message };
}
