import { StoreFailures } from "../../../../base/store-failures.ts";
import { compareWrites, copiesOf, keyOf, manifestFolder, parseName, type WriteId } from "../objects/object-names.ts";
import type { TermWriter } from "./term-writer.ts";

/**
 * Deletes the objects from before a write that the state does not name. No entry can add them any more, so this needs
 * no clock, and later rounds may run meanwhile. Call it while no round runs and the newest manifest shows the state.
 * Returns their number.
 */
export async function collectOrphans(writer: TermWriter, before: WriteId): Promise<number> {
  const { folder, services } = writer;
  const { parts, published, lineage } = writer.state;
  const isOrphan = async (name: string): Promise<boolean> => {
    const named = parseName(name);
    if (named === undefined || compareWrites(named, before) >= 0) return false;
    // After a recovery or an attachment, such an object may be the last copy of its records.
    if (named.generation < before.generation && named.last > (lineage[named.generation] ?? 0)) return false;
    if (named.kind === "manifest") return name !== published?.name;
    const path = await services.pages.pathTo(
      folder,
      parts,
      ({ first, last }) => first <= named.first && named.first <= last,
    );
    return !path.flatMap(copiesOf).includes(name);
  };
  const failures = new StoreFailures();
  let count = 0;
  for (const listed of [manifestFolder(folder), folder]) {
    for await (const files of services.store.pages(listed)) {
      for (const { key } of files) {
        const name = key.slice(listed.length + 1);
        if (!writer.isLed) return count;
        await failures.attempt(async () => {
          if (key !== keyOf(folder, name) || !(await isOrphan(name))) return;
          await writer.delete(name);
          count += 1;
        });
      }
    }
  }
  failures.throwFirst();
  return count;
}
