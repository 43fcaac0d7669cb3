/** The temporary folder of a benchmark's brokers: its creation, size and free space. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { QuireError } from "../../base/errors.ts";

/**
 * The beginning of the names of all folders that `createBenchFolder` creates. It contains the host name, because the
 * parent folder may be shared with other machines. Their folders must not be removed, because this machine cannot check
 * whether their benchmarks still run.
 */
const PREFIX = `quire-bench-${hostname()}-`;
/**
 * The disk space that is needed in addition to the records, for batch headers, journals and the space that brokers keep
 * free (`disk.reserveBytes`): a fixed amount, and a share of the records' size.
 */
const SPARE_BYTES = 1_500_000_000;
const SPARE_SHARE = 0.05;

/**
 * Creates a folder for the brokers' data. Removes the folders of benchmarks that were killed.
 *
 * @param parent by default, the system's folder for temporary files
 * @throws QuireError INVALID_FIELD
 */
export function createBenchFolder(parent: string | undefined): string {
  const base = parent === undefined ? tmpdir() : resolve(parent);
  try {
    mkdirSync(base, { recursive: true });
    removeAbandoned(base);
    return mkdtempSync(join(base, `${PREFIX}${process.pid}-`));
  } catch (cause) {
    throw new QuireError("INVALID_FIELD", `cannot create a folder in ${base}: ${String(cause)}`, { cause });
  }
}

/** Removes the folders whose process no longer runs. The name of a folder contains the process id of its benchmark. */
function removeAbandoned(base: string): void {
  for (const name of readdirSync(base)) {
    const pid = name.startsWith(PREFIX) ? Number.parseInt(name.slice(PREFIX.length), 10) : Number.NaN;
    if (pid > 0 && !isRunning(pid)) rmSync(join(base, name), { recursive: true, force: true });
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/**
 * Returns the total size of the files in a folder and its subfolders. Files that are deleted during the call do not
 * count.
 */
export function folderBytes(folder: string): number {
  let bytes = 0;
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    bytes += statSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false })?.size ?? 0;
  }
  return bytes;
}

export const inMegabytes = (bytes: number): string => `${Math.floor(bytes / 1e6).toLocaleString("en")} MB`;

/**
 * Checks that a disk has enough space for the records of a benchmark.
 *
 * @param bytes the size of the records
 * @param copies the number of replicas on this disk
 * @throws QuireError DISK_FULL
 */
export function checkFreeSpace({
  bytes,
  copies,
  freeBytes,
  folder,
}: {
  bytes: number;
  copies: number;
  freeBytes: number;
  folder: string;
}): void {
  const needed = bytes * copies * (1 + SPARE_SHARE) + SPARE_BYTES;
  if (needed <= freeBytes) return;
  throw new QuireError(
    "DISK_FULL",
    `${inMegabytes(bytes)} of records on ${copies} brokers need about ${inMegabytes(needed)}, ` +
      `but the disk of ${folder} has ${inMegabytes(freeBytes)} free; ` +
      "reduce --bytes, or set --data to a folder on a larger disk",
    { details: { needed: Math.ceil(needed), free: freeBytes } },
  );
}
