/** Decides what a heartbeat does to a group. The functions here change nothing: they return the next state. */
import { kafkaGroupLimits } from "../../../base/limits.js";
import type { Sliced } from "../../groups/sliced.js";
import type { Refusal } from "../kafka-groups-port.js";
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
} from "./consumer-group.js";
import { intersection, isSameSet, isSubset, NO_PARTITIONS, type PartitionSet, union } from "./partition-set.js";
import { type Claim, reconcile } from "./reconcile.js";
import { isSameShape, retarget, type Topics } from "./retarget.js";

export interface Heartbeat extends Claim {
  readonly memberId: string;
  /** The parts of the profile that the member has sent. The others stay as they are. */
  readonly profile: Partial<Profile>;
  /** Returns the sorted names of the topics that match a pattern and that the member's user may see. */
  match(pattern: string): Sliced<readonly string[]>;
}

export interface Accepted {
  /** The same object as before if the heartbeat changes nothing. */
  readonly group: ConsumerGroup;
  readonly epoch: number;
  /** Undefined if the member knows its partitions. */
  readonly assigned: PartitionSet | undefined;
  /** Whether the member waits for partitions that others have not released yet. */
  readonly isWaiting: boolean;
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

export function* heartbeat(before: ConsumerGroup, request: Heartbeat, view: Topics): Sliced<Accepted | Refusal> {
  const { memberId, epoch } = request;
  const admitted = epoch === JOIN ? join(before, request) : recognize(before, request);
  if ("refusal" in admitted) return admitted;
  if (epoch === LEAVE || epoch === AWAY) return { group: yield* leave(before, request, view), epoch, assigned: undefined, isWaiting: false };
  const subscribed = yield* subscribe(admitted, request);
  const isOutdated = subscribed.isChanged || !admitted.members.has(memberId) || hasChangedTopics(subscribed.group, memberId, view);
  const group = isOutdated ? yield* retarget(subscribed.group, view) : subscribed.group;
  const member = memberOf(group, memberId);
  const holding = reconcile(group, member, request);
  // After an error, a member sends all its fields, because it may have missed an answer.
  const mayHaveMissed = request.owned !== undefined && request.profile.rebalanceTimeoutMs !== undefined;
  const isNews = mayHaveMissed || holding.epoch !== epoch || !isSameSet(holding.assigned, member.holding.assigned);
  return {
    group: holding === member.holding ? group : withMember(group, memberId, { ...member, holding }),
    epoch: holding.epoch,
    assigned: isNews ? holding.assigned : undefined,
    isWaiting: !isSubset(member.target, holding.assigned),
  };
}

/** Removes members, for example because their sessions have expired. */
export const removeMembers = (group: ConsumerGroup, memberIds: readonly string[], view: Topics): Sliced<ConsumerGroup> =>
  retarget(withoutMembers(group, memberIds), view);

/**
 * Whether a member may commit offsets with `epoch`. An epoch that has just been replaced is accepted unless the member has lost partitions since. Otherwise, every
 * join of another member could abort a transaction.
 */
export const mayCommit = (holding: Holding, epoch: number): boolean => epoch > JOIN && epoch >= holding.intactSinceEpoch && epoch <= holding.epoch;

const memberOf = ({ members }: ConsumerGroup, memberId: string): Member =>
  members.get(memberId) ?? { profile: NO_PROFILE, holding: NO_HOLDING, target: NO_PARTITIONS };

function instanceOf({ members }: ConsumerGroup, instanceId: string): readonly [memberId: string, member: Member] | undefined {
  return instanceId === "" ? undefined : [...members].find(([, { profile }]) => profile.instanceId === instanceId);
}

/** Admits a member that joins. A static member takes over the partitions of its former instance. */
function join(group: ConsumerGroup, { memberId, profile: { instanceId = "" } }: Heartbeat): ConsumerGroup | Refusal {
  const known = group.members.get(memberId);
  if (known !== undefined && known.profile.instanceId !== instanceId)
    return { refusal: "INVALID_REQUEST", message: `member ${memberId} has joined with another instance id; use a new member id` };
  const [formerId, former] = instanceOf(group, instanceId) ?? [];
  if (formerId === undefined || former === undefined) {
    if (known !== undefined || group.members.size < kafkaGroupLimits.membersPerGroup) return group;
    return { refusal: "GROUP_MAX_SIZE_REACHED", message: `the group has ${group.members.size} members, which is the limit; use several groups` };
  }
  if (former.holding.epoch === AWAY) return withMember(withoutMembers(group, [formerId]), memberId, former);
  if (formerId === memberId) return group;
  return {
    refusal: "UNRELEASED_INSTANCE_ID",
    message: `instance id ${instanceId} belongs to member ${formerId}; close that consumer, or wait until its session has expired`,
  };
}

/** Checks that a heartbeat comes from a present member with a valid epoch. */
function recognize(group: ConsumerGroup, { memberId, epoch, owned, profile: { instanceId = "" } }: Heartbeat): ConsumerGroup | Refusal {
  const member = group.members.get(memberId);
  if (member === undefined || (instanceId !== "" && member.profile.instanceId !== instanceId)) {
    const [otherId] = instanceOf(group, instanceId) ?? [];
    if (otherId !== undefined) return { refusal: "FENCED_INSTANCE_ID", message: `instance id ${instanceId} now belongs to member ${otherId}` };
    return { refusal: "UNKNOWN_MEMBER_ID", message: `${memberId} is not a member of the group; join again` };
  }
  const { holding } = member;
  if (epoch === LEAVE || epoch === AWAY || epoch === holding.epoch) return group;
  const hasMissedAnswer = epoch === holding.previousEpoch && owned !== undefined && isSubset(owned, union([holding.assigned, holding.revoked]));
  if (hasMissedAnswer) return group;
  return { refusal: "FENCED_MEMBER_EPOCH", message: `the member's epoch is ${holding.epoch}, not ${epoch}; give up all partitions and join again` };
}

function* leave(group: ConsumerGroup, { memberId, epoch }: Heartbeat, view: Topics): Sliced<ConsumerGroup> {
  const member = memberOf(group, memberId);
  if (epoch === LEAVE || member.profile.instanceId === "") return yield* removeMembers(group, [memberId], view);
  const holding = { ...NO_HOLDING, epoch: AWAY, assigned: intersection(member.holding.assigned, member.target) };
  return withMember(group, memberId, { ...member, holding });
}

/** Stores the member's profile and the matches of its pattern. `isChanged` says whether this affects the targets. */
function* subscribe(before: ConsumerGroup, request: Heartbeat): Sliced<{ group: ConsumerGroup; isChanged: boolean }> {
  const member = memberOf(before, request.memberId);
  const former = member.profile;
  const profile = { ...(request.epoch === JOIN ? NO_PROFILE : former), ...request.profile };
  const { topics, ...others } = profile;
  const hasSameTopics = isSameList(topics, former.topics);
  const isSame = hasSameTopics && former !== NO_PROFILE && Object.entries(others).every(([key, value]) => former[key as keyof Profile] === value);
  const group = isSame ? before : withMember(before, request.memberId, { ...member, profile });
  const isChanged = !hasSameTopics || profile.assignor !== former.assignor || profile.pattern !== former.pattern;
  if (profile.pattern === "") return { group, isChanged };
  const names = yield* request.match(profile.pattern);
  const known = group.matches.get(matchKey(profile));
  if (known !== undefined && isSameList(known, names)) return { group, isChanged: isChanged || profile.user !== former.user };
  return { group: { ...group, matches: new Map(group.matches).set(matchKey(profile), names) }, isChanged: true };
}

/** Whether one of the member's topics has appeared, grown or vanished. Every member checks only its own topics, so a heartbeat costs little in a large group. */
const hasChangedTopics = (group: ConsumerGroup, memberId: string, view: Topics): boolean =>
  subscriptionOf(group, memberOf(group, memberId).profile).some((name) => !isSameShape(group.topics.get(name), view.topic(name)));
