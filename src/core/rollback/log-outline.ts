/** Finds where two logs of one replica set part, although a rollback may have let both use the same terms. */
import { assert } from "../../base/assert.js";
import { indexPlus, type LogIndex, type Term } from "../../base/ids.js";
import type { Log } from "../storage/log.js";

/** The first entry of a term. Two leaders of the same term have accepted theirs at different times. */
interface TermStart {
  readonly index: LogIndex;
  readonly term: Term;
  /** Absent if the log no longer has the entry that began the term. */
  readonly acceptedMs?: number;
}

/** What remains in memory of a log that was set aside. */
export interface LogOutline {
  readonly startOffset: number;
  readonly endOffset: number;
  readonly lastIndex: LogIndex;
  /** The newest terms, oldest first. */
  readonly terms: readonly TermStart[];
}

type ReadableLog = Pick<Log, "logStart" | "lastIndex" | "startOffset" | "endOffset" | "termAt" | "read">;

const TERMS_MAX = 256;

export async function outlineOf(log: ReadableLog & Pick<Log, "termRuns">): Promise<LogOutline> {
  const terms: TermStart[] = [];
  for (const { first: index, term } of log.termRuns.slice(-TERMS_MAX)) {
    const isStart = log.termAt(indexPlus(index, -1)) !== term;
    terms.push(isStart ? { index, term, acceptedMs: (await frameAt(log, index)).acceptedTimeMs } : { index, term });
  }
  return { startOffset: log.startOffset, endOffset: log.endOffset, lastIndex: log.lastIndex, terms };
}

/**
 * Returns the first offset of the outlined log that `log` lacks, or its end offset if there is none. Returns undefined
 * if `log` has dropped the entries that would show it.
 */
export async function firstLostOffset(outline: LogOutline, log: ReadableLog): Promise<number | undefined> {
  const first = indexPlus(log.logStart.index, 1);
  let hasCommonEntry = log.logStart.index === 0;
  for (const [at, { index: start, term, acceptedMs }] of outline.terms.entries()) {
    const last = indexPlus(outline.terms[at + 1]?.index ?? indexPlus(outline.lastIndex, 1), -1);
    if (last < first) continue;
    const index = start < first ? first : start;
    const isSameTerm = index <= log.lastIndex && log.termAt(index) === term;
    const isKnown = index === start && acceptedMs !== undefined;
    const isSameLeader = isSameTerm && (!isKnown || (await frameAt(log, index)).acceptedTimeMs === acceptedMs);
    if (!isSameLeader) return hasCommonEntry ? offsetAt(log, index) : undefined;
    hasCommonEntry = true;
    const end = endOfTerm(log, index, last);
    if (end <= last) return offsetAt(log, end);
  }
  return hasCommonEntry ? outline.endOffset : undefined;
}

/** Returns the first entry after `from` that has another term or is missing, but at most the one after `last`. */
function endOfTerm(log: ReadableLog, from: LogIndex, last: LogIndex): LogIndex {
  let inside = from;
  let outside = indexPlus(last, 1);
  while (outside - inside > 1) {
    const middle = indexPlus(inside, Math.floor((outside - inside) / 2));
    if (log.termAt(middle) === log.termAt(from)) inside = middle;
    else outside = middle;
  }
  return outside;
}

const offsetAt = async (log: ReadableLog, index: LogIndex): Promise<number> =>
  index > log.lastIndex ? log.endOffset : (await frameAt(log, index)).baseOffset;

async function frameAt(log: ReadableLog, index: LogIndex): Promise<{ baseOffset: number; acceptedTimeMs: number }> {
  const [frame] = await log.read(index, index, 1, "outline");
  assert(frame !== undefined, "reading an entry of the log returns it");
  return frame;
}
