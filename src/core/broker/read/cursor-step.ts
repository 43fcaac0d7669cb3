import type { Frame } from "../../../base/records/frame.ts";
import type { Turn } from "./read-pace.ts";

export interface ReadOptions {
  readonly bytesMax: number;
  readonly atLeastOne: boolean;
  readonly isWanted: () => boolean;
}

/** The disk access of one call to `read`: the permission from `ReadPace`, and the number of bytes read from disk. */
export interface DiskTurn {
  turn: Turn | undefined;
  bytes: number;
}

/**
 * The result of a read, or undefined if the read must continue after the leadership and the position are checked again.
 */
export type Step = Frame[] | undefined;
