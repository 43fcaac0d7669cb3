import { sha256 } from "./document.ts";
import type { SavedFile } from "./manifest.ts";
import type { CopyRun } from "./partition-copy.ts";

/** Writes a file that is named after its content, unless the destination has it. */
export async function saveFile(run: CopyRun, keyOf: (file: SavedFile) => string, content: Buffer): Promise<SavedFile> {
  const file = { sha256: sha256(content), bytes: content.length };
  if (run.sizes.get(keyOf(file)) === file.bytes) return file;
  await run.store.put(keyOf(file), content);
  run.advance(0, file.bytes);
  return file;
}
