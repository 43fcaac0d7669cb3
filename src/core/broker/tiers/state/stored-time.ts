import type { Replica } from "../../../replica/replica-ports.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { findState } from "../../partition/partition-state.ts";
import { localStartOf, storedParts } from "./needs.ts";

/**
 * Estimates when a record was accepted, if it is only in the store. Statistics must neither wait for the store nor cost
 * requests.
 */
export function storedTimeOf(replica: Pick<Replica, "log" | "machine">, offset: number): number | undefined {
  const parts = storedParts(replica);
  if (parts.length === 0) return undefined;
  const directory = findState(replica, ChunkDirectory);
  const start = localStartOf(replica);
  const compactedTo = directory?.compactedTo ?? 0;
  const chunk = offset < compactedTo ? directory?.next(offset) : undefined;
  if (chunk !== undefined) return chunk.index <= start.index ? chunk.newestMs : undefined;
  const at = parts.findIndex(({ endOffset }) => endOffset > Math.max(offset, compactedTo));
  const part = parts[at];
  if (part === undefined || Math.max(offset, compactedTo) >= start.offset) return undefined;
  const beganMs = (parts[at - 1] ?? part).endedMs;
  return Math.round(
    beganMs +
      ((part.endedMs - beganMs) * Math.max(0, offset + 1 - part.startOffset)) /
        Math.max(1, part.endOffset - part.startOffset),
  );
}
