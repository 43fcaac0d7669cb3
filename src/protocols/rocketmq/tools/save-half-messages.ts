import type { BackupCalls } from "../../../client/backup/backup-calls.js";
import { type CapturedTopic, placesOf } from "../../../tools/backup/capture.js";
import { forEachLimited } from "../../../tools/backup/for-each-limited.js";
import { chainName, halfKey, type SavedFile } from "../../../tools/backup/manifest.js";
import type { CopyRun } from "../../../tools/backup/partition-copy.js";
import { saveFile } from "../../../tools/backup/save-file.js";

const PARTITIONS_AT_ONCE = 8;

/** Returns the files by `chainName`. @throws QuireError PRECONDITION_FAILED if a leader has changed since the capture */
export async function saveHalfMessages(run: CopyRun & { readonly calls: BackupCalls }, topics: readonly CapturedTopic[]): Promise<Map<string, SavedFile[]>> {
  const saved = new Map<string, SavedFile[]>();
  const all = topics.flatMap(({ description, partitions }) => placesOf(description).map((place, at) => ({ place, capture: partitions[at]?.halfCapture })));
  await forEachLimited(all, PARTITIONS_AT_ONCE, async ({ place, capture }) => {
    if (!capture) return;
    const files: SavedFile[] = [];
    for await (const page of run.calls.exportHalfMessages(place, capture)) {
      run.signal.throwIfAborted();
      files.push(await saveFile(run, halfKey, page));
    }
    saved.set(chainName(place.topicId, place.partition), files);
  });
  return saved;
}
