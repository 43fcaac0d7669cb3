/**
 * Counts voters. W voters commit an entry; R voters elect a leader or confirm reads. A joint configuration has two sets
 * of voters and needs a quorum of each. `base/topics/quorum-settings.ts` checks which pairs of W and R are safe
 * (Howard, Flexible Paxos).
 */
import { type LogIndex, logIndex, type ReplicaId } from "../../base/ids.ts";
import type { Configuration, QuorumSet } from "./types.ts";

/**
 * `pre-vote` needs the larger of W and R, so that a replica that wins the election can also commit entries (safety rule
 * 5).
 */
export type QuorumKind = "commit" | "election" | "pre-vote";

export function quorumSize(set: QuorumSet, kind: QuorumKind): number {
  switch (kind) {
    case "commit":
      return set.w;
    case "election":
      return set.r;
    case "pre-vote":
      return Math.max(set.w, set.r);
  }
}

/** Whether `test` holds for the configuration's set of voters and, if it is joint, also for the incoming set. */
export const everySet = (configuration: Configuration, test: (set: QuorumSet) => boolean): boolean =>
  test(configuration) && (configuration.incoming === undefined || test(configuration.incoming));

export function countVoters(set: QuorumSet, counts: (replica: ReplicaId) => boolean): number {
  let count = 0;
  for (const voter of set.voters) if (counts(voter.replicaId)) count++;
  return count;
}

/** Whether the voters for which `counts` returns true are a quorum of every set in the configuration. */
export const hasQuorum = (
  configuration: Configuration,
  kind: QuorumKind,
  counts: (replica: ReplicaId) => boolean,
): boolean => everySet(configuration, (set) => countVoters(set, counts) >= quorumSize(set, kind));

/** Returns the highest log index that W voters of every set in the configuration have on disk. */
export function quorumIndex(configuration: Configuration, matchOf: (replica: ReplicaId) => LogIndex): LogIndex {
  const index = setIndex(configuration, matchOf);
  if (configuration.incoming === undefined) return index;
  const incoming = setIndex(configuration.incoming, matchOf);
  return incoming < index ? incoming : index;
}

/**
 * Returns the highest log index that W voters of one set have on disk. Counts again for each voter instead of sorting a
 * copy: a set has at most 7 voters, and this function runs whenever a member acknowledges new entries.
 */
function setIndex(set: QuorumSet, matchOf: (replica: ReplicaId) => LogIndex): LogIndex {
  let best = logIndex(0);
  for (const candidate of set.voters) {
    const index = matchOf(candidate.replicaId);
    if (index <= best) continue;
    let holders = 0;
    for (const voter of set.voters) if (matchOf(voter.replicaId) >= index) holders++;
    if (holders >= set.w) best = index;
  }
  return best;
}
