/**
 * Decides how full a disk may be. A disk counts as 100 % full when only its reserve is free, because it then refuses
 * records.
 */

export interface DiskLimits {
  /** The setting `balance.diskPercentMax`. */
  readonly percentMax: number;
  /** The setting `disk.reserveBytes`. */
  readonly reserveBytes: number;
}

/** The sizes are undefined if the file system does not report them. */
export interface DiskUse {
  readonly diskBytes?: number | undefined;
  readonly diskFreeBytes?: number | undefined;
  readonly refusesRecords?: boolean;
}

/**
 * Moves fill a disk only up to this many points below the maximum, and a relief empties it as far, so that one relief
 * does not cause the next.
 */
const MARGIN_PERCENT = 5;

/** Returns the bytes that moves may add to a disk. A negative number is the amount that a relief takes away. */
export const roomBytesOf = (disk: DiskUse, limits: DiskLimits): number =>
  bytesUntil(limits.percentMax - MARGIN_PERCENT, disk, limits);

export const needsRelief = (disk: DiskUse, limits: DiskLimits): boolean =>
  bytesUntil(limits.percentMax, disk, limits) < 0;

function bytesUntil(percent: number, { diskBytes, diskFreeBytes }: DiskUse, { reserveBytes }: DiskLimits): number {
  if (diskBytes === undefined || diskFreeBytes === undefined) return Number.POSITIVE_INFINITY;
  return Math.floor((percent / 100) * (diskBytes - reserveBytes) - (diskBytes - diskFreeBytes));
}
