/** Searches the frames of a log that are in memory. */
import { assert } from "../../../base/assert.ts";
import { type LogIndex, logIndex, type Offset } from "../../../base/ids.ts";
import { endOffsetOf } from "../../../base/records/frame.ts";
import type { TailEntry, TailWindow } from "./tail-window.ts";

/** The entries to search, from the one after `after` through `last`. The first entries may no longer be in memory. */
interface Range {
  readonly after: LogIndex;
  readonly last: LogIndex;
}

/** Returns the frame that contains `offset`, or undefined if that frame is not in memory. */
export function frameWithOffset(window: TailWindow, offset: Offset, { after, last }: Range): TailEntry | undefined {
  const { oldest } = window;
  if (oldest === undefined || oldest.baseOffset > offset) return undefined;
  let low = Math.max(oldest.index, after + 1);
  let high: number = last;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const frame = window.entry(logIndex(middle));
    assert(frame !== undefined, "the frames in memory have no gap");
    if (endOffsetOf(frame) > offset) high = middle;
    else low = middle + 1;
  }
  const found = window.entry(logIndex(low));
  return found !== undefined && found.offsetSpan > 0 && endOffsetOf(found) > offset ? found : undefined;
}

export function firstWhere(
  window: TailWindow,
  { after, last }: Range,
  isMatch: (frame: TailEntry) => boolean,
): TailEntry | undefined {
  const { oldest } = window;
  if (oldest === undefined) return undefined;
  for (let index = Math.max(oldest.index, after + 1); index <= last; index++) {
    const frame = window.entry(logIndex(index));
    if (frame !== undefined && isMatch(frame)) return frame;
  }
  return undefined;
}
