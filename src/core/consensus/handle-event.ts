import { assert, unreachable } from "../../base/assert.ts";
import type { NodeId } from "../../base/ids.ts";
import { adoptTerm } from "./become-follower.ts";
import { onPreVoteReply, onVoteReply, requestVotes, tickCandidate } from "./candidate.ts";
import { onTailQuery, onTailReply, tickDoubt, tryToEndDoubt } from "./doubt.ts";
import { restartElectionTimer } from "./election-timer.ts";
import { acknowledge, onAppend, onHeartbeat, onSnapshot, onSnapshotInstalled, onTimeoutNow } from "./follower.ts";
import {
  onAppendReply,
  onHeartbeatReply,
  onMemberDown,
  onMemberUp,
  read,
  remindOfLeader,
  tickLeader,
  transfer,
} from "./leader.ts";
import { onLeaderDown, onLeaderUp, tickFollower } from "./leader-failure.ts";
import { advanceCommit, propose, reconfigure } from "./leader-log.ts";
import { askForHeartbeat } from "./quiescence.ts";
import { onReplicated, onSnapshotSent } from "./replication.ts";
import { type State, termOf } from "./state.ts";
import type { Event, HardState, LogPosition, Member, Message } from "./types.ts";
import { onPreVote, onVote, sendVote } from "./voter.ts";

export function handleEvent<P>(state: State<P>, event: Event<P>): void {
  switch (event.kind) {
    case "message":
      if (event.from.replicaId !== state.self) handleMessage(state, event.from, event.message);
      return;
    case "tick":
      tick(state);
      return;
    case "propose":
      propose(state, event);
      return;
    case "reconfigure":
      reconfigure(state, event);
      return;
    case "read":
      read(state, event.id);
      return;
    case "transfer":
      transfer(state, event);
      return;
    case "synced":
      onSynced(state, event.last);
      return;
    case "hard-state-saved":
      onHardStateSaved(state, event.hardState);
      return;
    case "replicated":
      onReplicated(state, event);
      return;
    case "snapshot-sent":
      onSnapshotSent(state, event);
      return;
    case "snapshot-installed":
      onSnapshotInstalled(state, event.snapshot);
      return;
    case "readers":
      state.following.hasReaders = event.hasReaders;
      return;
    case "compacted":
      onCompacted(state, event.logStart);
      return;
    case "peer-down":
      onPeerDown(state, event.nodeId);
      return;
    case "peer-up":
      onPeerUp(state, event.nodeId);
      return;
    case "leader-up":
      onLeaderUp(state, event.nodeId, event.term);
      return;
    default:
      unreachable(event);
  }
}

function handleMessage<P>(state: State<P>, from: Member, message: Message<P>): void {
  if (state.doubt?.isForgetful && message.kind !== "tail-query" && message.kind !== "tail-reply") {
    state.doubt.caller = from;
    return;
  }
  switch (message.kind) {
    case "pre-vote":
      onPreVote(state, from, message);
      remindOfLeader(state, from);
      return;
    case "pre-vote-reply":
      onPreVoteReply(state, from, message);
      return;
    case "vote":
      onVote(state, from, message);
      remindOfLeader(state, from);
      return;
    case "vote-reply":
      onVoteReply(state, from, message);
      return;
    case "append":
      onAppend(state, from, message);
      return;
    case "append-reply":
      adoptTerm(state, message.term, from.replicaId);
      if (message.term === termOf(state)) onAppendReply(state, from, message);
      return;
    case "heartbeat":
      onHeartbeat(state, from, message);
      return;
    case "heartbeat-reply":
      adoptTerm(state, message.term, from.replicaId);
      if (message.term === termOf(state)) onHeartbeatReply(state, from, message);
      return;
    case "snapshot":
      onSnapshot(state, from, message);
      return;
    case "timeout-now":
      onTimeoutNow(state, from, message);
      return;
    case "tail-query":
      onTailQuery(state, from, message);
      remindOfLeader(state, from);
      return;
    case "tail-reply":
      onTailReply(state, from, message);
      return;
    default:
      unreachable(message);
  }
}

