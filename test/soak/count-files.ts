import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { unlessMissing } from "../../scripts/bench/holdings.ts";
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES } from "../../src/core/storage/segments/segment.ts";

/**
 * Counts the files of a data folder so that only a leak raises the result. Each log counts as one, and only the longest
 * log with records adds its files:
 *
 * - A small log moves from the database to files for good when it once outgrows its room. That adds a dozen files, at
 *   any time of the run.
 * - A coordinator cuts its log only after twice the size of its state. With the soak's segments of a minute, its files
 *   come and go in waves of half an hour.
 */
export async function countFiles(dataFolder: string): Promise<number> {
  let [count, longest] = [0, 0];
  const visit = async (folder: string, isOfLogs: boolean): Promise<void> => {
    for (const entry of (await readdir(folder, { withFileTypes: true }).catch(unlessMissing)) ?? []) {
      const path = join(folder, entry.name);
      count += 1;
      if (!entry.isDirectory()) continue;
      if (isOfLogs) longest = Math.max(longest, (await countIfRecords(path).catch(unlessMissing)) ?? 0);
      else await visit(path, entry.name === "logs");
    }
  };
  await visit(dataFolder, false);
  return count + longest;
}

/** Returns 0 if the segments before the last have no records. */
async function countIfRecords(log: string): Promise<number> {
  const names = (await readdir(log)).sort();
  const newest = names.findLast((name) => name.endsWith(".log"));
  if (newest === undefined) return 0;
  const file = await open(join(log, newest));
  const { buffer } = await file.read(Buffer.alloc(SEGMENT_HEADER_BYTES)).finally(() => file.close());
  const header = decodeSegmentHeader(buffer);
  return typeof header === "object" && header.start.baseOffset === 0 ? 0 : names.length;
}
