/** Checks and converts the requests on a Join stream. */
import { QuireError } from "../base/errors.js";
import { limits } from "../base/limits.js";
import type { Position } from "../core/broker/data-plane-port.js";
import type { Owned } from "../core/broker/groups/member-session.js";
import type { AssignmentStrategy, GroupSubscription } from "../core/cluster/group-info.js";
import type { GroupEntry } from "../server/routing/enter-group.js";
import type { JoinRequestEnter, OwnedPartitionMessage } from "../wire/generated/messages.js";
import { AssignmentStrategyCode } from "../wire/messages/group-messages.js";
import type { PositionMessage } from "../wire/messages/messages.js";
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
} from "./validate.js";

const CLIENT_ID_LENGTH_MAX = 249;
/**
 * Twice the maximum number of partitions that a member can own, because the member may still be releasing as many
 * others.
 */
const HOLDING_MAX = 20_000;
const PATTERN = /^[A-Za-z0-9._*-]+$/;

/** @throws QuireError INVALID_FIELD, INVALID_NAME, FEATURE_LEVEL_UNSUPPORTED */
export function parseEnter(enter: JoinRequestEnter, featureLevel: number): GroupEntry {
  const group = groupName(enter.group, "enter.group");
  const memberId = memberIdField(enter.memberId, "enter.member_id");
  const instanceId = enter.instanceId === "" ? "" : memberIdField(enter.instanceId, "enter.instance_id");
  const { clientId } = enter;
  if (clientId.length > CLIENT_ID_LENGTH_MAX)
    refuseField("enter.client_id", `has ${clientId.length} characters`, `the limit is ${CLIENT_ID_LENGTH_MAX}`);
  const { groupSessionTimeoutMsMin: min, groupSessionTimeoutMsMax: max, groupSessionTimeoutMs } = limits;
  const sessionTimeoutMs = integerOr(
    enter.sessionTimeoutMs,
    "enter.session_timeout_ms",
    min,
    max,
    groupSessionTimeoutMs,
  );
  return {
    group,
    member: { memberId, instanceId, clientId, sessionTimeoutMs, ...parseSubscription(enter) },
    strategy: parseStrategy(enter.strategy),
    filter:
      enter.filter == null ? undefined : (filterField(enter.filter, "enter.filter", featureLevel)?.filter ?? null),
    holding: parseHolding(enter.holding, "enter.holding"),
    begin: parseBegin(enter.begin),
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

function parseBegin(begin: PositionMessage | null): Position | undefined {
  if (begin === null) return undefined;
  const position = positionField(begin, "enter.begin");
  if (position.kind === "offset")
    refuseField("enter.begin", "is an offset", "set a name or a time, because each partition has its own offsets");
  return position;
}

/** Returns the topics sorted, so that equal subscriptions compare as equal. */
function parseSubscription({ topics, pattern }: JoinRequestEnter): GroupSubscription {
  if (topics.length > 0 && pattern !== "")
    refuseField("enter.pattern", "is set together with topics", "subscribe by names or by a pattern, not by both");
  if (pattern !== "") {
    if (pattern.length > limits.topicNameLength)
      refuseField("enter.pattern", `has ${pattern.length} characters`, `the limit is ${limits.topicNameLength}`);
    if (!PATTERN.test(pattern))
      refuseField("enter.pattern", `is ${JSON.stringify(pattern)}`, "use A-Z a-z 0-9 . _ - and * for any characters");
    return { topics: [], pattern };
  }
  if (topics.length === 0) refuseField("enter.topics", "is empty, and so is the pattern", "set one of them");
  count(topics, "enter.topics", 1, limits.topicsPerSubscription);
  const names = topics.map((name, i) => topicName(name, `enter.topics[${i}]`)).sort();
  const twice = names.find((name, i) => name === names[i + 1]);
  if (twice !== undefined) refuseField("enter.topics", `names ${twice} twice`, "name each topic once");
  return { topics: names, pattern: "" };
}

function parseStrategy(code: number): AssignmentStrategy | undefined {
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
        "enter.strategy",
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
