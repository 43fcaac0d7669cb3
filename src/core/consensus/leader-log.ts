/** How a leader appends entries to its log, and commits them. */

import { becomeFollower } from "./become-follower.ts";
import { leaveJoint, planChange } from "./configuration.ts";
import { wakeUp } from "./quiescence.ts";
import { quorumIndex } from "./quorum.ts";
import { beginRound, endRound } from "./read-index.ts";
import { announceCommit, matchOf, replicateToAll, sendHeartbeats, trackMembers } from "./replication.ts";
import {
  announceConfiguration,
  commitThrough,
  isServing,
  type Leadership,
  nextIndex,
  type State,
  send,
  termOf,
} from "./state.ts";
import {
  type Configuration,
  type Entry,
  EntryKind,
  type Event,
  type LogPosition,
  type ProposalRefusal,
} from "./types.ts";

type Propose<P> = Extract<Event<P>, { kind: "propose" }>;
type Reconfigure = Extract<Event, { kind: "reconfigure" }>;

export function propose<P>(state: State<P>, { id, entry, payload, isFollowed }: Propose<P>): void {
  const { leadership } = state;
  const why = refusalOfProposal(state, entry);
  if (leadership === undefined || why !== undefined) {
    state.effects.push({ kind: "refused", id, why: why ?? "not-leader" });
    return;
  }
  wakeUp(state, leadership);
  state.effects.push({ kind: "accepted", id, at: appendOwn(state, entry, payload) });
  if (isFollowed !== true) replicateToAll(state, leadership);
}

function refusalOfProposal<P>({ leadership }: State<P>, entry: Entry["kind"]): ProposalRefusal | undefined {
  if (leadership === undefined) return "not-leader";
  if (leadership.transfer !== undefined) return "transferring";
  return entry === EntryKind.noOp || entry === EntryKind.configuration ? "invalid" : undefined;
}

export function reconfigure<P>(state: State<P>, { id, target }: Reconfigure): void {
  const { leadership } = state;
  const configuration = planChange(state.membership.current, target);
  const why = refusalOfChange(state) ?? (configuration === undefined ? "invalid" : undefined);
  if (leadership === undefined || configuration === undefined || why !== undefined) {
    state.effects.push({ kind: "refused", id, why: why ?? "invalid" });
    return;
  }
  wakeUp(state, leadership);
  state.effects.push({ kind: "accepted", id, at: appendOwn(state, EntryKind.configuration, null, configuration) });
  adoptConfiguration(state, leadership, configuration);
}

/**
 * Returns the reason to refuse a reconfiguration, if there is one. A leader makes one change at a time, and none before
 * it has committed an entry of its own term (safety rule 6).
 */
function refusalOfChange<P>(state: State<P>): ProposalRefusal | undefined {
  const { leadership, membership, commit } = state;
  if (leadership === undefined) return "not-leader";
  if (leadership.transfer !== undefined) return "transferring";
  if (!isServing(state)) return "term-not-committed";
  return membership.current.incoming !== undefined || membership.index > commit ? "reconfiguring" : undefined;
}

/** Appends an entry of the leader's term. The leader counts its own copy only after the sync (safety rule 2). */
export function appendOwn<P>(
  state: State<P>,
  kind: Entry["kind"],
  payload: P | null,
  configuration?: Configuration,
): LogPosition {
  const index = nextIndex(state);
  const term = termOf(state);
  state.log.append(index, term);
  const entry: Entry<P> =
    configuration === undefined ? { index, term, kind, payload } : { index, term, kind, payload, configuration };
  state.effects.push({ kind: "append", entries: [entry] });
  return { index, term };
}

/**
 * Commits the entries that a quorum of W voters has on disk, if the last of them is of the leader's own term (safety
 * rule 3).
 */
export function advanceCommit<P>(state: State<P>): void {
  const { leadership } = state;
  if (leadership === undefined) return;
  const index = quorumIndex(state.membership.current, (id) => matchOf(state, id));
  if (index <= state.commit || state.log.termAt(index) !== termOf(state)) return;
  commitThrough(state, index);
  if (beginRound(state, leadership)) sendHeartbeats(state, leadership);
  announceCommit(state);
  completeChange(state, leadership);
}

/**
 * Continues a reconfiguration after a commit. If a joint configuration has committed, proposes the incoming set alone.
 * If that set has committed, a leader that is not a voter in it steps down.
 */
function completeChange<P>(state: State<P>, leadership: Leadership): void {
  const { membership, commit } = state;
  if (membership.index > commit) return;
  if (membership.current.incoming !== undefined) {
    const configuration = leaveJoint(membership.current);
    appendOwn(state, EntryKind.configuration, null, configuration);
    adoptConfiguration(state, leadership, configuration);
    return;
  }
  if (membership.isVoter(state.self)) return;
  sendHeartbeats(state, leadership);
  const successor = membership.current.voters.find(
    ({ replicaId }) =>
      matchOf(state, replicaId) === state.log.lastIndex && leadership.progress.get(replicaId)?.isInDoubt === false,
  );
  if (successor !== undefined) send(state, successor, { kind: "timeout-now", term: termOf(state) });
  becomeFollower(state, { term: termOf(state), leader: null });
}

function adoptConfiguration<P>(state: State<P>, leadership: Leadership, configuration: Configuration): void {
  state.membership.adopt(state.log.lastIndex, configuration);
  announceConfiguration(state);
  trackMembers(state, leadership);
  replicateToAll(state, leadership);
  // The new quorums may be smaller, so some entries may already be committed, and some reads confirmed.
  advanceCommit(state);
  endRound(state, leadership);
  if (beginRound(state, leadership)) sendHeartbeats(state, leadership);
}
