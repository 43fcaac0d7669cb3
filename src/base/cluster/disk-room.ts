import { execFileSync } from "node:child_process";

/**
 * Whether a broker's disk has room for records.
 * - `low`: the free space is below the reserve (`disk.reserveBytes`). Leaders on this broker refuse new records. So do
 *   leaders on other brokers that need this disk for a quorum. The broker still stores records that other leaders have
 *   already accepted.
 * - `none`: the free space is below half of the reserve. The broker also refuses records from other leaders. The
 *   remaining space is for votes, metadata and snapshots, and for entries that free space, such as trims.
 */
export type DiskRoom = "enough" | "low" | "none";

/** The fields of `fs.statfs` that `freeBytesOf` uses. */
export interface FileSystemStats {
  readonly blocks: number;
  readonly bavail: number;
  readonly bsize: number;
  /** Absent in older releases of Node. */
  readonly frsize?: number;
}

/** The usual block size of a file system. */
const BLOCK_BYTES = 4_096;
const blockBytes = new Map<string, number>();

/**
 * Returns the free bytes of the file system that contains `path`. Infinity if the file system reports no size, like a
 * tmpfs without a limit.
 *
 * POSIX counts free blocks in units of `f_frsize` (`statvfs`). On Linux, `f_bsize` may be larger, because it is the
 * preferred size of a transfer. In a folder that Docker Desktop shares, `f_bsize` is 1 MiB and a block has 4 KiB, so
 * that 1 GB of free space would look like 256 GB. If Node does not report `f_frsize` on Linux, the command `stat` does.
 * This command runs once for each path, because the block size of a mounted file system does not change.
 */
export function freeBytesOf(
  path: string,
  { blocks, bavail, bsize, frsize }: FileSystemStats,
  ask: (path: string) => number = askStat,
): number {
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  if (frsize !== undefined && frsize > 0) return bavail * frsize;
  if (process.platform !== "linux") return bavail * bsize;
  let unit = blockBytes.get(path);
  if (unit === undefined) {
    // If `stat` fails, a small block size is assumed. The free space may then be underestimated, and producers are
    // refused too early. An overestimate would let the disk fill up, and logs would fail.
    unit = ask(path) || Math.min(bsize, BLOCK_BYTES);
    blockBytes.set(path, unit);
  }
  return bavail * unit;
}

/** Returns the size of the file system that contains `path`, in the units of `freeBytesOf`. */
export const sizeBytesOf = (path: string, stats: FileSystemStats): number =>
  freeBytesOf(path, { ...stats, bavail: stats.blocks });

/** Returns the block size in bytes, or 0 if the command `stat` fails. Minimal containers may lack this command. */
function askStat(path: string): number {
  try {
    return (
      Number(
        execFileSync("stat", ["-f", "-c", "%S", path], {
          encoding: "utf8",
          stdio: ["ignore", "pipe", "ignore"],
          timeout: 5_000,
        }),
      ) || 0
    );
  } catch {
    return 0;
  }
}
