/** Chooses the copy from which a replica set continues, and finds out what that copy may lack. Pure. */
import type { LogPosition, Member } from "../../consensus/types.js";
import { maxOf } from "../folder-contents.js";
import type { LogExtent } from "../replica-copy.js";
import { electsLeader } from "./elects-leader.js";
import { hasEveryCommit, hasQuorum } from "./quorum.js";
import type { PlacedCopy } from "./survey.js";

export interface Source extends PlacedCopy {
  readonly log: LogExtent;
}

export interface Verdict {
  /** Undefined if no survivor has a usable log. */
  readonly source: Source | undefined;
  /** Whether the survivors elect no leader without a recovery, even after they have ended all the doubts that they can end. */
  readonly isHalted: boolean;
  /** Whether the survivors elect a leader, and their whole logs are a quorum of the source's configuration. */
  readonly hasQuorum: boolean;
  /** Whether the source is certain to have every committed entry. */
  readonly isComplete: boolean;
  /** The offset up to which records are known to have been committed. */
  readonly committedOffset: number;
  /** A term above all that the survivors have seen. */
  readonly nextTerm: number;
}

export function judgeCopies(copies: readonly PlacedCopy[]): Verdict {
  const usable = copies.filter((copy): copy is Source => copy.log !== undefined);
  // The log with the highest term may lack an entry that another survivor knows to be committed: a later leader, now lost, may have committed an entry of an
  // earlier term (Figure 8 of the Raft paper). An election prevents this with its quorum, which the survivors do not have.
  const [source] = usable.filter(({ log }) => usable.every((other) => contains(log, other.log.committed))).sort(mostCompleteFirst);
  const isWhole = ({ replicaId, nodeId }: Member): boolean =>
    usable.some((copy) => copy.replicaId === replicaId && copy.nodeId === nodeId && copy.log.doubt === undefined);
  const chosen = source ?? usable.sort(mostCompleteFirst)[0];
  // A broker sets a log aside that is in doubt because of unreadable entries, so that log does not take part as it is now.
  const starting = usable.filter(({ log, damage }) => damage === undefined || log.doubt === undefined);
  const isHalted = source === undefined || !electsLeader(new Map(starting.map(({ replicaId, log }) => [replicaId, log])));
  return {
    source: chosen,
    isHalted,
    hasQuorum: !isHalted && hasQuorum(source.log.configuration, isWhole),
    isComplete: source !== undefined && hasEveryCommit(source.log.configuration, isWhole),
    committedOffset: maxOf(copies.map(({ committedOffset }) => committedOffset)),
    nextTerm: maxOf(copies.flatMap(({ term, log }) => [term, log?.last.term ?? 0])) + 1,
  };
}

/** Entries before the start of a log were committed, so they are the same in every log. */
const contains = ({ start, last, termRuns }: LogExtent, { index, term }: LogPosition): boolean =>
  index <= start.index || (index <= last.index && termRuns.findLast(({ first }) => first <= index)?.term === term);

/** The order of safety rule 4. Of equal logs, one without damage comes first. */
const mostCompleteFirst = (a: Source, b: Source): number =>
  b.log.last.term - a.log.last.term ||
  b.log.last.index - a.log.last.index ||
  Number(a.damage !== undefined) - Number(b.damage !== undefined) ||
  a.nodeId - b.nodeId;
