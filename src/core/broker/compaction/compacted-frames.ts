import type { Frame } from "../../../base/records/frame.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { findState } from "../partition/partition-state.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import type { ChunkCache } from "./chunk-cache.ts";
import { ChunkDirectory } from "./chunk-directory.ts";
import { endOfFragment, frameOfFragment } from "./fragments.ts";

export interface CompactedFrames {
  /** The fragments from the offset on, hidden ones too. */
  readonly frames: readonly Frame[];
  /** The ranges without records, from the offset to the end of the frames or of their chunk. */
  readonly removed: readonly { readonly from: number; readonly to: number }[];
}

/**
 * Reads records for queue groups from one chunk, beginning at an offset that is compacted.
 *
 * @throws QuireError as `readChunk`
 */
export async function compactedFrames(
  replica: Replica,
  chunks: ChunkCache,
  { offset, framesMax }: { readonly offset: number; readonly framesMax: number },
): Promise<CompactedFrames> {
  // Trimmed records are missing too, but queue groups may have carried them forward.
  if (offset < replica.logStartOffset) return { frames: [], removed: [] };
  const directory = findState(replica, ChunkDirectory);
  const chunk = directory?.next(offset);
  const end = Math.min(chunk?.to ?? Number.POSITIVE_INFINITY, directory?.compactedTo ?? offset);
  if (chunk === undefined) return { frames: [], removed: [{ from: offset, to: end }] };
  const fragments = chunks.find(chunk) ?? (await chunks.load(historyOf(replica), chunk));
  if (directory?.next(offset) !== chunk) return await compactedFrames(replica, chunks, { offset, framesMax });
  const later = fragments.filter((fragment) => endOfFragment(fragment) > offset && fragment.baseOffset < end);
  const taken = later.slice(0, framesMax);
  if (taken.length < later.length) chunks.keep(chunk, fragments);
  else chunks.drop(chunk);
  const starts = [offset, ...taken.map(endOfFragment)];
  const removed = starts
    .map((from, at) => ({ from, to: later[at]?.baseOffset ?? end }))
    .filter(({ from, to }) => from < to);
  return { frames: taken.map((fragment) => frameOfFragment(fragment, chunk.index)), removed };
}
