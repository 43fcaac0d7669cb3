/**
 * A tenant is known by 52 bits: the `keyHash` of its name, and a check of 20 bits above it. With the hash alone, a
 * million tenants have about 100 equal pairs.
 *
 * The id has no secret, because all partitions and copies must agree on it. A producer that could compute a collision
 * could as well name the other tenant.
 *
 * The tenant comes from the record, and not from marks or histories, which would grow for all groups. The record index
 * has the check for every job that names a tenant, because a group may get limits later.
 */

import { murmur2 } from "../../../../base/algorithms/murmur2.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import { writeShortText } from "../../../../base/text/short-text.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import { keyHash, type RecordCodec } from "../../formats/record-codec.ts";

/**
 * The tenant of all jobs that have neither a tenant nor a key, so that a forgotten option slows jobs down instead of
 * lifting the limit. No name has this id, because no hash is 0.
 */
const NAMELESS = 2 ** 32;

export const tenantId = (hash: number, check: number): number => (hash >>> 0) + check * 2 ** 32;

/** FNV-1a, folded to 20 bits. Logs contain its results, so it must not change. */
function tenantCheck(bytes: Uint8Array, start = 0, end = bytes.length): number {
  let hash = 0x811c9dc5;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return (hash ^ (hash >>> 20)) & 0xfffff;
}

/** The parts of an id, as a record index has them. */
export const hashOfTenant = (id: number): number => id | 0;
export const checkOfTenant = (id: number): number => (id / 2 ** 32) | 0;

/** Holds a name while it is hashed. */
const nameBytes = zeroedBuffer(queueLimits.nameBytes);

/** Returns the id for a name that `checkJobOptions` has accepted, or 0 for the empty one. */
export function tenantOfName(name: string): number {
  if (name === "") return 0;
  const end = writeShortText(nameBytes, 0, name);
  return tenantId(keyHash(murmur2(nameBytes, 0, end)), tenantCheck(nameBytes, 0, end));
}

/** Returns 0 if the options name no tenant. */
export const tenantInOptions = (job: IndexedJob | undefined): number =>
  job === undefined || job.tenant === 0 ? 0 : tenantId(job.tenant, job.tenantCheck ?? 0);

/** Returns the tenant of a readable record whose options name none. */
export function tenantOfKey(record: Buffer, codec: RecordCodec): number {
  const cursor = codec.cursor(record);
  cursor.next();
  const { keyStart, keyEnd } = cursor;
  return keyStart < 0
    ? NAMELESS
    : tenantId(keyHash(murmur2(record, keyStart, keyEnd)), tenantCheck(record, keyStart, keyEnd));
}
