/** How a leader begins its term, handles the replies of members, and steps down. */
import { assert } from "../../base/assert.ts";
import { becomeFollower } from "./become-follower.ts";
import type { FollowerProgress } from "./follower-progress.ts";
import { advanceCommit, appendOwn } from "./leader-log.ts";
import { beginTransfer, giveUpTransfer, promptTarget, tickTransfer } from "./leader-transfer.ts";
import { hasLinksToQuorum, sleepWhenIdle, wakeUp } from "./quiescence.ts";
import { hasQuorum } from "./quorum.ts";
import { addRead, beginRound, endRound, tickRound } from "./read-index.ts";
import {
  announceCommit,
  onAcknowledgement,
  replicateTo,
  replicateToAll,
  sendHeartbeats,
  trackMembers,
} from "./replication.ts";
import { announceRole, type Leadership, nextIndex, type State, termOf } from "./state.ts";
import { EntryKind, type Event, type Member, type Message } from "./types.ts";

type AppendReply = Extract<Message, { kind: "append-reply" }>;
type HeartbeatReply = Extract<Message, { kind: "heartbeat-reply" }>;

/**
 * Makes this replica the leader, and begins its term with a no-op: earlier entries commit only with an entry of this
 * term (safety rule 3).
 */
export function becomeLeader<P>(state: State<P>): void {
  const self = state.membership.formerMember(state.self);
  assert(
    self !== undefined && state.doubt === undefined,
    "a leader is a member, or was one until the last change, and its log is whole",
  );
  state.role = "leader";
  state.leader = self;
  state.campaign.votes = undefined;
  state.campaign.blocksCandidate = false;
  const leadership: Leadership = {
    progress: new Map(),
    termStart: nextIndex(state),
    round: 1,
    reads: { waiting: [], confirming: undefined },
    transfer: undefined,
    heartbeatTicks: 0,
    lastIndexAtTick: nextIndex(state),
    idleTicks: 0,
    idleTicksMax: Math.min(state.options.quiesceTicksMin, state.options.quiesceTicks),
    isAsleep: false,
  };
  state.leadership = leadership;
  trackMembers(state, leadership);
  announceRole(state);
  appendOwn(state, EntryKind.noOp, null);
  replicateToAll(state, leadership);
}

export function read<P>(state: State<P>, id: number): void {
  const { leadership } = state;
  if (leadership === undefined) {
    state.effects.push({ kind: "read-failed", id });
    return;
  }
  wakeUp(state, leadership);
  if (addRead(state, leadership, id)) sendHeartbeats(state, leadership);
}

export function transfer<P>(state: State<P>, { id, to }: Extract<Event, { kind: "transfer" }>): void {
  const { leadership } = state;
  if (leadership === undefined) {
    state.effects.push({ kind: "transfer-ended", id, done: false });
    return;
  }
  wakeUp(state, leadership);
  beginTransfer(state, leadership, id, to);
}

export function onAppendReply<P>(state: State<P>, from: Member, reply: AppendReply): void {
  const member = onMemberContact(state, from, reply);
  if (member === undefined || state.leadership === undefined) return;
  if (onAcknowledgement(state, member, reply)) {
    advanceCommit(state);
    // A slow member acknowledges entries after their commit.
    announceCommit(state);
    const { leadership } = state;
    if (leadership?.transfer?.to === from.replicaId) promptTarget(state, leadership);
  }
}

export function onHeartbeatReply<P>(state: State<P>, from: Member, reply: HeartbeatReply): void {
  const isFirstReply = state.leadership?.progress.get(from.replicaId)?.hasReplied === false;
  const member = onMemberContact(state, from, reply);
  if (member === undefined) return;
  // A broker drops the messages for a replica that is not open yet. Later replies prove no loss: they also overtake a
  // slow sync.
  if (isFirstReply) member.onProbeLost();
  replicateTo(state, member);
}

/**
 * Updates the progress of a member that has replied in this term, and answers the reads that a quorum has now
 * confirmed. `round` is the round of read confirmations that the reply confirms. Returns the progress; undefined if
 * this replica does not lead, or if the sender is not a member.
 */
