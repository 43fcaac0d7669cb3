import { Fifo } from "../../base/algorithms/fifo.ts";
import type { LogIndex, Term } from "../../base/ids.ts";
import type { LogPosition } from "../consensus/types.ts";
import { notWritten, unknownOutcome } from "./replica-errors.ts";
import type { Committed, Placed } from "./replica-ports.ts";

/** The number of ticks without leadership after which waiting proposals fail with an unknown outcome. */
export const ORPHAN_TICKS = 40;

/** A proposal that was appended to the log and has no outcome yet. */
export interface WaitingProposal {
  readonly at: Placed;
  readonly done: (outcome: Committed | Error) => void;
  onDisk: ((at: Placed) => void) | undefined;
}

/**
 * Proposals that this replica has appended and not answered. Each one is answered exactly once: when its entry was
 * applied, when its entry can certainly never commit, or with an unknown outcome. The outcome is unknown, for example,
 * after `ORPHAN_TICKS` without leadership, because this replica may then never learn it.
 *
 * An entry that was truncated here, because it conflicts with a later leader's log, may still commit. Another replica
 * may have the entry. If the later leader fails before it has committed an entry of its own, that replica can become
 * the leader and commit the truncated entry. The outcome is certain only when the truncated entry or a conflicting one
 * has committed.
 */
export class WaitingProposals {
  /** The proposals whose entries are in the log, in log order. */
  readonly #queue = new Fifo<WaitingProposal>();
  /** The proposals whose entries were truncated. */
  #displaced: WaitingProposal[] = [];
  /** The number of proposals at the front of the queue whose entries are on this replica's disk. */
  #onDiskCount = 0;
  /** Ticks without leadership while proposals wait. */
  #orphanTicks = 0;

  get size(): number {
    return this.#queue.size + this.#displaced.length;
  }

  add(proposal: WaitingProposal): void {
    this.#queue.push(proposal);
  }

  /** Calls `onDisk` for the proposals through log index `index`, whose entries are on this replica's disk. */
  synced(index: LogIndex): void {
    for (
      let next = this.#queue.at(this.#onDiskCount);
      next !== undefined && next.at.index <= index;
      next = this.#queue.at(this.#onDiskCount)
    ) {
      this.#onDiskCount += 1;
      next.onDisk?.(next.at);
      next.onDisk = undefined;
    }
  }

  /**
   * Answers the proposals whose outcome is certain now that the committed entry with this log index and term is
   * applied.
   */
  applied(index: LogIndex, term: Term, replicasOnDisk: (index: LogIndex) => number): void {
    for (let first = this.#queue.at(0); first !== undefined && first.at.index <= index; first = this.#queue.at(0)) {
      this.#queue.shift();
      this.#onDiskCount = Math.max(0, this.#onDiskCount - 1);
      answer(first, { index, term }, replicasOnDisk);
    }
    if (this.#displaced.length > 0) this.#answerDisplaced(index, term, replicasOnDisk);
  }

  /** Sets aside the proposals from log index `from` on. Their entries were truncated, but may still commit. */
  truncated(from: LogIndex): void {
    this.#displaced = this.#displaced.concat(this.#takeFrom(from));
  }

  /**
   * Fails all proposals, because a snapshot at `index` has replaced the log. The old log had no entry at `index`, or
   * one that conflicts with the snapshot. The entries of the old log from `index` on can therefore never commit. The
   * outcome of the other proposals is unknown: earlier entries may be part of the snapshot, and truncated entries may
   * still commit.
   */
  installed(index: LogIndex): void {
    for (const proposal of this.#takeFrom(index)) proposal.done(notWritten(proposal.at));
    this.failAll((at) => unknownOutcome(at, "this broker lost the partition's leadership and got a snapshot"));
  }

  /** Counts one tick. After `ORPHAN_TICKS` without leadership, all proposals fail. */
  tick(isLeader: boolean): void {
    if (isLeader || this.size === 0) {
      this.#orphanTicks = 0;
      return;
    }
    this.#orphanTicks += 1;
    if (this.#orphanTicks >= ORPHAN_TICKS)
      this.failAll((at) => unknownOutcome(at, "this broker lost the partition's leadership"));
  }

  failAll(error: (at: Placed) => Error): void {
    const failed = this.#displaced;
    this.#displaced = [];
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) failed.push(next);
    this.#onDiskCount = 0;
    this.#orphanTicks = 0;
    for (const proposal of failed) proposal.done(error(proposal.at));
  }

  /**
   * Answers the proposals whose entries were truncated, if their outcome is certain after the entry with this log index
   * and term has committed. Every later leader has the committed entry. A truncated entry at the same log index has
   * committed only if its term is `term`: another leader had then kept the entry and sent it back. A truncated entry
   * after `index` can still commit only if its term is not lower than `term`, because terms never decrease along a log.
   */
  #answerDisplaced(index: LogIndex, term: Term, replicasOnDisk: (index: LogIndex) => number): void {
    const displaced = this.#displaced;
    this.#displaced = [];
    for (const proposal of displaced) {
      if (proposal.at.index <= index || proposal.at.term < term) answer(proposal, { index, term }, replicasOnDisk);
      else this.#displaced.push(proposal);
    }
  }

  /** Removes the proposals at or after log index `from` from the queue, and returns them in log order. */
  #takeFrom(from: LogIndex): WaitingProposal[] {
    const taken: WaitingProposal[] = [];
    for (
      let last = this.#queue.at(this.#queue.size - 1);
      last !== undefined && last.at.index >= from;
      last = this.#queue.at(this.#queue.size - 1)
    ) {
      this.#queue.pop();
      taken.push(last);
    }
    this.#onDiskCount = Math.min(this.#onDiskCount, this.#queue.size);
    return taken.reverse();
  }
}

/** Reports a proposal as committed if its entry is the one at this position, and otherwise as not written. */
function answer(
  { at, done }: WaitingProposal,
  { index, term }: LogPosition,
  replicasOnDisk: (index: LogIndex) => number,
): void {
  if (at.index === index && at.term === term)
    done({ index, term, baseOffset: at.baseOffset, replicasOnDisk: replicasOnDisk(index) });
  else done(notWritten(at));
}
