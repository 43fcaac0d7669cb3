import type { Logger } from "../base/ports.js";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.js";
import type { DataFolder } from "../core/storage/data-folder.js";

/**
 * Raises the data folder to format 2 when the cluster reaches feature level 2. Earlier releases then refuse the folder
 * with a clear message. Each log also raises the format before it writes its first frame of version 2, but the cluster
 * metadata or a snapshot may need the format earlier.
 */
export function raiseDataFormat(
  folder: Pick<DataFolder, "raiseFormat">,
  metadata: MetadataMachine,
  logger: Logger,
): void {
  let isRaised = false;
  metadata.watch(() => {
    if (isRaised || metadata.state.sections.featureLevel.level < 2) return;
    isRaised = true;
    folder.raiseFormat(2).catch((error: unknown) => {
      // The next change to the metadata causes another attempt.
      isRaised = false;
      logger.warn({ error }, "the format of the data folder could not be raised");
    });
  });
}
