import type { LogIndex } from "../../../base/ids.ts";
import { type Files, syncFile } from "../files.ts";
import type { EntryPlace, LogState } from "./log-state.ts";
import type { OpenSegments } from "./open-segments.ts";
import { indexName, type Segment, segmentName } from "./segment.ts";

/** Truncated entries that have to be removed from a log's files before anything new is written. */
export interface PendingCut {
  /** The last segment that remains, if any. After the truncation, its entries end at `position`. */
  readonly kept: Segment | undefined;
  readonly position: number;
  readonly removed: ReadonlySet<Segment>;
}

interface CutLog {
  readonly files: Files;
  readonly folder: string;
  readonly openSegments: OpenSegments;
  readonly state: Pick<LogState, "segments">;
}

/**
 * Removes truncated entries from the files of a log, after a checkpoint has made the truncation permanent.
 *
 * @param written the end of the entries in the files. It may be before the cut, because entries that the journal
 *   refused are not in the files yet
 */
export async function removeCut(
  { files, folder, openSegments, state }: CutLog,
  cut: PendingCut,
  written: { index: LogIndex; place: EntryPlace },
): Promise<void> {
  const { kept, removed } = cut;
  const position = Math.min(cut.position, written.place.position);
  for (const segment of [...removed].sort((a, b) => b.first - a.first)) await removeSegment(files, folder, segment);
  if (removed.size > 0) await files.syncFolder(folder);
  if (kept === undefined || written.index < kept.first) return;
  try {
    await shorten(files, folder, openSegments, kept, position);
  } catch (error) {
    // The error does not matter if the log no longer contains the segment, for example because retention has removed it
    // in the meantime.
    if (state.segments.includes(kept)) throw error;
  }
}

/** Removes the files of a segment whose entries are truncated or dropped. */
export async function removeSegment(files: Files, folder: string, segment: Segment): Promise<void> {
  await files.remove(`${folder}/${segmentName(segment.first)}`);
  await files.remove(`${folder}/${indexName(segment.first)}`);
}

async function shorten(
  files: Files,
  folder: string,
  openSegments: OpenSegments,
  segment: Segment,
  position: number,
): Promise<void> {
  await files.remove(`${folder}/${indexName(segment.first)}`);
  const file = await files.open(`${folder}/${segmentName(segment.first)}`, "write");
  try {
    await file.truncate(position);
    // Until now, a read could load or rebuild an offset index with the places of truncated entries.
    openSegments.forget(segment);
    await syncFile(file);
  } finally {
    await file.close();
  }
}
