/** Checks and converts the requests on a Join stream, and the fields that Consume shares with them. */
import { QuireError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { Position } from "../core/broker/data-plane-port.ts";
import type { Owned } from "../core/broker/groups/member-session.ts";
import type { AssignmentStrategy, GroupSubscription } from "../core/cluster/group-info.ts";
import type { GroupEntry } from "../server/routing/enter-group.ts";
import type { JoinRequestEnter, OwnedPartitionMessage } from "../wire/generated/messages.ts";
import { AssignmentStrategyCode } from "../wire/messages/group-messages.ts";
import type { PositionMessage } from "../wire/messages/messages.ts";
import {
  count,
  filterField,
  groupName,
  integer,
  integerOr,
  memberIdField,
  partitionNumber,
  positionField,
  refuseField,
  topicName,
} from "./validate.ts";

const CLIENT_ID_LENGTH_MAX = 249;
/**
 * Twice the maximum number of partitions that a member can own, because the member may still be releasing as many
 * others.
 */
const HOLDING_MAX = 20_000;
const PATTERN = /^[A-Za-z0-9._*-]+$/;

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseEnter(enter: JoinRequestEnter): GroupEntry {
  return {
    ...parseMember(enter, "enter"),
    filter: enter.filter == null ? undefined : (filterField(enter.filter, "enter.filter")?.filter ?? null),
    holding: parseHolding(enter.holding, "enter.holding"),
    begin: parseBegin(enter.begin, "enter.begin"),
    commitsAhead: enter.commitsAhead,
  };
}

/** The fields that Join and Consume have in common. */
type MemberFields = Pick<
  JoinRequestEnter,
  "group" | "memberId" | "instanceId" | "clientId" | "sessionTimeoutMs" | "topics" | "pattern" | "strategy"
>;

/** `step` is the name of the field that contains the others. @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseMember(fields: MemberFields, step: string): Pick<GroupEntry, "group" | "member" | "strategy"> {
  const group = groupName(fields.group, `${step}.group`);
  const memberId = memberIdField(fields.memberId, `${step}.member_id`);
  const instanceId = fields.instanceId === "" ? "" : memberIdField(fields.instanceId, `${step}.instance_id`);
  const { clientId } = fields;
  if (clientId.length > CLIENT_ID_LENGTH_MAX)
    refuseField(`${step}.client_id`, `has ${clientId.length} characters`, `the limit is ${CLIENT_ID_LENGTH_MAX}`);
  const { groupSessionTimeoutMsMin: min, groupSessionTimeoutMsMax: max, groupSessionTimeoutMs } = limits;
  const sessionTimeoutMs = integerOr(
    fields.sessionTimeoutMs,
    `${step}.session_timeout_ms`,
    min,
    max,
    groupSessionTimeoutMs,
  );
  return {
    group,
    member: { memberId, instanceId, clientId, sessionTimeoutMs, ...parseSubscription(fields, step) },
    strategy: parseStrategy(fields.strategy, `${step}.strategy`),
  };
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseHolding(partitions: readonly OwnedPartitionMessage[], field: string): readonly Owned[] {
  count(partitions, field, 0, HOLDING_MAX);
  for (const [i, { topic, partition, generation }] of partitions.entries()) {
    topicName(topic, `${field}[${i}].topic`);
    partitionNumber(partition, `${field}[${i}].partition`);
    integer(generation, `${field}[${i}].generation`, 0, Number.MAX_SAFE_INTEGER);
  }
  return partitions;
}

/** @throws QuireError INVALID_FIELD */
export function parseBegin(begin: PositionMessage | null, field: string): Position | undefined {
  if (begin === null) return undefined;
  const position = positionField(begin, field);
  if (position.kind === "offset")
    refuseField(field, "is an offset", "set a name or a time, because each partition has its own offsets");
  return position;
}

/** Returns the topics sorted, so that equal subscriptions compare as equal. */
function parseSubscription({ topics, pattern }: MemberFields, step: string): GroupSubscription {
  if (topics.length > 0 && pattern !== "")
    refuseField(`${step}.pattern`, "is set together with topics", "subscribe by names or by a pattern, not by both");
  if (pattern !== "") {
    if (pattern.length > limits.topicNameLength)
      refuseField(`${step}.pattern`, `has ${pattern.length} characters`, `the limit is ${limits.topicNameLength}`);
    if (!PATTERN.test(pattern))
      refuseField(`${step}.pattern`, `is ${JSON.stringify(pattern)}`, "use A-Z a-z 0-9 . _ - and * for any characters");
    return { topics: [], pattern };
  }
  if (topics.length === 0) refuseField(`${step}.topics`, "is empty, and so is the pattern", "set one of them");
  count(topics, `${step}.topics`, 1, limits.topicsPerSubscription);
  const names = topics.map((name, i) => topicName(name, `${step}.topics[${i}]`)).sort();
  const twice = names.find((name, i) => name === names[i + 1]);
  if (twice !== undefined) refuseField(`${step}.topics`, `names ${twice} twice`, "name each topic once");
  return { topics: names, pattern: "" };
}

function parseStrategy(code: number, field: string): AssignmentStrategy | undefined {
  switch (code) {
    case AssignmentStrategyCode.unspecified:
      return undefined;
    case AssignmentStrategyCode.range:
      return "range";
    case AssignmentStrategyCode.uniform:
      return "uniform";
    case AssignmentStrategyCode.sticky:
      return "sticky";
    default:
      return refuseField(
        field,
        `is ${code}, which this broker does not know`,
        "use 1 (range), 2 (uniform) or 3 (sticky), or do not set it",
      );
  }
}

export const notEntered = (): QuireError =>
  new QuireError("INVALID_FIELD", "enter is missing; it must be the first message on a stream", {
    fields: [{ field: "step", description: "must be enter in the first message" }],
  });

export const enteredTwice = (): QuireError =>
  new QuireError("INVALID_FIELD", "enter was sent twice on one stream; open another stream for another subscription", {
    fields: [{ field: "enter", description: "can be sent only once" }],
  });
