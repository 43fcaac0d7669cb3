import type { Replica } from "../../../replica/replica-ports.ts";
import { PartitionState } from "../../partition/partition-state.ts";

/**
 * The entries of a partition in both tiers. A read from the store may return fewer frames than fit, and may throw
 * STORE_UNAVAILABLE or STORE_DAMAGED.
 */
export type History = Pick<
  Replica["log"],
  "logStart" | "startOffset" | "endOffset" | "readCached" | "read" | "indexOfOffset" | "findTimestamp"
>;

/** Code that reads old entries must use this, because `replica.log` has only those on this broker's disk. */
export function historyOf(replica: Replica): History {
  const { machine } = replica;
  return (machine instanceof PartitionState ? machine.historyOf?.(replica) : undefined) ?? replica.log;
}
