/** The keys of a descendant, by which a pass of its ancestor removes the records that they have replaced. */

import { limits } from "../../../base/limits.ts";
import type { Growth } from "../../../base/topics/growth.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import { findState } from "../partition/partition-state.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import { ChunkDirectory } from "./chunk-directory.ts";
import { endOfFragment, type Fragment } from "./fragments.ts";
import { HASH_WORDS, KeyHash, type KeySecret } from "./key-hash.ts";
import { PassState } from "./pass-state.ts";
import { readChunk } from "./read-chunk.ts";
import { RecordType, ScannedRecords } from "./scanned-records.ts";

export interface SuccessorQuery {
  readonly from: number;
  readonly keysMax: number;
  /** The secret of the ancestor's pass. */
  readonly secret: KeySecret;
}

export interface SuccessorPage {
  /** `HASH_WORDS` numbers for each key. */
  readonly hashes: readonly number[];
  /** The page has all successors from the requested offset to before this one. */
  readonly next: number;
}

export interface KeyReading {
  readonly records: RecordCodec;
  readonly pause: () => Promise<void>;
}

/** Returns for each scanned record the number that, modulo a count of partitions, gives the partition of its key. */
export async function routingHashes(
  { records, pause }: KeyReading,
  { body }: ScannedRecords,
  { recordCount }: Fragment,
): Promise<Int32Array> {
  const { keys } = await records.layoutInSlices(body, recordCount, pause, limits.uncompressedBytes);
  return keys.map((hash) => hash & 0x7fffffff);
}

/**
 * Returns keys from one chunk before `cleanTo`, so they are committed and older than the lag. A key that the growth
 * does not route here is left out: its producer has chosen the partition, and may mean something else by it.
 *
 * @param origin the growth that has added the partition
 * @throws QuireError as `readChunk`
 */
export async function readSuccessors(
  reading: KeyReading,
  { replica, partition, origin }: { readonly replica: Replica; readonly partition: number; readonly origin: Growth },
  query: SuccessorQuery,
): Promise<SuccessorPage> {
  const { from, keysMax, secret } = query;
  const cleanTo = Math.max(from, findState(replica, PassState)?.cleanTo ?? 0);
  const directory = findState(replica, ChunkDirectory);
  const chunk = directory?.next(from);
  if (chunk === undefined || chunk.from >= cleanTo) return { hashes: [], next: cleanTo };
  const { fragments } = await readChunk(historyOf(replica), chunk, reading.records);
  if (directory?.next(from) !== chunk) return await readSuccessors(reading, { replica, partition, origin }, query);
  const end = Math.min(chunk.to, cleanTo);
  const scanned = new ScannedRecords(reading.records, new KeyHash(secret), reading.pause);
  const hashes: number[] = [];
  for (const fragment of fragments) {
    if (fragment.isHidden || endOfFragment(fragment) <= from || fragment.baseOffset >= end) continue;
    await reading.pause();
    if (!(await scanned.scan(fragment, { hashesKeys: true }))) continue;
    for (const [at, hash] of (await routingHashes(reading, scanned, fragment)).entries()) {
      const offset = fragment.baseOffset + at;
      const replaces = scanned.types[at] === RecordType.value || scanned.types[at] === RecordType.tombstone;
      if (offset < from || offset >= end || !replaces || hash % origin.to !== partition) continue;
      if (hashes.length === keysMax * HASH_WORDS) return { hashes, next: offset };
      hashes.push(...scanned.hashes.subarray(at * HASH_WORDS, (at + 1) * HASH_WORDS));
    }
  }
  return { hashes, next: end };
}
