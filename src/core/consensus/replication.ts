/** How a leader brings its members up to date: it sends them entries and snapshots, and handles their replies. */
import { assert } from "../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex, type ReplicaId } from "../../base/ids.ts";
import { FollowerProgress } from "./follower-progress.ts";
import { type Leadership, nextIndex, type State, send, termOf } from "./state.ts";
import type { Event, Message } from "./types.ts";

type AppendReply = Extract<Message, { kind: "append-reply" }>;
type Replicated = Extract<Event, { kind: "replicated" }>;
type SnapshotSent = Extract<Event, { kind: "snapshot-sent" }>;

/**
 * Adds new members of the configuration in force to the leader's `progress`, and removes former ones. New members are
 * probed from the end of the log.
 */
export function trackMembers<P>(state: State<P>, { progress }: Leadership): void {
  const { members } = state.membership;
  for (const id of progress.keys()) if (state.membership.member(id) === undefined) progress.delete(id);
  for (const member of members) {
    if (member.replicaId === state.self || progress.has(member.replicaId)) continue;
    progress.set(member.replicaId, new FollowerProgress(member, nextIndex(state), state.options));
  }
}

export function sendHeartbeats<P>(state: State<P>, leadership: Leadership): void {
  leadership.heartbeatTicks = 0;
  for (const member of leadership.progress.values()) sendHeartbeat(state, leadership, member);
}

/**
 * Sends a heartbeat to each member with readers that has committed entries and may not know it. With
 * `announcesCommits`, members without readers get it too.
 */
export function announceCommit<P>(state: State<P>): void {
  const { leadership, options } = state;
  if (leadership === undefined) return;
  for (const member of leadership.progress.values()) {
    if (!member.hasReaders && options.announcesCommits !== true) continue;
    if (commitFor(state, member) > member.announced) sendHeartbeat(state, leadership, member);
  }
}

function sendHeartbeat<P>(state: State<P>, { round }: Leadership, progress: FollowerProgress): void {
  const commit = commitFor(state, progress);
  progress.announced = commit;
  const heartbeat = { kind: "heartbeat", term: termOf(state), commit, round, quiesce: false } as const;
  send(
    state,
    progress.member,
    progress.hadReaders && progress.isLagging ? { ...heartbeat, isLagging: true } : heartbeat,
  );
}

const commitFor = <P>({ commit }: State<P>, { match }: FollowerProgress): LogIndex => (match < commit ? match : commit);

export function replicateToAll<P>(state: State<P>, { progress }: Leadership): void {
  for (const member of progress.values()) replicateTo(state, member);
}

/**
 * Sends one member the next entries, a probe or a snapshot, unless `progress` shows that nothing is left to send or
 * that the leader must wait.
 */
export function replicateTo<P>(state: State<P>, progress: FollowerProgress): void {
  const { log, leadership } = state;
  assert(leadership !== undefined, "only a leader replicates");
  if (progress.isDown || progress.isWaiting || progress.requested !== undefined || progress.flow === "snapshot") return;
  const previousIndex = indexPlus(progress.next, -1);
  const previousTerm = log.termAt(previousIndex);
  const to = progress.member;
  const term = termOf(state);
  if (previousTerm === undefined) {
    progress.becomeSnapshot();
    progress.requested = progress.next;
    state.effects.push({ kind: "send-snapshot", to, term });
    return;
  }
  const previous = { index: previousIndex, term: previousTerm };
  const { commit } = state;
  const { round } = leadership;
  if (progress.next > log.lastIndex) {
    if (progress.flow !== "probe") return;
    progress.onProbeSent();
    send(state, to, { kind: "append", term, previous, commit, entries: [], round });
    return;
  }
  if (progress.isWindowFull) return;
  progress.requested = progress.next;
  state.effects.push({ kind: "replicate", to, term, previous, through: log.lastIndex, commit, round });
}

export function onReplicated<P>(state: State<P>, { to, term, through, bytes }: Replicated): void {
  const progress = state.leadership?.progress.get(to);
  if (progress?.requested === undefined || progress.flow === "snapshot" || term !== termOf(state)) return;
  const { requested } = progress;
  progress.requested = undefined;
  // If `next` has changed since the request, for example after a rejection, the result is outdated.
  if (requested === progress.next) {
    if (through === undefined || through < requested) progress.pause();
    else if (progress.flow === "probe") progress.onProbeSent();
    else progress.onEntriesSent(through, bytes);
  }
  replicateTo(state, progress);
}

export function onSnapshotSent<P>(state: State<P>, { to, term, snapshot }: SnapshotSent): void {
  const progress = state.leadership?.progress.get(to);
  if (progress?.requested === undefined || term !== termOf(state)) return;
  progress.requested = undefined;
  if (progress.flow !== "snapshot") replicateTo(state, progress);
  else if (snapshot === undefined) progress.pause();
  else progress.onSnapshotSent(snapshot.index);
}

/**
 * Handles a member's reply to an append in this term. Returns whether the member has acknowledged more entries. The
 * leader may then be able to commit more.
 */
export function onAcknowledgement<P>(
  state: State<P>,
  progress: FollowerProgress,
  { match, rejected }: AppendReply,
): boolean {
  if (rejected !== undefined) {
    onRejection(state, progress, rejected);
    return false;
  }
  // A follower cannot match entries beyond the end of the leader's log, so such a reply is invalid.
  if (match > state.log.lastIndex) return false;
  const hasAdvanced = progress.acknowledge(match);
  if (progress.flow === "snapshot" && progress.requested === undefined && match >= state.log.start.index)
    progress.leaveSnapshot();
  replicateTo(state, progress);
  return hasAdvanced;
}

/**
 * Handles the rejection of an append: the member's log lacks the entry at `previous`. The leader probes the member
 * again from an earlier entry. If `previous` is the last entry that the member has acknowledged, the member has lost
 * this entry, or the reply is very late. In both cases the acknowledgement no longer counts. The member's hint and the
 * leader's search each skip whole terms (Ongaro's dissertation, 3.5).
 */
function onRejection<P>(
  state: State<P>,
  progress: FollowerProgress,
  { previous, hint }: NonNullable<AppendReply["rejected"]>,
): void {
  const { flow, match, next } = progress;
  if (flow === "snapshot" || previous < match) return;
  if (flow === "probe" && previous !== next - 1) return;
  if (previous === match) progress.match = logIndex(0);
  const agreed = state.log.lastAtMost(hint.index < previous ? hint.index : indexPlus(previous, -1), hint.term).index;
  progress.becomeProbe(indexPlus(maxIndex(agreed, progress.match), 1));
  replicateTo(state, progress);
}

const maxIndex = (a: LogIndex, b: LogIndex): LogIndex => (a > b ? a : b);

/**
 * Returns the log index through which the replica is known to have the leader's log on disk. For the leader itself,
 * this is the log index of its last synced entry (safety rule 2).
 */
export function matchOf<P>({ self, log, leadership }: State<P>, id: ReplicaId): LogIndex {
  return id === self ? log.syncedIndex : (leadership?.progress.get(id)?.match ?? logIndex(0));
}
