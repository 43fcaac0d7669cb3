import type { StatsFs } from "node:fs";

/**
 * Whether a broker's disk has room for records.
 * - `low`: the free space is below the reserve (`disk.reserveBytes`). Leaders on this broker refuse new records. So do
 *   leaders on other brokers that need this disk for a quorum. The broker still stores records that other leaders have
 *   already accepted.
 * - `none`: the free space is below half of the reserve. The broker also refuses records from other leaders. The
 *   remaining space is for votes, metadata and snapshots, and for entries that free space, such as trims.
 */
export type DiskRoom = "enough" | "low" | "none";

type FileSystemStats = Pick<StatsFs, "blocks" | "bavail" | "bsize" | "frsize">;

/** The usual block size of a file system. */
const BLOCK_BYTES = 4_096;

/**
 * Returns the free bytes of a file system. Infinity if it reports no size, like a tmpfs without a limit.
 *
 * POSIX counts free blocks in units of `f_frsize` (`statvfs`). On Linux, `f_bsize` may be larger, because it is the
 * preferred size of a transfer. In a folder that Docker Desktop shares, `f_bsize` is 1 MiB and a block has 4 KiB, so
 * that 1 GB of free space would look like 256 GB.
 */
export function freeBytesOf({ blocks, bavail, bsize, frsize }: FileSystemStats): number {
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  // An unknown block size is assumed to be small, because an overestimate would let the disk fill up.
  return bavail * (frsize || Math.min(bsize, BLOCK_BYTES));
}

/** Returns the size of a file system, in the units of `freeBytesOf`. */
export const sizeBytesOf = (stats: FileSystemStats): number => freeBytesOf({ ...stats, bavail: stats.blocks });
