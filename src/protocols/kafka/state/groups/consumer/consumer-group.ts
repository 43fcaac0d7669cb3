/**
 * The replicated state of a group of Kafka's consumer protocol (KIP-848). Values are never changed in place, so
 * unchanged parts are equal by reference.
 */
import { NO_PARTITIONS, type PartitionSet } from "./partition-set.ts";

export const ASSIGNORS = ["uniform", "range"] as const;
export type Assignor = (typeof ASSIGNORS)[number];

/**
 * The member epochs with a special meaning in heartbeats. A static member that is `AWAY` keeps its partitions until its
 * session expires.
 */
export const JOIN = 0;
export const LEAVE = -1;
export const AWAY = -2;

/** What a member has said about itself. Texts are empty if the member has not named them. */
export interface Profile {
  readonly instanceId: string;
  readonly rackId: string;
  readonly clientId: string;
  readonly clientHost: string;
  /** The user of the member's last heartbeat. */
  readonly user: string;
  /** The time in which the member must release revoked partitions. */
  readonly rebalanceTimeoutMs: number;
  /** Sorted. */
  readonly topics: readonly string[];
  /** A regular expression for further topics. */
  readonly pattern: string;
  readonly assignor: Assignor | "";
}

/** The partitions that a member may be reading. No partition is in the holdings of two members. */
export interface Holding {
  /** The epoch of the last target for which the member had nothing left to release. */
  readonly epoch: number;
  /** The epoch that the member still has if it missed the answer with `epoch`. */
  readonly previousEpoch: number;
  /** The member still holds all partitions that it held in this epoch and in later ones. */
  readonly intactSinceEpoch: number;
  readonly assigned: PartitionSet;
  /** Partitions that the member must release, and has not released yet. */
  readonly revoked: PartitionSet;
}

export interface Member {
  readonly profile: Profile;
  readonly holding: Holding;
  /** The partitions that the assignor has chosen for the member. */
  readonly target: PartitionSet;
}

export interface TopicShape {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: number;
}

export interface ConsumerGroup {
  /**
   * Rises whenever the targets are computed. The group epoch and the assignment epoch of the protocol are therefore
   * always equal.
   */
  readonly epoch: number;
  readonly assignor: Assignor;
  readonly members: ReadonlyMap<string, Member>;
  /** The subscribed topics by name, as they were when the targets were computed. */
  readonly topics: ReadonlyMap<string, TopicShape>;
  /** The sorted names of the topics that a pattern matches and that a user may see, by `matchKey`. */
  readonly matches: ReadonlyMap<string, readonly string[]>;
}

export const EMPTY_GROUP: ConsumerGroup = {
  epoch: 0,
  assignor: "uniform",
  members: new Map(),
  topics: new Map(),
  matches: new Map(),
};
export const NO_HOLDING: Holding = {
  epoch: JOIN,
  previousEpoch: JOIN,
  intactSinceEpoch: JOIN,
  assigned: NO_PARTITIONS,
  revoked: NO_PARTITIONS,
};

export const matchKey = ({ user, pattern }: Profile): string => JSON.stringify([user, pattern]);

/** Returns the names of a member's topics, which may contain duplicates and topics that do not exist. */
export const subscriptionOf = ({ matches }: ConsumerGroup, profile: Profile): readonly string[] =>
  profile.pattern === "" ? profile.topics : [...profile.topics, ...(matches.get(matchKey(profile)) ?? [])];

export const withMember = (group: ConsumerGroup, memberId: string, member: Member): ConsumerGroup => ({
  ...group,
  members: new Map(group.members).set(memberId, member),
});

export function withoutMembers(group: ConsumerGroup, memberIds: readonly string[]): ConsumerGroup {
  const members = new Map(group.members);
  for (const memberId of memberIds) members.delete(memberId);
  return { ...group, members };
}

export const isSameList = (a: readonly string[], b: readonly string[]): boolean =>
  a === b || (a.length === b.length && a.every((item, at) => item === b[at]));
