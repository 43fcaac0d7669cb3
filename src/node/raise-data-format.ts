import { features, supports } from "../base/feature-level.ts";
import type { Logger } from "../base/ports.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { DataFolder } from "../core/storage/data-folder.ts";
import { OLDEST_DATA_FORMAT, SMALL_LOGS_FORMAT } from "../core/storage/identity.ts";

/**
 * Raises the data folder to format 2 when the cluster reaches feature level 2, and to format 3 at level 10. Earlier
 * releases then refuse the folder with a clear message. Each log also raises the format before it writes its first
 * frame of version 2, but the cluster metadata or a snapshot may need the format earlier.
 */
export function raiseDataFormat(
  folder: Pick<DataFolder, "raiseFormat">,
  metadata: MetadataMachine,
  logger: Logger,
): void {
  let raised = OLDEST_DATA_FORMAT;
  metadata.watch(() => {
    const format = formatAt(metadata.state.sections.featureLevel.level);
    if (format <= raised) return;
    raised = format;
    folder.raiseFormat(format).catch((error: unknown) => {
      // The next change to the metadata causes another attempt.
      raised = OLDEST_DATA_FORMAT;
      logger.warn({ error }, "the format of the data folder could not be raised");
    });
  });
}

function formatAt(level: number): 1 | 2 | 3 {
  if (supports(level, features.smallLogs)) return SMALL_LOGS_FORMAT;
  return level >= 2 ? 2 : OLDEST_DATA_FORMAT;
}
