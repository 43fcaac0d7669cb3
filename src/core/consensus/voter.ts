/**
 * How a replica replies to candidates. A pre-vote changes neither term nor vote. A vote is on disk before it is sent
 * (safety rules 2, 4 and 5).
 */
import { becomeFollower } from "./become-follower.ts";
import { acceptsLog } from "./doubt.ts";
import { extendForTransfer, restartElectionTimer, shieldsLeader } from "./election-timer.ts";
import { compareLogs } from "./log-view.ts";
import { askForHeartbeat } from "./quiescence.ts";
import { isSaved, type State, send, setTicking, termOf } from "./state.ts";
import type { Member, Message } from "./types.ts";

type PreVote = Extract<Message, { kind: "pre-vote" }>;
type Vote = Extract<Message, { kind: "vote" }>;

export function onPreVote<P>(state: State<P>, from: Member, { term: proposed, last }: PreVote): void {
  const granted = proposed > termOf(state) && !shieldsLeader(state) && acceptsLog(state, last);
  send(state, from, { kind: "pre-vote-reply", term: granted ? proposed : termOf(state), granted });
  if (granted && state.role === "pre-candidate" && hasPrecedence(state, from, last)) {
    becomeFollower(state, { term: termOf(state), leader: null });
  }
  if (!shieldsLeader(state) && compareLogs(last, state.log.last) < 0) state.campaign.blocksCandidate = true;
  if (state.ticking || !(state.membership.isVoter(from.replicaId) || state.campaign.blocksCandidate)) return;
  // The leader of a sleeping replica set may have failed. This replica needs ticks to notice that. A working leader
  // must wake too, because its silence would look like a failure, and the candidate may be unable to reach it.
  setTicking(state, true);
  if (state.role === "follower" && state.leader !== null) askForHeartbeat(state, state.leader);
}

/**
 * Whether another replica that campaigns at the same time has precedence: its log is more up to date, or the logs are
 * equal and its id is lower. The replica without precedence withdraws, because split votes would elect neither.
 */
const hasPrecedence = <P>(state: State<P>, other: Member, last: PreVote["last"]): boolean => {
  const order = compareLogs(last, state.log.last);
  return order > 0 || (order === 0 && other.replicaId < state.self);
};

export function onVote<P>(state: State<P>, from: Member, { term: proposed, last, transfer }: Vote): void {
  if (proposed < termOf(state)) {
    send(state, from, { kind: "vote-reply", term: termOf(state), granted: false });
    return;
  }
  if (proposed > termOf(state)) {
    if (!transfer && shieldsLeader(state)) return;
    becomeFollower(state, { term: proposed, leader: null, cause: from.replicaId });
  }
  const { votedFor } = state.hardState;
  const isFree = votedFor === from.replicaId || (votedFor === null && state.leader === null);
  if (!isFree || !acceptsLog(state, last)) {
    send(state, from, { kind: "vote-reply", term: proposed, granted: false });
    return;
  }
  state.hardState = { term: proposed, votedFor: from.replicaId };
  state.voteDue = from;
  restartElectionTimer(state);
  if (transfer && state.leader === null) extendForTransfer(state);
  setTicking(state, true);
  sendVote(state);
}

/** Sends a granted vote if it is on disk. */
export function sendVote<P>(state: State<P>): void {
  const { voteDue } = state;
  if (voteDue === undefined || !isSaved(state) || state.hardState.votedFor !== voteDue.replicaId) return;
  state.voteDue = undefined;
  send(state, voteDue, { kind: "vote-reply", term: termOf(state), granted: true });
}
