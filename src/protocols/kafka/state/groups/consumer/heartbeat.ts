/** Decides what heartbeats do to a group. The functions here change nothing: they return the next state. */
import { kafkaGroupLimits } from "../../../../../base/limits.ts";
import type { Sliced } from "../../../../../base/scheduler/sliced.ts";
import type { Committer, Refusal } from "../kafka-groups-port.ts";
import {
  AWAY,
  type ConsumerGroup,
  type Holding,
  isSameList,
  JOIN,
  LEAVE,
  type Member,
  matchKey,
  NO_HOLDING,
  type Profile,
  subscriptionOf,
  withMember,
  withoutMembers,
} from "./consumer-group.ts";
import { intersection, isSameSet, isSubset, NO_PARTITIONS, type PartitionSet, union } from "./partition-set.ts";
import { type Claim, reconcile } from "./reconcile.ts";
import { isSameShape, retarget, type Topics } from "./retarget.ts";

export interface Heartbeat extends Claim {
  readonly memberId: string;
  /** The parts of the profile that the member has sent. The others stay as they are. */
  readonly profile: Partial<Profile>;
  /** Returns the sorted names of the topics that match a pattern and that the member's user may see. */
  match(pattern: string): Sliced<readonly string[]>;
}

export interface Accepted {
  readonly epoch: number;
  /** Undefined if the member knows its partitions. */
  readonly assigned: PartitionSet | undefined;
  /** Whether the member waits for partitions that others have not released yet. */
  readonly isWaiting: boolean;
}

export interface Decided {
  /** The same object as before if the heartbeats change nothing. */
  readonly group: ConsumerGroup;
  /** One for each heartbeat. */
  readonly outcomes: readonly (Accepted | Refusal)[];
}

interface Admitted {
  readonly group: ConsumerGroup;
  /** Whether the targets must be computed again. */
  readonly isOutdated: boolean;
}

const NO_PROFILE: Profile = {
  instanceId: "",
  rackId: "",
  clientId: "",
  clientHost: "",
  user: "",
  rebalanceTimeoutMs: 0,
  topics: [],
  pattern: "",
  assignor: "",
};

/** Computes the targets at most once for all requests. No two of them may have one of their `senderNames` in common. */
export function* heartbeats(before: ConsumerGroup, requests: readonly Heartbeat[], view: Topics): Sliced<Decided> {
  let group = before;
  let isOutdated = false;
  const refusals = new Map<Heartbeat, Refusal>();
  for (const request of requests) {
    const admitted: Admitted | Refusal = yield* admit(group, request, view);
    if ("refusal" in admitted) refusals.set(request, admitted);
    else [group, isOutdated] = [admitted.group, isOutdated || admitted.isOutdated];
    yield;
  }
  if (isOutdated) group = yield* retarget(group, view);
  const outcomes: (Accepted | Refusal)[] = [];
  for (const request of requests) {
    const refusal = refusals.get(request);
    const next = refusal === undefined ? advance(group, request) : { group, outcome: refusal };
    group = next.group;
    outcomes.push(next.outcome);
    yield;
  }
  return { group, outcomes };
}

/**
 * Heartbeats with a common name need separate turns, because the later one is checked against the holding that the
 * earlier one gets.
 */
export const senderNames = ({ memberId, profile: { instanceId } }: Heartbeat): string[] =>
  instanceId ? [`m ${memberId}`, `i ${instanceId}`] : [`m ${memberId}`];

/** Applies a heartbeat to the members and their subscriptions. */
function* admit(before: ConsumerGroup, request: Heartbeat, view: Topics): Sliced<Admitted | Refusal> {
  const { memberId, epoch } = request;
  const admitted = epoch === JOIN ? join(before, request) : recognize(before, request);
  if ("refusal" in admitted) return admitted;
  if (epoch === LEAVE || epoch === AWAY) return leave(before, request);
  const { group, isChanged } = yield* subscribe(admitted, request);
  return { group, isOutdated: isChanged || !admitted.members.has(memberId) || hasChangedTopics(group, memberId, view) };
}

/** Moves the sender of an admitted heartbeat towards its target. */
function advance(
  group: ConsumerGroup,
  request: Heartbeat,
): { readonly group: ConsumerGroup; readonly outcome: Accepted } {
  const { memberId, epoch } = request;
  if (epoch === LEAVE || epoch === AWAY) return { group, outcome: { epoch, assigned: undefined, isWaiting: false } };
  const member = memberOf(group, memberId);
  const holding = reconcile(group, member, request);
  // After an error, a member sends all its fields, because it may have missed an answer.
  const mayHaveMissed = request.owned !== undefined && request.profile.rebalanceTimeoutMs !== undefined;
  const isNews = mayHaveMissed || holding.epoch !== epoch || !isSameSet(holding.assigned, member.holding.assigned);
  return {
    group: holding === member.holding ? group : withMember(group, memberId, { ...member, holding }),
    outcome: {
      epoch: holding.epoch,
      assigned: isNews ? holding.assigned : undefined,
      isWaiting: !isSubset(member.target, holding.assigned),
    },
  };
}

/** Removes members, for example because their sessions have expired. */
export const removeMembers = (
  group: ConsumerGroup,
  memberIds: readonly string[],
  view: Topics,
): Sliced<ConsumerGroup> => retarget(withoutMembers(group, memberIds), view);

/**
 * Returns the id of the member that a LeaveGroup request names. An administrator names a static member by its instance
 * id alone.
 */
