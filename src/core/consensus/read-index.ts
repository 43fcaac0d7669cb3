/**
 * Linearizable reads without a log entry (safety rule 9; Ongaro's dissertation, 6.4). After a leader has committed an
 * entry of its own term, its commit index is a valid read point if R voters then confirm that they still follow the
 * leader in this term. One round of confirmations serves all reads that were waiting when the round began. Heartbeats
 * and append messages carry the number of the round.
 */
import { hasQuorum } from "./quorum.ts";
import { isServing, type Leadership, type State } from "./state.ts";
import type { RequestId } from "./types.ts";

/** The maximum number of reads that wait for the next round. Further reads fail immediately. */
const READS_WAITING_MAX = 65_536;
/** The number of election timeouts after which a round without R confirmations fails. */
const ROUND_TIMEOUTS_MAX = 10;

/** Adds a read. Returns whether a new round has begun that members must confirm. */
export function addRead<P>(state: State<P>, leadership: Leadership, id: RequestId): boolean {
  if (leadership.reads.waiting.length >= READS_WAITING_MAX) {
    state.effects.push({ kind: "read-failed", id });
    return false;
  }
  leadership.reads.waiting.push(id);
  return beginRound(state, leadership);
}

/**
 * Begins a round for the waiting reads, unless one is in progress or the leader has not committed an entry of its term.
 * Returns whether members must confirm the new round: a leader that is a quorum by itself needs no confirmation.
 */
export function beginRound<P>(state: State<P>, leadership: Leadership): boolean {
  const { reads } = leadership;
  if (reads.confirming !== undefined || reads.waiting.length === 0 || !isServing(state)) return false;
  leadership.round++;
  reads.confirming = { round: leadership.round, index: state.commit, ids: reads.waiting, ticks: 0 };
  reads.waiting = [];
  return !endRound(state, leadership);
}

/**
 * Ends the round and answers its reads if a quorum of R voters, including the leader, has confirmed the round. Returns
 * whether the round ended.
 */
export function endRound<P>(state: State<P>, { reads, progress }: Leadership): boolean {
  const { confirming } = reads;
  if (confirming === undefined) return false;
  const isConfirmed = hasQuorum(
    state.membership.current,
    "election",
    (id) => id === state.self || (progress.get(id)?.round ?? 0) >= confirming.round,
  );
  if (!isConfirmed) return false;
  reads.confirming = undefined;
  for (const id of confirming.ids) state.effects.push({ kind: "read-ready", id, index: confirming.index });
  return true;
}

/**
 * Counts one tick, and fails the reads of a round that has lasted too long. A leader that reaches W voters but not R
 * keeps its leadership. Its reads would otherwise stay in memory, and keep the replica set awake. Returns whether a new
 * round has begun that members must confirm.
 */
export function tickRound<P>(state: State<P>, leadership: Leadership): boolean {
  const { confirming } = leadership.reads;
  if (confirming === undefined) return false;
  confirming.ticks++;
  if (confirming.ticks < ROUND_TIMEOUTS_MAX * state.options.electionTicks) return false;
  leadership.reads.confirming = undefined;
  for (const id of confirming.ids) state.effects.push({ kind: "read-failed", id, isOverdue: true });
  return beginRound(state, leadership);
}