function onMemberContact<P>(
  state: State<P>,
  from: Member,
  { round, hasReaders }: AppendReply | HeartbeatReply,
): FollowerProgress | undefined {
  const { leadership } = state;
  const member = leadership?.progress.get(from.replicaId);
  if (leadership === undefined || member === undefined) return undefined;
  member.silentTicks = 0;
  member.hasReplied = true;
  member.hasReaders = hasReaders === true;
  member.hadReaders ||= member.hasReaders;
  member.isDown = false;
  member.isInDoubt = round === 0;
  if (member.isInDoubt && leadership.transfer?.to === from.replicaId) giveUpTransfer(state, leadership);
  if (round > member.round) {
    member.round = round;
    if (endRound(state, leadership) && beginRound(state, leadership)) sendHeartbeats(state, leadership);
  }
  return member;
}

/**
 * If this replica leads, sends a heartbeat to all members and probes the log of `from` again. Called when that member
 * campaigns, is in doubt or asks for a heartbeat, because it may have missed messages or restarted.
 */
export function remindOfLeader<P>(state: State<P>, from: Member): void {
  const { leadership } = state;
  const member = leadership?.progress.get(from.replicaId);
  if (leadership === undefined || member === undefined) return;
  wakeUp(state, leadership);
  if (member.flow === "replicate") member.forgetMatch();
  member.isDown = false;
  sendHeartbeats(state, leadership);
  replicateTo(state, member);
}

export function tickLeader<P>(state: State<P>, leadership: Leadership): void {
  leadership.heartbeatTicks = haveAllBeenReached(leadership) ? 1 : leadership.heartbeatTicks + 1;
  leadership.lastIndexAtTick = state.log.lastIndex;
  leadership.idleTicks++;
  for (const member of leadership.progress.values()) if (member.tick()) replicateTo(state, member);
  for (const member of leadership.progress.values()) member.trackLag(state.commit);
  if (!reachesQuorum(state, leadership)) {
    becomeFollower(state, { term: termOf(state), leader: null });
    return;
  }
  tickTransfer(state, leadership);
  if (tickRound(state, leadership)) sendHeartbeats(state, leadership);
  sleepWhenIdle(state, leadership);
  if (leadership.isAsleep || leadership.heartbeatTicks < state.options.heartbeatTicks) return;
  sendHeartbeats(state, leadership);
  promptTarget(state, leadership);
}

/**
 * Whether every member has acknowledged an entry that was appended after the previous tick. That append counts as a
 * heartbeat at the previous tick, so no member waits longer for a message than the heartbeat interval. Members that had
 * readers need real heartbeats, which tell them whether they lag.
 */
function haveAllBeenReached({ progress, lastIndexAtTick }: Leadership): boolean {
  for (const { match, hadReaders } of progress.values()) if (match <= lastIndexAtTick || hadReaders) return false;
  return true;
}

/**
 * Check-quorum (safety rule 5): whether this leader and the members that replied within the last election timeout
 * include a quorum of W voters.
 */
const reachesQuorum = <P>(state: State<P>, { progress }: Leadership): boolean =>
  hasQuorum(
    state.membership.current,
    "commit",
    (id) => id === state.self || (progress.get(id)?.silentTicks ?? Infinity) < state.options.electionTicks,
  );

/**
 * Stops replication to a member while the link to its broker is down. Discards the member's acknowledgements, because
 * the broker may come back with another disk. A sleeping leader that keeps its quorum has nothing to do, and sleeps on.
 */
export function onMemberDown<P>(state: State<P>, leadership: Leadership, member: FollowerProgress): void {
  member.forgetMatch();
  member.isDown = true;
  member.hasReplied = false;
  if (!leadership.isAsleep || !hasLinksToQuorum(state, leadership)) wakeUp(state, leadership);
  if (leadership.transfer?.to === member.member.replicaId) giveUpTransfer(state, leadership);
}

export function onMemberUp<P>(state: State<P>, leadership: Leadership, member: FollowerProgress): void {
  wakeUp(state, leadership);
  member.isDown = false;
  replicateTo(state, member);
}
