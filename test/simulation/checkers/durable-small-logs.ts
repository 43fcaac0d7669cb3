import { basename, dirname } from "node:path";
import { decodeValue } from "../../../src/core/storage/database/database-content.ts";
import { decodeImage } from "../../../src/core/storage/small/folder-image.ts";
import type { DurableDisk } from "./durable-journal.ts";

const COPIES = ["/data/db", "/data/db-copy"];

export interface DurableDatabases extends DurableDisk {
  /** Returns the values of the keys with this prefix in one copy of a database, sorted by key. */
  databaseValues(folder: string, prefix: string): Buffer[];
}

/** Returns the disk as the next process sees it: the folder of a log in the database hides the one on the disk. */
export const withSmallLogs = (disk: DurableDatabases): Pick<DurableDisk, "durableBytes"> => ({
  durableBytes(path, from, to) {
    const [first, second] = COPIES.map((copy) => {
      const pages = disk.databaseValues(copy, `log/${basename(dirname(path))}.`).map(decodeValue);
      if (pages.length === 0) return disk.durableBytes(path, from, to);
      if (!pages.every((page) => page !== undefined)) return undefined;
      const bytes = new Map(decodeImage(Buffer.concat(pages))).get(basename(path));
      return bytes !== undefined && bytes.length >= to ? bytes.subarray(from, to) : undefined;
    });
    return second !== undefined && first?.equals(second) ? first : undefined;
  },
});
