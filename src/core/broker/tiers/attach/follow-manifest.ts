/** Steps for a log whose objects another log has gone on to delete. */
import { offset } from "../../../../base/ids.ts";
import { EntryKind } from "../../../replica/replica-ports.ts";
import { encodeTrimEntry } from "../../formats/trim-entry.ts";
import type { StoredPart } from "../state/stored-part.ts";
import type { TieredPartition } from "../upload/tier-services.ts";

export function trimBefore({ replica }: TieredPartition, before: number): Promise<void> {
  const entry = { kind: EntryKind.trim, body: encodeTrimEntry(offset(before)) };
  return new Promise((resolve, reject) =>
    replica.propose(entry, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve())),
  );
}

/** The log indexes after `index` belong to this cluster's own entries. */
export async function partsThrough(
  tiered: TieredPartition,
  parts: readonly StoredPart[],
  index: number,
): Promise<StoredPart[]> {
  const { services, folder } = tiered;
  const page = parts.find(({ level, first, last }) => level > 0 && first <= index && index < last);
  return [
    ...parts.filter(({ last }) => last <= index),
    ...(page ? await partsThrough(tiered, await services.pages.open(folder, page), index) : []),
  ];
}