export function identify(
  group: ConsumerGroup,
  { memberId, instanceId }: Pick<Committer, "memberId" | "instanceId">,
): string | Refusal {
  const foundId = instanceId === null ? memberId : instanceOf(group, instanceId)?.[0];
  if (foundId === undefined || !group.members.has(foundId)) return { refusal: "UNKNOWN_MEMBER_ID" };
  return memberId === "" || memberId === foundId ? foundId : { refusal: "FENCED_INSTANCE_ID" };
}

/**
 * Whether a member may commit offsets with `epoch`. An epoch that has just been replaced is accepted unless the member
 * has lost partitions since. Otherwise, every join of another member could abort a transaction.
 */
export const mayCommit = (holding: Holding, epoch: number): boolean =>
  epoch > JOIN && epoch >= holding.intactSinceEpoch && epoch <= holding.epoch;

const memberOf = ({ members }: ConsumerGroup, memberId: string): Member =>
  members.get(memberId) ?? { profile: NO_PROFILE, holding: NO_HOLDING, target: NO_PARTITIONS };

function instanceOf(
  { members }: ConsumerGroup,
  instanceId: string,
): readonly [memberId: string, member: Member] | undefined {
  return instanceId === "" ? undefined : [...members].find(([, { profile }]) => profile.instanceId === instanceId);
}

/** Admits a member that joins. A static member takes over the partitions of its former instance. */
function join(group: ConsumerGroup, { memberId, profile: { instanceId = "" } }: Heartbeat): ConsumerGroup | Refusal {
  const known = group.members.get(memberId);
  if (known !== undefined && known.profile.instanceId !== instanceId)
    return {
      refusal: "INVALID_REQUEST",
      message: `member ${memberId} has joined with another instance id; use a new member id`,
    };
  const [formerId, former] = instanceOf(group, instanceId) ?? [];
  if (formerId === undefined || former === undefined) {
    if (known !== undefined || group.members.size < kafkaGroupLimits.membersPerGroup) return group;
    return {
      refusal: "GROUP_MAX_SIZE_REACHED",
      message: `the group has ${group.members.size} members, which is the limit; use several groups`,
    };
  }
  if (former.holding.epoch === AWAY) return withMember(withoutMembers(group, [formerId]), memberId, former);
  if (formerId === memberId) return group;
  return {
    refusal: "UNRELEASED_INSTANCE_ID",
    message:
      `instance id ${instanceId} belongs to member ${formerId}; ` +
      "close that consumer, or wait until its session has expired",
  };
}

/** Checks that a heartbeat comes from a present member with a valid epoch. */
function recognize(
  group: ConsumerGroup,
  { memberId, epoch, owned, profile: { instanceId = "" } }: Heartbeat,
): ConsumerGroup | Refusal {
  const member = group.members.get(memberId);
  if (member === undefined || (instanceId !== "" && member.profile.instanceId !== instanceId)) {
    const [otherId] = instanceOf(group, instanceId) ?? [];
    if (otherId !== undefined)
      return { refusal: "FENCED_INSTANCE_ID", message: `instance id ${instanceId} now belongs to member ${otherId}` };
    return { refusal: "UNKNOWN_MEMBER_ID", message: `${memberId} is not a member of the group; join again` };
  }
  const { holding } = member;
  if (epoch === LEAVE || epoch === AWAY || epoch === holding.epoch) return group;
  const hasMissedAnswer =
    epoch === holding.previousEpoch &&
    owned !== undefined &&
    isSubset(owned, union([holding.assigned, holding.revoked]));
  if (hasMissedAnswer) return group;
  return {
    refusal: "FENCED_MEMBER_EPOCH",
    message: `the member's epoch is ${holding.epoch}, not ${epoch}; give up all partitions and join again`,
  };
}

function leave(group: ConsumerGroup, { memberId, epoch }: Heartbeat): Admitted {
  const member = memberOf(group, memberId);
  if (epoch === LEAVE || member.profile.instanceId === "")
    return { group: withoutMembers(group, [memberId]), isOutdated: true };
  const holding = { ...NO_HOLDING, epoch: AWAY, assigned: intersection(member.holding.assigned, member.target) };
  return { group: withMember(group, memberId, { ...member, holding }), isOutdated: false };
}

/** Stores the member's profile and the matches of its pattern. `isChanged` says whether this affects the targets. */
function* subscribe(before: ConsumerGroup, request: Heartbeat): Sliced<{ group: ConsumerGroup; isChanged: boolean }> {
  const member = memberOf(before, request.memberId);
  const former = member.profile;
  const profile = { ...(request.epoch === JOIN ? NO_PROFILE : former), ...request.profile };
  const { topics, ...others } = profile;
  const hasSameTopics = isSameList(topics, former.topics);
  const isSame =
    hasSameTopics &&
    former !== NO_PROFILE &&
    Object.entries(others).every(([key, value]) => former[key as keyof Profile] === value);
  const group = isSame ? before : withMember(before, request.memberId, { ...member, profile });
  const isChanged = !hasSameTopics || profile.assignor !== former.assignor || profile.pattern !== former.pattern;
  if (profile.pattern === "") return { group, isChanged };
  const names = yield* request.match(profile.pattern);
  const known = group.matches.get(matchKey(profile));
  if (known !== undefined && isSameList(known, names))
    return { group, isChanged: isChanged || profile.user !== former.user };
  return { group: { ...group, matches: new Map(group.matches).set(matchKey(profile), names) }, isChanged: true };
}

/**
 * Whether one of the member's topics has appeared, grown or vanished. Every member checks only its own topics, so a
 * heartbeat costs little in a large group.
 */
const hasChangedTopics = (group: ConsumerGroup, memberId: string, view: Topics): boolean =>
  subscriptionOf(group, memberOf(group, memberId).profile).some(
    (name) => !isSameShape(group.topics.get(name), view.topic(name)),
  );
