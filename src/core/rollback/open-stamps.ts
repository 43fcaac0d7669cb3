import type { Clock, Logger, Random } from "../../base/ports.ts";
import type { DataFolder } from "../storage/data-folder.ts";
import type { Files } from "../storage/files.ts";
import { countLostWrites, noteWrites } from "../storage/write-note.ts";
import { Stamps } from "./stamps.ts";

interface OpenStampsOptions {
  readonly files: Files;
  readonly clock: Clock;
  readonly random: Random;
  readonly folder: DataFolder;
  readonly path: string;
  readonly logger: Logger;
}

export interface StampedFolder {
  readonly stamps: Stamps;
  /** Saves the last stamp. The logs must be closed first. */
  close(): Promise<void>;
}

/** Loads the stamps of a data folder. If its database has lost synced writes, all replicas become forgetful. */
export async function openStamps(options: OpenStampsOptions): Promise<StampedFolder> {
  const { files, clock, random, folder, path, logger } = options;
  const { store, identity } = folder;
  const stamps = await Stamps.load({ store, clock, random });
  const noteOptions = { files, clock, folder: path, incarnation: identity.incarnation, store };
  const lostWrites = await countLostWrites(noteOptions);
  if (lostWrites > 0) {
    logger.error(
      { folder: path, lostWrites },
      "both copies of the database went back in time, for example because their *.log files were deleted; " +
        "the replicas of this broker do not count until the other brokers have repaired them",
    );
    for (const record of await store.replicas()) stamps.marks.setForgetful(record, true);
    stamps.marks.forgetUnknown();
    stamps.addVerdict({ runId: stamps.beginRun().id, movedOn: [] });
    await stamps.save();
  }
  const note = await noteWrites(noteOptions);
  // The former note would repeat the loss after a power failure.
  if (lostWrites > 0) await note?.sync();
  return {
    stamps,
    async close() {
      await stamps.close();
      await note?.close();
    },
  };
}
