import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import { StoreFailures } from "../../base/store-failures.ts";
import { type Destination, damageOf } from "./destination.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { filesOf } from "./manifest.ts";

export interface Verified {
  readonly id: string;
  readonly chunks: number;
  readonly bytes: number;
  /** Empty if the backup is intact. */
  readonly problems: readonly { readonly file: string; readonly problem: string }[];
}

const CHUNKS_AT_ONCE = 4;

/**
 * Reads every file of the backups, and compares it with its checksum. A chunk that several backups share is read once.
 */
export async function verifyBackups(
  destination: Destination,
  ids: readonly string[],
  onProgress: (id: string, share: number) => void,
): Promise<Verified[]> {
  const known = new Map<string, string | undefined>();
  const failures = new StoreFailures();
  const results: Verified[] = [];
  for (const id of ids) {
    const manifest = await destination.manifestOrDamage(id);
    if (manifest instanceof QuireError) {
      const problem =
        manifest.reason === "BACKUP_DAMAGED" ? "does not match its checksum" : `is unreadable: ${manifest.message}`;
      results.push({ id, chunks: 0, bytes: 0, problems: [{ file: `backups/${id}.jsonl`, problem }] });
      continue;
    }
    const files = filesOf(manifest);
    const bytes = sumOf([...files.values()], (chunk) => chunk.bytes);
    let readBytes = 0;
    await forEachLimited(files, CHUNKS_AT_ONCE, async ([key, chunk]) => {
      if (!known.has(key)) {
        known.set(key, undefined);
        const noteDamage = (thrown: unknown) =>
          known.set(key, String(damageOf(thrown).details["problem"] ?? "has an invalid name"));
        const failure = await failures.attempt(() => destination.content(key, chunk).catch(noteDamage));
        if (failure !== undefined) known.set(key, `is unreadable: ${failure.message}`);
      }
      readBytes += chunk.bytes;
      onProgress(id, readBytes / bytes);
    });
    const problems = [...files.keys()].flatMap((file) =>
      known.get(file) === undefined ? [] : { file, problem: known.get(file) as string },
    );
    results.push({ id, chunks: files.size, bytes, problems });
  }
  return results;
}
