/** Checks whole objects, and uploads damaged ones again. */
import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { copiesOf, keyOf } from "../objects/object-names.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { readObject } from "./read-object.ts";
import type { TieredPartition } from "./tier-services.ts";

export const hasEntriesOf = ({ replica }: TieredPartition, { level, first }: StoredPart): boolean =>
  level === 0 && first > replica.log.logStart.index;

/** @throws QuireError STORE_UNAVAILABLE */
export const isIntact = ({ services, folder }: TieredPartition, part: StoredPart): Promise<boolean> =>
  services.transfers.read(async (memory) => {
    const into = part.level === 0 ? memory(part.bytes + part.outlineBytes) : undefined;
    for (const name of copiesOf(part)) {
      const content = await services.store.get(keyOf(folder, name), undefined, into);
      if (content !== undefined && crc32(content) === part.crc32) return true;
    }
    return false;
  });

/** Any replica may do this at any time, because it writes only the bytes that the name has always stood for. */
export const repair = (partition: TieredPartition, part: StoredPart): Promise<void> =>
  partition.services.transfers.run(async (memory) => {
    const { services, replica, folder } = partition;
    await services.claim.generation();
    const { content, part: made } = await readObject(replica, part, memory);
    const key = keyOf(folder, part.name);
    if (made.crc32 !== part.crc32)
      return services.logger.error(
        { key },
        "cannot repair an object, because this replica makes other bytes of its entries",
      );
    await services.store.put(key, content);
    services.logger.warn({ key }, "repaired a damaged object from the local log; check the store");
  });
