import { MIB } from "../../base/limits.ts";

/** A pending record. */
export interface Candidate {
  readonly id: string;
  readonly bytes: number;
  readonly wasRefused: boolean;
}

const BYTES_MAX = 4 * MIB;

/**
 * Returns the ids of the first candidates that form a delivery. A record that was refused before goes alone, so that it
 * does not fail others again.
 */
export function chooseRecords(candidates: readonly Candidate[]): string[] {
  const ids: string[] = [];
  let total = 0;
  for (const { id, bytes, wasRefused } of candidates) {
    total += bytes;
    if (ids.length > 0 && (wasRefused || total > BYTES_MAX)) break;
    ids.push(id);
    if (wasRefused) break;
  }
  return ids;
}
