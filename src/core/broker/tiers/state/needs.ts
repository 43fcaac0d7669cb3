import type { Replica } from "../../../replica/replica-ports.ts";
import { findState } from "../../partition/partition-state.ts";
import type { StoredPart } from "./stored-part.ts";
import { TierState } from "./tier-state.ts";

/**
 * A partition needs its batches from an offset on, and all entries from a log index on. An entry that is not needed is
 * never needed again.
 */
export interface Needs {
  readonly offset: number;
  readonly index: number;
}

export const needsOf = ({ machine }: Pick<Replica, "machine">): Needs => ({
  offset: machine.firstBatchOffset?.() ?? 0,
  index: machine.oldestNeededIndex?.() ?? Number.POSITIVE_INFINITY,
});

export const isNeeded = ({ endOffset, last }: StoredPart, { offset, index }: Needs): boolean =>
  endOffset > offset || last >= index;

const NONE: readonly StoredPart[] = [];

/**
 * Returns the parts in the store, or none if retention has passed them all and left a hole between them and the local
 * log.
 */
export function storedParts(replica: Pick<Replica, "machine" | "log">): readonly StoredPart[] {
  const parts = findState(replica, TierState)?.parts ?? NONE;
  const newest = parts.at(-1);
  return newest === undefined || newest.last >= replica.log.logStart.index || isNeeded(newest, needsOf(replica))
    ? parts
    : NONE;
}

/** Returns the log index after which, and the offset from which, entries may be read from this replica's disk. */
export function localStartOf(replica: Pick<Replica, "machine" | "log">): {
  readonly index: number;
  readonly offset: number;
} {
  const { logStart, startOffset } = replica.log;
  const forgotten = findState(replica, TierState)?.forgottenAborts;
  return forgotten !== undefined && forgotten.index > logStart.index
    ? forgotten
    : { index: logStart.index, offset: startOffset };
}
