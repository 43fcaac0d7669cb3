import { MIB } from "../../base/limits.ts";
import type { Files } from "./files.ts";

const STEP_BYTES = MIB;

/**
 * Removes a file that nobody reads and that recovery ignores. The file is shortened step by step first, because a file
 * system that discards freed blocks delays all syncs of its disk meanwhile: by 25 ms for a journal file, but by only a
 * few for a step.
 */
export async function removeInSteps(files: Files, path: string): Promise<void> {
  // The steps only spare other writers, so the file is removed even if one fails.
  await shorten(files, path).catch(() => undefined);
  await files.remove(path);
}

async function shorten(files: Files, path: string): Promise<void> {
  const size = (await files.size(path)) ?? 0;
  if (size <= STEP_BYTES) return;
  const file = await files.open(path, "write");
  try {
    for (let bytes = size - STEP_BYTES; bytes > 0; bytes -= STEP_BYTES) await file.truncate(bytes);
  } finally {
    await file.close();
  }
}
