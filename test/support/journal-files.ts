/** Journal files that are written by a test instead of a journal. */
import type { Frame } from "../../src/base/records/frame.ts";
import { writeFile } from "../../src/core/storage/files.ts";
import {
  encodeFileHeader,
  encodeGroup,
  type JournalFileHeader,
  type JournalPart,
} from "../../src/core/storage/journal/journal-codec.ts";
import { journalName } from "../../src/core/storage/journal/journal-list.ts";
import type { FaultyFiles } from "./faulty-files.ts";
import { JOURNAL_FOLDER, recordOf } from "./journal-disk.ts";

const GROUP_BYTES_MAX = 100_000;

export const journalPath = (file: number): string => `${JOURNAL_FOLDER}/${journalName(file)}`;

/** Returns a part with frames of the log with this number. */
export const partOf = (log: number, frames: readonly Frame[]): JournalPart => ({ ...recordOf(log), frames });

export function groupBytes(group: number, parts: readonly JournalPart[]): Buffer {
  const into = Buffer.alloc(GROUP_BYTES_MAX);
  return into.subarray(0, encodeGroup(into, group, parts));
}

/** Writes and syncs a journal file. */
export async function writeJournalFile(
  files: FaultyFiles,
  header: JournalFileHeader,
  groups: readonly Buffer[],
): Promise<void> {
  await files.makeFolder(JOURNAL_FOLDER);
  await writeFile(files, journalPath(header.number), Buffer.concat([encodeFileHeader(header), ...groups]), {
    sync: true,
  });
  await files.syncFolder(JOURNAL_FOLDER);
}
