/** Compares configurations, and plans the steps from one to another. */
import { assert } from "../../base/assert.ts";
import type { ReplicaId } from "../../base/ids.ts";
import { quorumProblem } from "../../base/topics/quorum-settings.ts";
import { everySet } from "./quorum.ts";
import type { Configuration, Member, QuorumSet } from "./types.ts";

/**
 * Returns the configuration that the leader must propose first to reach `target` (safety rule 6). If voters, W and R
 * stay the same, this is the target itself. Otherwise it is a joint configuration with both sets, because a direct
 * change from one pair of quorums to another is not safe in general. Undefined if the target is invalid.
 */
export function planChange(current: Configuration, target: Omit<Configuration, "incoming">): Configuration | undefined {
  const { voters, w, r, learners } = target;
  const basis = target.basis !== undefined && { basis: target.basis };
  if (quorumProblem({ n: voters.length, w, r }) !== undefined) return undefined;
  const ids = new Set([...voters, ...learners].map((member) => member.replicaId));
  if (ids.size !== voters.length + learners.length) return undefined;
  if (isSameSet(current, target)) return { voters, w, r, learners, ...basis };
  return { voters: current.voters, w: current.w, r: current.r, learners, incoming: { voters, w, r }, ...basis };
}

/** Returns the configuration that follows a joint one: the incoming set alone. */
export function leaveJoint({ incoming, learners, basis }: Configuration): Configuration {
  assert(incoming !== undefined, "only a joint configuration is left");
  return { ...incoming, learners, ...(basis !== undefined && { basis }) };
}

export const includes = (members: readonly Member[], id: ReplicaId): boolean =>
  members.some((member) => member.replicaId === id);

/** Whether `id` is a voter of the configuration or, if it is joint, of its incoming set. */
export const isVoterOf = ({ voters, incoming }: Configuration, id: ReplicaId): boolean =>
  includes(voters, id) || (incoming !== undefined && includes(incoming.voters, id));

/** Returns all voters and learners, including the voters of an incoming set, each of them once. */
export function membersOf({ voters, incoming, learners }: Configuration): readonly Member[] {
  const members = new Map<ReplicaId, Member>();
  for (const member of [...voters, ...(incoming?.voters ?? []), ...learners]) members.set(member.replicaId, member);
  return [...members.values()];
}

/** Whether both configurations have the same voters, W and R, and the same incoming set. */
export const hasSameQuorums = (a: Configuration, b: Configuration): boolean =>
  isSameSet(a, b) &&
  (a.incoming === undefined ? b.incoming === undefined : b.incoming !== undefined && isSameSet(a.incoming, b.incoming));

/** Whether all sets of both configurations have the same voters. W and R may differ. */
export const hasSameVoters = (a: Configuration, b: Configuration): boolean =>
  everySet(a, (set) => areSameVoters(set, a)) && everySet(b, (set) => areSameVoters(set, a));

const areSameVoters = (a: QuorumSet, b: QuorumSet): boolean =>
  a.voters.length === b.voters.length && a.voters.every((voter) => includes(b.voters, voter.replicaId));

const isSameSet = (a: QuorumSet, b: QuorumSet): boolean => a.w === b.w && a.r === b.r && areSameVoters(a, b);
