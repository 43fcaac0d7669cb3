/**
 * How a replica campaigns for leadership. Except in a leadership transfer, it begins with a pre-vote, which changes no
 * term. In the election itself, the candidate has its own vote on disk before it requests the votes of others (safety
 * rules 2 and 5).
 */
import { type Term, term } from "../../base/ids.ts";
import { adoptTerm, forgetFormerLeader } from "./become-follower.ts";
import { extendForTransfer, restartElectionTimer } from "./election-timer.ts";
import { becomeLeader } from "./leader.ts";
import { hasQuorum } from "./quorum.ts";
import { announceRole, isPromotable, isSaved, type State, sendToVoters, termOf } from "./state.ts";
import type { Member, Message, Role } from "./types.ts";

type PreVoteReply = Extract<Message, { kind: "pre-vote-reply" }>;
type VoteReply = Extract<Message, { kind: "vote-reply" }>;

/**
 * Asks the other voters whether they would vote for this replica. The election follows if a quorum of max(W, R) voters
 * agrees.
 */
export function startPreVote<P>(state: State<P>): void {
  beginCampaign(state, "pre-candidate");
  sendToVoters(state, { kind: "pre-vote", term: nextTerm(state), last: state.log.last });
  countPreVotes(state);
}

/** Begins a new term with a vote for this replica. `requestVotes` continues when the vote is on disk. */
export function startElection<P>(state: State<P>, { isTransfer }: { isTransfer: boolean }): void {
  state.hardState = { term: nextTerm(state), votedFor: state.self };
  state.voteDue = undefined;
  forgetFormerLeader(state);
  beginCampaign(state, "candidate");
  state.campaign.ownVotePending = { isTransfer };
  if (isTransfer) extendForTransfer(state);
}

function beginCampaign<P>(state: State<P>, role: Role): void {
  const { campaign } = state;
  state.role = role;
  state.leader = null;
  campaign.votes = new Map();
  campaign.ownVotePending = undefined;
  campaign.attempts++;
  restartElectionTimer(state);
  announceRole(state);
}

/**
 * Requests the votes of the other voters if this replica is a candidate and has just saved its own vote. A sole voter
 * becomes the leader immediately.
 */
export function requestVotes<P>(state: State<P>): void {
  const { campaign, log } = state;
  if (state.role !== "candidate" || campaign.ownVotePending === undefined || !isSaved(state)) return;
  const { isTransfer } = campaign.ownVotePending;
  campaign.ownVotePending = undefined;
  sendToVoters(state, { kind: "vote", term: termOf(state), last: log.last, transfer: isTransfer });
  countVotes(state);
}

export function onPreVoteReply<P>(state: State<P>, from: Member, { term: replied, granted }: PreVoteReply): void {
  if (!granted) adoptTerm(state, replied, from.replicaId);
  if (state.role !== "pre-candidate" || (granted && replied !== nextTerm(state))) return;
  state.campaign.votes?.set(from.replicaId, granted);
  countPreVotes(state);
}

export function onVoteReply<P>(state: State<P>, from: Member, { term: replied, granted }: VoteReply): void {
  adoptTerm(state, replied, from.replicaId);
  if (state.role !== "candidate" || state.campaign.ownVotePending !== undefined || replied !== termOf(state)) return;
  state.campaign.votes?.set(from.replicaId, granted);
  countVotes(state);
}

function countPreVotes<P>(state: State<P>): void {
  if (hasVotes(state, "pre-vote")) startElection(state, { isTransfer: false });
}

function countVotes<P>(state: State<P>): void {
  if (hasVotes(state, "election")) becomeLeader(state);
}

const hasVotes = <P>({ self, membership, campaign }: State<P>, kind: "pre-vote" | "election"): boolean =>
  hasQuorum(membership.current, kind, (id) => id === self || campaign.votes?.get(id) === true);

const nextTerm = <P>(state: State<P>): Term => term(termOf(state) + 1);

export function tickCandidate<P>(state: State<P>): void {
  const { campaign } = state;
  // The timeout starts after the candidate's own vote is on disk. Otherwise, each timeout would give a slow disk
  // another term to write.
  if (campaign.ownVotePending !== undefined) return;
  campaign.elapsedTicks++;
  if (campaign.elapsedTicks >= campaign.timeoutTicks && isPromotable(state)) startPreVote(state);
}