function tick<P>(state: State<P>): void {
  if (!state.ticking) return;
  tickDoubt(state);
  switch (state.role) {
    case "leader":
      if (state.leadership !== undefined) tickLeader(state, state.leadership);
      return;
    case "pre-candidate":
    case "candidate":
      tickCandidate(state);
      return;
    case "follower":
    case "learner":
      tickFollower(state);
      return;
    default:
      unreachable(state.role);
  }
}

function onSynced<P>(state: State<P>, last: LogPosition): void {
  if (!state.log.markSynced(last)) return;
  tryToEndDoubt(state);
  if (state.role === "leader") advanceCommit(state);
  else acknowledge(state);
}

function onHardStateSaved<P>(state: State<P>, saved: HardState): void {
  const isNewer = saved.term > state.saved.term || (saved.term === state.saved.term && state.saved.votedFor === null);
  if (!isNewer) return;
  assert(saved.term <= termOf(state), "the saved term is not above the term in force");
  state.saved = saved;
  sendVote(state);
  requestVotes(state);
  acknowledge(state);
}

function onCompacted<P>(state: State<P>, logStart: LogPosition): void {
  assert(logStart.index <= state.commit, "only committed entries are dropped");
  state.log.compact(logStart);
  state.membership.compact(logStart.index);
}

function onPeerDown<P>(state: State<P>, nodeId: NodeId): void {
  if (state.leadership !== undefined) {
    for (const member of state.leadership.progress.values())
      if (member.member.nodeId === nodeId) onMemberDown(state, state.leadership, member);
  } else if (state.leader?.nodeId === nodeId) {
    onLeaderDown(state);
  } else if (hasPreferredLeader(state, nodeId)) {
    state.campaign.preferredLeader = undefined;
    restartElectionTimer(state);
  } else if (awaitsTarget(state, nodeId)) {
    restartElectionTimer(state);
  }
}

/**
 * Whether this replica has voted for the target of a leadership transfer on the given broker, and still waits for it.
 */
const awaitsTarget = <P>({ campaign, hardState: { votedFor }, membership }: State<P>, nodeId: NodeId): boolean =>
  campaign.isExtended && votedFor !== null && membership.member(votedFor)?.nodeId === nodeId;

/** Whether this replica leaves the first election to a preferred leader on the given broker. */
function hasPreferredLeader<P>(state: State<P>, nodeId: NodeId): boolean {
  const { preferredLeader } = state.campaign;
  if (preferredLeader === undefined || preferredLeader === state.self || termOf(state) > 0) return false;
  return state.membership.member(preferredLeader)?.nodeId === nodeId;
}

function onPeerUp<P>(state: State<P>, nodeId: NodeId): void {
  if (state.role === "learner") seekLeader(state, nodeId);
  if (state.leadership !== undefined) {
    for (const member of state.leadership.progress.values())
      if (member.member.nodeId === nodeId) onMemberUp(state, state.leadership, member);
  } else if (state.leader === null && state.role !== "candidate" && !state.campaign.isExtended) {
    // A replica on that broker may grant a missing vote or know the leader, so this replica campaigns again after a
    // short pause.
    state.campaign.attempts = 0;
    restartElectionTimer(state);
  }
}

/**
 * Lets a learner that has lost its leader ask the voter on the given broker for a heartbeat. A learner usually sends no
 * pre-votes, and a leader that has not noticed the broken link would sleep until the next write.
 */
function seekLeader<P>(state: State<P>, nodeId: NodeId): void {
  const { leader, following, membership } = state;
  if (leader !== null && !following.isSuspect) return;
  for (const member of membership.members)
    if (member.nodeId === nodeId && membership.isVoter(member.replicaId)) askForHeartbeat(state, member);
}
