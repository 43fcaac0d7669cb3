import { assert } from "../../base/assert.ts";
import { logIndex, type ReplicaId, type Term } from "../../base/ids.ts";
import { restartElectionTimer } from "./election-timer.ts";
import { announceRole, type State, setTicking, termOf } from "./state.ts";
import type { Member } from "./types.ts";

export interface FollowOptions {
  /** The new term, not lower than the current one. A higher term clears the vote. */
  readonly term: Term;
  /** Null while the leader of the term is unknown. */
  readonly leader: Member | null;
  /**
   * The sender of the message that makes this replica a follower. If the sender is the target of a leadership transfer,
   * the transfer counts as successful.
   */
  readonly cause?: ReplicaId;
}

/** Ends any campaign or leadership of this replica, and makes it a follower or learner in `term`. */
export function becomeFollower<P>(state: State<P>, { term, leader, cause }: FollowOptions): void {
  const current = termOf(state);
  assert(term >= current, () => `the term never decreases, but changes from ${current} to ${term}`);
  if (term > current) {
    state.hardState = { term, votedFor: null };
    state.voteDue = undefined;
    forgetFormerLeader(state);
  }
  const { campaign } = state;
  campaign.votes = undefined;
  campaign.ownVotePending = undefined;
  state.role = state.membership.isVoter(state.self) ? "follower" : "learner";
  state.leader = leader;
  state.following.silentTicks = 0;
  state.following.isSuspect = false;
  if (leader !== null) campaign.attempts = 0;
  restartElectionTimer(state);
  announceRole(state);
  endLeadership(state, cause);
  setTicking(state, true);
}

/** Enters `term` if it is higher than the current term. The leader of the new term is unknown. */
export function adoptTerm<P>(state: State<P>, term: Term, cause: ReplicaId): void {
  if (term > termOf(state)) becomeFollower(state, { term, leader: null, cause });
}

/**
 * Discards this replica's state about the former leader. Called in every new term, because entries that matched that
 * leader's log may differ from the next leader's (safety rule 4), and its rounds of read confirmations do not confirm
 * reads of the next leader (safety rule 9).
 */
export function forgetFormerLeader<P>({ following, commit }: State<P>): void {
  following.verified = commit;
  following.acknowledged = logIndex(0);
  following.isReplyDue = false;
  following.round = 0;
  following.leaderCommit = undefined;
  following.isLagging = false;
}

/**
 * Ends this replica's leadership, if it leads. Fails all reads, because another leader may have been elected already,
 * and ends any transfer.
 */
function endLeadership<P>(state: State<P>, cause: ReplicaId | undefined): void {
  const { leadership } = state;
  if (leadership === undefined) return;
  state.leadership = undefined;
  const { reads, transfer } = leadership;
  for (const id of [...(reads.confirming?.ids ?? []), ...reads.waiting])
    state.effects.push({ kind: "read-failed", id });
  reads.confirming = undefined;
  reads.waiting = [];
  if (transfer !== undefined)
    state.effects.push({ kind: "transfer-ended", id: transfer.id, done: cause === transfer.to });
}
