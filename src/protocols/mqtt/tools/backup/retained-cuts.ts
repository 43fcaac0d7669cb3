import { chainName, type SavedFile } from "../../../../tools/backup/manifest.js";
import type { SavedRow } from "../../state/sessions/backup/saved-rows.js";
import type { CoordinatorBackup } from "./saved-mqtt.js";

/**
 * Finds the sessions that are still owed retained messages. They get the messages from some offset on through their
 * backlogs instead. Returns the lowest such offset of each partition, by its `chainName`.
 */
export async function retainedCuts(
  coordinators: Iterable<CoordinatorBackup>,
  read: (file: SavedFile) => Promise<Buffer>,
): Promise<Map<string, number>> {
  const chains = new Map<number, string>();
  const cuts = new Map<string, number>();
  const lower = (source: number, offset: number): void => {
    const chain = chains.get(source);
    if (chain !== undefined) cuts.set(chain, Math.min(offset, cuts.get(chain) ?? offset));
  };
  for (const file of [...coordinators].flatMap(({ files }) => files)) {
    for (const row of JSON.parse(String(await read(file))) as SavedRow[]) {
      if (row[0] === "source") chains.set(row[1], chainName(row[2], row[3]));
      if (row[0] === "scan") for (const [source, offset] of row[2]) lower(source, offset);
      if (row[0] !== "flight") continue;
      const [, source, offset, , , isReleased, retainedName] = row;
      if (retainedName !== "" && !isReleased) lower(source, Math.max(0, offset + 1));
    }
  }
  return cuts;
}
