/**
 * The health of a broker's disk, as that broker judges it. A broker whose disk is not `healthy` is called sick. The
 * position in this list, counted from 1, is the number in `quire.v1.DiskHealth`.
 */
export const diskHealths = [
  "healthy",
  /** The free space is below `disk.reserveBytes`, or a write has found no space. */
  "full",
  /** A read, write or sync has not ended within `disk.hungAfterMs`. */
  "hung",
  /** A write or sync has failed. */
  "failing",
] as const;
export type DiskHealth = (typeof diskHealths)[number];

export const diskHealthNumber = (health: DiskHealth): number => diskHealths.indexOf(health) + 1;

/** Returns undefined for 0, and for a value of a newer release. */
export const diskHealthOfNumber = (number: number): DiskHealth | undefined => diskHealths[number - 1];

/** Whether a broker can still store votes and commit entries. A full disk keeps a reserve for them. */
export const isWritable = (health: DiskHealth): boolean => health === "healthy" || health === "full";

const PREDICATES: Readonly<Record<DiskHealth, string>> = {
  healthy: "is healthy",
  full: "is nearly full",
  hung: "hangs",
  failing: "fails to write",
};

/** Returns a clause such as "the disk of broker 2 hangs". */
export const describeDisk = (nodeId: number, health: DiskHealth): string =>
  `the disk of broker ${nodeId} ${PREDICATES[health]}`;
