/** Chooses the copy from which a replica set continues, and finds out what that copy may lack. Pure. */
import { logIndex, term } from "../../../base/ids.ts";
import type { LogPosition, Member, QuorumSet } from "../../../core/consensus/types.ts";
import { maxOf } from "../folder-contents.ts";
import type { LogExtent } from "../replica-copy.ts";
import { electsLeader, type StartingLog } from "./elects-leader.ts";
import { hasEveryCommit, hasQuorum } from "./quorum.ts";
import type { PlacedCopy } from "./survey.ts";

export interface Source extends PlacedCopy {
  readonly log: LogExtent;
}

export interface Verdict {
  /** Undefined if no survivor has a usable log. */
  readonly source: Source | undefined;
  /**
   * Whether the survivors elect no leader without a recovery, even after they have ended all the doubts that they can
   * end.
   */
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

/** What the metadata says about a replica set. */
export interface Assignment {
  /** The configuration with which an empty log begins. */
  readonly initial: QuorumSet;
  /** The replicas that the survivors have, or create when they start. */
  readonly members: readonly Member[];
}

export function judgeCopies(copies: readonly PlacedCopy[], assignment?: Assignment): Verdict {
  const usable = copies.filter((copy): copy is Source => copy.log !== undefined);
  // The log with the highest term may lack an entry that another survivor knows to be committed: a later leader, now
  // lost, may have committed an entry of an earlier term (Figure 8 of the Raft paper). An election prevents this with
  // its quorum, which the survivors do not have.
  const [source] = usable
    .filter(({ log }) => usable.every((other) => contains(log, other.log.committed)))
    .sort(mostCompleteFirst);
  const isWhole = ({ replicaId, nodeId }: Member): boolean =>
    usable.some((copy) => copy.replicaId === replicaId && copy.nodeId === nodeId && copy.log.doubt === undefined);
  const chosen = source ?? usable.sort(mostCompleteFirst)[0];
  const isHalted = (source === undefined && usable.length > 0) || !mayElect(copies, assignment);
  return {
    source: chosen,
    isHalted,
    hasQuorum: source !== undefined && !isHalted && hasQuorum(source.log.configuration, isWhole),
    isComplete: source !== undefined && hasEveryCommit(source.log.configuration, isWhole),
    committedOffset: maxOf(copies.map(({ committedOffset }) => committedOffset)),
    nextTerm: maxOf(copies.flatMap(({ term, log }) => [term, log?.last.term ?? 0])) + 1,
  };
}

/**
 * Whether the survivors can elect a leader with the logs that they have after their start. A broker sets a log with
 * unreadable entries aside, and begins it again in doubt. It also creates the replicas that it had no time for. Such
 * empty logs may help, and never count against an election: if the set halts nevertheless, the next survey shows them
 * as they are, whereas a needless recovery cannot be undone.
 */
function mayElect(copies: readonly PlacedCopy[], assignment: Assignment | undefined): boolean {
  const kept = new Map(
    copies.flatMap(({ replicaId, log, damage }) =>
      log === undefined || (damage !== undefined && log.doubt === "damaged") ? [] : [[replicaId, log] as const],
    ),
  );
  if (electsLeader(kept)) return true;
  if (assignment === undefined) return false;
  const empty: StartingLog = {
    last: { index: logIndex(0), term: term(0) },
    configuration: { ...assignment.initial, learners: [] },
  };
  const logOf = ({ replicaId }: Member): StartingLog =>
    kept.get(replicaId) ??
    (copies.some((copy) => copy.replicaId === replicaId) ? { ...empty, doubt: "damaged" } : empty);
  return electsLeader(new Map([...copies, ...assignment.members].map((member) => [member.replicaId, logOf(member)])));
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
