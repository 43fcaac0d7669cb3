/** The functions that a `LevelProcess` runs. It has at most one database open. */
import { open } from "node:fs/promises";
import { Level } from "level";
import type { Change } from "../database.ts";

/**
 * The size of the write buffer and of the block cache. LevelDB's defaults are 4 and 8 MiB, but these databases are
 * small, and their values are rarely read.
 */
const BUFFER_BYTES = 1024 * 1024;
/** An answer to a scan ends after this many entries, or with the entry that exceeds this many bytes. */
const SCAN_ENTRIES = 1000;
const SCAN_BYTES = 256 * 1024;
/** A character that sorts after every character of a key. */
const END = "\uffff";
/**
 * `abstract-level` copies the options of a batch for each operation, and adds these fields to the copy. That takes a
 * third of the time if they exist already.
 */
const OPERATION_FIELDS = { type: "put", key: "", value: undefined, keyEncoding: "utf8", valueEncoding: "buffer" };

interface Scan {
  nextv(size: number): Promise<[string, Buffer][]>;
  close(): Promise<void>;
}

/** The values are joined, because each buffer in a message costs a call of JavaScript in both processes. */
export interface ScannedEntries {
  readonly keys: readonly string[];
  readonly sizes: readonly number[];
  readonly values: Buffer;
}

let level: Level<string, Buffer>;
const scans = new Map<number, Scan>();

/**
 * On macOS, LevelDB's `fsync` leaves the data in the drive's cache. Node's sync uses `F_FULLFSYNC` there, which empties
 * that cache for all files.
 */
async function flushDriveCache(): Promise<void> {
  const folder = await open(level.location);
  await folder.sync().finally(() => folder.close());
}

export const levelCalls = {
  open(folder: string): Promise<void> {
    scans.clear();
    level = new Level<string, Buffer>(folder, {
      keyEncoding: "utf8",
      valueEncoding: "buffer",
      writeBufferSize: BUFFER_BYTES,
      cacheSize: BUFFER_BYTES,
    });
    return level.open();
  },

  getMany: (keys: string[]): Promise<(Buffer | undefined)[]> => level.getMany(keys),

  async batch(changes: Change[]): Promise<void> {
    await level.batch(changes, { ...OPERATION_FIELDS, sync: true });
    if (process.platform === "darwin") await flushDriveCache();
  },

  /** Begins or continues a scan. Returns no entries at its end. */
  async scan(id: number, prefix: string): Promise<ScannedEntries> {
    const options = { gte: prefix, lt: `${prefix}${END}`, highWaterMarkBytes: SCAN_BYTES };
    const scan = scans.getOrInsertComputed(id, () => level.iterator(options));
    const entries = await scan.nextv(SCAN_ENTRIES);
    const values = entries.map(([, value]) => value);
    return {
      keys: entries.map(([key]) => key),
      sizes: values.map(({ length }) => length),
      values: Buffer.concat(values),
    };
  },

  async endScan(id: number): Promise<void> {
    await scans.get(id)?.close();
    scans.delete(id);
  },

  close: (): Promise<void> => level.close(),
};

export type LevelCalls = typeof levelCalls;
