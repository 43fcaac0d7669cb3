/** How a follower or learner stores its leader's entries, and acknowledges those that are on disk. */
import { assert } from "../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex } from "../../base/ids.ts";
import { becomeFollower } from "./become-follower.ts";
import { startElection } from "./candidate.ts";
import { queryLeaderSoon, tryToEndDoubt } from "./doubt.ts";
import { onLeaderContact } from "./election-timer.ts";
import {
  announceConfiguration,
  commitThrough,
  isPromotable,
  isSaved,
  type State,
  send,
  setTicking,
  termOf,
} from "./state.ts";
import type { Entry, LogPosition, Member, Message, SnapshotMeta } from "./types.ts";

type Append<P> = Extract<Message<P>, { kind: "append" }>;
type Heartbeat = Extract<Message, { kind: "heartbeat" }>;
type Reply = Extract<Message, { kind: "append-reply" | "heartbeat-reply" }>;
type Snapshot<P> = Extract<Message<P>, { kind: "snapshot" }>;

/**
 * Accepts the sender as the leader of the message's term. If that term is over, replies with the current term and
 * returns false.
 */
function follow<P>(state: State<P>, from: Member, message: Append<P> | Heartbeat | Snapshot<P>): boolean {
  const term = termOf(state);
  if (message.term < term) {
    // The reply would depose the leader before the target of its transfer can ask for votes.
    if (state.campaign.ownVotePending?.isTransfer !== true)
      send(state, from, { kind: "heartbeat-reply", term, round: 0 });
    return false;
  }
  state.campaign.blocksCandidate = false;
  if (message.term > term || state.leader === null) {
    assert(message.term > term || state.role !== "leader", "a term has one leader");
    becomeFollower(state, { term: message.term, leader: from, cause: from.replicaId });
    queryLeaderSoon(state);
    return true;
  }
  assert(
    state.leader.replicaId === from.replicaId,
    () => `replicas ${state.leader?.replicaId} and ${from.replicaId} both lead term ${term}`,
  );
  if (state.following.isSuspect) queryLeaderSoon(state);
  onLeaderContact(state);
  return true;
}

export function onAppend<P>(state: State<P>, from: Member, append: Append<P>): void {
  if (!isWellFormed(append) || !follow(state, from, append)) return;
  setTicking(state, true);
  const { following, log } = state;
  const { previous, entries } = append;
  if (following.leaderCommit === undefined || append.commit > following.leaderCommit)
    following.leaderCommit = append.commit;
  if (append.round > following.round) following.round = append.round;
  if (following.installing !== undefined) return;
  // The leader's log has all entries that are committed here. The logs can differ only after them.
  if (previous.index > state.commit && log.termAt(previous.index) !== previous.term) {
    reject(state, from, previous);
    return;
  }
  storeEntries(state, entries);
  const matching = indexPlus(previous.index, entries.length);
  if (matching > following.verified) following.verified = matching;
  following.isReplyDue = true;
  commitThrough(state, lower(append.commit, following.verified));
  tryToEndDoubt(state);
  // Entries that are still being written are acknowledged after their sync.
  if (log.syncedIndex >= following.verified) acknowledge(state);
}

/**
 * Whether the entries follow `previous` without a gap, and their terms neither decrease nor exceed the sender's term.
 */
function isWellFormed<P>({ term, previous, entries }: Append<P>): boolean {
  let last = previous;
  for (const entry of entries) {
    if (entry.index !== last.index + 1 || entry.term < last.term) return false;
    last = entry;
  }
  return last.term <= term;
}

/**
 * Rejects an append because this log has no entry that matches `previous`. The hint is the last position at which the
 * logs may still match.
 */
function reject<P>(state: State<P>, from: Member, previous: LogPosition): void {
  const { log, commit, following } = state;
  let hint = log.lastAtMost(lower(previous.index, log.lastIndex), previous.term);
  if (hint.index < commit) {
    const term = log.termAt(commit);
    assert(term !== undefined, "the commit index lies in the log");
    hint = { index: commit, term };
  }
  reply(state, from, {
    kind: "append-reply",
    term: termOf(state),
    match: logIndex(0),
    rejected: { previous: previous.index, hint },
    round: confirmedRound(state, following.round),
  });
}

/** Appends the entries that this log lacks. Truncates the log only if an entry conflicts (safety rule 4). */
function storeEntries<P>(state: State<P>, entries: readonly Entry<P>[]): void {
  const { log, commit } = state;
  const skipped = entries.findIndex((entry) => entry.index > commit && log.termAt(entry.index) !== entry.term);
  const first = entries[skipped];
  if (first === undefined) return;
  if (first.index <= log.lastIndex) truncate(state, first.index);
  const missing = skipped === 0 ? entries : entries.slice(skipped);
  for (const entry of missing) log.append(entry.index, entry.term);
  state.effects.push({ kind: "append", entries: missing });
  const latest = missing.findLast((entry) => entry.configuration !== undefined);
  if (latest === undefined) return;
  for (const { index, configuration } of missing)
    if (configuration !== undefined) state.membership.adopt(index, configuration);
  announceConfiguration(state);
}

