/**
 * Pure functions that decide which entries of the journal a log takes over when it is opened. `README.md` explains the
 * rules.
 */

import { indexPlus, type LogIndex } from "../../../base/ids.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import type { Doubt } from "../../consensus/types.ts";
import type { LogState } from "../segments/log-state.ts";
import { mergeDoubts } from "../segments/recovery-rules.ts";

/**
 * One log's entries that previous processes left in the journal, and the unreadable journal groups that may have
 * contained more of them.
 */
export interface JournalTail {
  /** The log's entries by journal group, in the order in which they were written. */
  readonly parts: readonly { readonly group: number; readonly frames: readonly Frame[] }[];
  /**
   * Unreadable journal groups that may have contained entries of this log. `through`: the log index of the last such
   * entry, if known.
   */
  readonly lost: readonly {
    readonly kind: Doubt["kind"];
    readonly group: number;
    readonly through: LogIndex | undefined;
  }[];
}

export interface Replay {
  /** The frames that follow the log's last entry. */
  readonly frames: readonly Frame[];
  readonly doubt: Doubt | undefined;
}

/**
 * Returns the entries in the journal that follow the log's last entry, and a doubt if entries may be lost.
 *
 * @param voidThrough the number of the last journal group in which this log's entries are void; see
 *   `Checkpoint.voidThrough`
 */
export function replayOf(
  log: Pick<LogState, "lastIndex" | "lastTerm" | "endOffset" | "logStart" | "termAt">,
  tail: JournalTail,
  voidThrough: number,
): Replay {
  const frames: Frame[] = [];
  let next = indexPlus(log.lastIndex, 1);
  let { lastTerm, endOffset } = log;
  for (const part of tail.parts) {
    if (part.group <= voidThrough) continue;
    for (const frame of part.frames) {
      if (frame.index < next) {
        // Since its last truncation the log has had only one history. An entry that is found twice must therefore have
        // the same term both times.
        const known = frames[frame.index - log.lastIndex - 1]?.term ?? log.termAt(frame.index);
        if (frame.index > log.logStart.index && known !== frame.term) return damaged(frames, frame.index);
        continue;
      }
      if (frame.index > next || frame.term < lastTerm || frame.baseOffset !== endOffset) return damaged(frames, next);
      frames.push(frame);
      next = indexPlus(next, 1);
      lastTerm = frame.term;
      endOffset = endOffsetOf(frame);
    }
  }
  const missed = tail.lost.filter(
    ({ group, through }) => group > voidThrough && (through === undefined || through >= next),
  );
  const doubt = missed
    .map(({ kind }): Doubt => ({ kind, from: next }))
    .reduce<Doubt | undefined>(mergeDoubts, undefined);
  return { frames, doubt };
}

/** Returns the entries found so far and a doubt, because entry `from` was synced and is now missing or damaged. */
const damaged = (frames: readonly Frame[], from: LogIndex): Replay => ({ frames, doubt: { kind: "damaged", from } });
