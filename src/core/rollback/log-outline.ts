/** Finds where two logs of one replica set part, although a rollback may have let both use the same terms. */
import { assert } from "../../base/assert.ts";
import { indexPlus, type LogIndex, type Term } from "../../base/ids.ts";
import type { Frame, Log } from "../storage/log.ts";

/** The entries of one term. Their fingerprints differ from those of another leader of the same term. */
interface TermOutline {
  readonly term: Term;
  readonly first: LogIndex;
  readonly last: LogIndex;
  readonly firstPrint: string;
  readonly lastPrint: string;
}

/** What remains in memory of a log that was set aside. */
export interface LogOutline {
  readonly startOffset: number;
  readonly endOffset: number;
  /** The newest terms, oldest first. */
  readonly terms: readonly TermOutline[];
}

type ReadableLog = Pick<Log, "logStart" | "lastIndex" | "startOffset" | "endOffset" | "termAt" | "read">;

const TERMS_MAX = 256;

export async function outlineOf(log: ReadableLog & Pick<Log, "termRuns">): Promise<LogOutline> {
  const terms: TermOutline[] = [];
  const runs = log.termRuns.slice(-TERMS_MAX);
  for (const [at, { first, term }] of runs.entries()) {
    const next = runs[at + 1];
    const last = next === undefined ? log.lastIndex : indexPlus(next.first, -1);
    terms.push({ term, first, last, firstPrint: await printAt(log, first), lastPrint: await printAt(log, last) });
  }
  return { startOffset: log.startOffset, endOffset: log.endOffset, terms };
}

/**
 * Returns the first offset of the outlined log that `log` lacks, or its end offset if there is none. Returns undefined
 * if one of the logs has dropped the entries that would show it.
 */
export async function firstLostOffset({ terms, endOffset }: LogOutline, log: ReadableLog): Promise<number | undefined> {
  let hasCommonEntry = terms[0]?.first === 1 && log.logStart.index === 0;
  for (const { term, first, last, firstPrint, lastPrint } of terms) {
    if (last <= log.logStart.index) continue;
    const has = async (index: LogIndex, print: string): Promise<boolean> =>
      index > log.logStart.index && log.termAt(index) === term && (await printAt(log, index)) === print;
    if (await has(last, lastPrint)) {
      hasCommonEntry = true;
      continue;
    }
    if (!(await has(first, firstPrint))) return hasCommonEntry ? offsetAt(log, first) : undefined;
    const end = endOfTerm(log, first, last);
    return end <= last ? offsetAt(log, end) : undefined;
  }
  return hasCommonEntry ? endOffset : undefined;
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

async function printAt(log: ReadableLog, index: LogIndex): Promise<string> {
  const { acceptedTimeMs, batch } = await frameAt(log, index);
  return `${acceptedTimeMs}:${batch.crc32}`;
}

async function frameAt(log: ReadableLog, index: LogIndex): Promise<Frame> {
  const [frame] = await log.read(index, index, 1, "outline");
  assert(frame !== undefined, "reading an entry of the log returns it");
  return frame;
}