function truncate<P>(state: State<P>, from: LogIndex): void {
  const { commit, following, log, membership } = state;
  assert(from > commit, () => `entry ${from} is committed through ${commit} and never truncated`);
  assert(
    from > following.verified,
    () => `entry ${from} came from this term's leader, which never overwrites its own log`,
  );
  state.effects.push({ kind: "truncate", from });
  log.truncate(from);
  if (membership.truncate(from)) announceConfiguration(state);
}

/**
 * Returns the log index through which the log on this replica's disk is known to equal the leader's. The leader may be
 * this replica.
 */
export const agreedIndex = <P>({ role, following, log }: State<P>): LogIndex =>
  role === "leader" ? log.syncedIndex : lower(following.verified, log.syncedIndex);

/**
 * Acknowledges the leader's entries that are on this replica's disk, if term and vote are on disk too (safety rule 2).
 * Sends nothing while a snapshot is replacing the log: `onSnapshotInstalled` acknowledges the snapshot.
 */
export function acknowledge<P>(state: State<P>): void {
  const { following, leader } = state;
  if (leader === null || state.role === "leader" || !isSaved(state) || following.installing !== undefined) return;
  const match = agreedIndex(state);
  const isReply = following.isReplyDue && match === following.verified;
  if (match <= following.acknowledged && !isReply) return;
  following.acknowledged = match;
  if (match === following.verified) following.isReplyDue = false;
  reply(state, leader, {
    kind: "append-reply",
    term: termOf(state),
    match,
    round: confirmedRound(state, following.round),
  });
}

/**
 * Each reply says whether this replica has readers. A leader announces only acknowledged entries as committed, so it
 * always knows this in time, and a sleeping replica set need not wake for a new reader.
 */
const reply = <P>(state: State<P>, leader: Member, message: Reply): void =>
  send(state, leader, state.following.hasReaders ? { ...message, hasReaders: true } : message);

/**
 * Returns the round of read confirmations to repeat in a reply. This is 0 for a replica in doubt, which must not
 * confirm reads (safety rule 10).
 */
const confirmedRound = <P>({ doubt }: State<P>, round: number): number => (doubt === undefined ? round : 0);

export function onHeartbeat<P>(state: State<P>, from: Member, heartbeat: Heartbeat): void {
  if (!follow(state, from, heartbeat)) return;
  const { following, log } = state;
  if (heartbeat.round > following.round) following.round = heartbeat.round;
  following.isLagging = heartbeat.isLagging === true;
  commitThrough(state, lower(heartbeat.commit, following.verified));
  const isComplete = log.lastIndex === state.commit && log.syncedIndex === log.lastIndex && isSaved(state);
  if (heartbeat.quiesce && isComplete && heartbeat.commit === state.commit && state.doubt === undefined) {
    setTicking(state, false);
    return;
  }
  setTicking(state, true);
  reply(state, from, { kind: "heartbeat-reply", term: termOf(state), round: confirmedRound(state, heartbeat.round) });
}

export function onSnapshot<P>(state: State<P>, from: Member, message: Snapshot<P>): void {
  if (!follow(state, from, message)) return;
  setTicking(state, true);
  const { following, log } = state;
  const { snapshot } = message;
  if (following.installing !== undefined) return;
  following.isReplyDue = true;
  // All entries that a snapshot covers are committed. If the log has the last of them, it has all of them and needs no
  // snapshot.
  if (snapshot.index <= state.commit || log.termAt(snapshot.index) === snapshot.term) {
    commitThrough(state, snapshot.index);
    acknowledge(state);
    return;
  }
  following.installing = snapshot;
  state.effects.push({ kind: "install-snapshot", from, snapshot, state: message.state });
}

/**
 * Adopts the position and the configuration of a snapshot that has replaced log and state on disk, and acknowledges it.
 */
export function onSnapshotInstalled<P>(state: State<P>, snapshot: SnapshotMeta): void {
  const { following, log, membership } = state;
  if (following.installing?.index !== snapshot.index || following.installing.term !== snapshot.term) return;
  assert(snapshot.index > state.commit, "a snapshot never lowers the commit index");
  following.installing = undefined;
  log.reset({ index: snapshot.index, term: snapshot.term });
  membership.reset(snapshot.index, snapshot.configuration);
  state.commit = snapshot.index;
  following.verified = snapshot.index;
  announceConfiguration(state);
  tryToEndDoubt(state);
  acknowledge(state);
}

/**
 * Starts an election immediately, because the leader transfers its leadership to this replica (safety rule 8). Skips
 * the pre-vote, because the other followers would refuse it.
 */
export function onTimeoutNow<P>(
  state: State<P>,
  from: Member,
  message: Extract<Message, { kind: "timeout-now" }>,
): void {
  if (message.term > termOf(state)) becomeFollower(state, { term: message.term, leader: from, cause: from.replicaId });
  if (message.term !== termOf(state) || state.leader?.replicaId !== from.replicaId || !isPromotable(state)) return;
  setTicking(state, true);
  startElection(state, { isTransfer: true });
}

const lower = (a: LogIndex, b: LogIndex): LogIndex => (a < b ? a : b);
