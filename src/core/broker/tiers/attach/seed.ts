/**
 * Turns a manifest into the first snapshot of a partition. Producers, transactions and groups are left out, because
 * their ids are those of another cluster.
 */

import { deflateSync } from "node:zlib";
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { offset } from "../../../../base/ids.ts";
import type { AttachedPartition, Seed } from "../../../../base/topics/stored-topics.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { compactionModules } from "../../compaction/compaction-module.ts";
import { PartitionState } from "../../partition/partition-state.ts";
import { queuesModule } from "../../queues/queues-module.ts";
import { QueueState } from "../../queues/state/queue-state.ts";
import { AbortedOffsets } from "../../transactions/participant/aborted-offsets.ts";
import { transactionModules } from "../../transactions/transaction-modules.ts";
import type { Manifest } from "../objects/manifest.ts";
import { nameOf, parseName } from "../objects/object-names.ts";
import { restoreWithdrawn } from "../objects/withdrawn-jobs.ts";
import { TierState, tiersModule } from "../state/tier-state.ts";
import type { FoundManifest } from "./find-manifests.ts";

/** The modules whose state a seed may have, in the order of `installed/state.ts`. */
const SEEDED_MODULES = [queuesModule, ...transactionModules, tiersModule, ...compactionModules];

interface Seeded {
  readonly seed: Seed | undefined;
  readonly extent: AttachedPartition;
}

/** @param termMin a term that clients may know from an earlier partition of this name */
export function seedOf(partition: number, { intact, damaged }: FoundManifest, termMin = 0): Seeded {
  if (intact === undefined) {
    const warning =
      `${damaged === undefined ? "it has no manifest" : `${damaged} is damaged`}, so it begins empty; ` +
      "any objects of it stay in the store";
    return { seed: undefined, extent: { partition, startOffset: 0, endOffset: 0, endMs: 0, bytes: 0, warning } };
  }
  const { manifest, named } = intact;
  const { end, logStartOffset, lineage } = manifest;
  // A log has no holes, so it continues after its last part even if the partition had gone further.
  const parts = (manifest.parts.at(-1)?.endOffset ?? 0) > logStartOffset ? manifest.parts : [];
  const {
    last: index,
    endOffset,
    endedMs: endMs,
  } = parts.at(-1) ?? { last: end.index, endOffset: Math.max(end.offset, logStartOffset), endedMs: 0 };
  const state = new PartitionState(SEEDED_MODULES);
  const directory = state.stateOf(ChunkDirectory);
  const lacksChunks = restoreChunks(directory, manifest, {
    first: parts[0]?.first ?? index + 1,
    last: index,
    endOffset,
  });
  const firstStored = parts[0]?.startOffset ?? endOffset;
  const startOffset = firstStored > directory.compactedTo ? Math.max(logStartOffset, firstStored) : logStartOffset;
  directory.trimmed(startOffset);
  restoreAborted(state.stateOf(AbortedOffsets), manifest, endOffset);
  // The versions differ, so the first leader publishes a manifest of its own.
  const published = { name: nameOf(named), version: 0, logStartOffset, topicVersion: 0 };
  Object.assign(state.stateOf(TierState), {
    version: 1,
    parts,
    published,
    lineage,
    attachedThrough: index,
  } satisfies Partial<TierState>);
  const { withdrawn } = manifest;
  if (withdrawn !== undefined) restoreWithdrawn(state.stateOf(QueueState), withdrawn, endOffset);
  state.stateOf(TierState).attached = {
    endOffset,
    clusterId: (parseName(parts.at(-1)?.name ?? "") ?? named).clusterId,
  };
  state.beginAt({ logStartOffset: offset(startOffset), nextOffset: offset(endOffset) });
  const unstoredFrom = Math.max(parts.at(-1)?.endOffset ?? logStartOffset, directory.compactedTo);
  const warnings = [
    damaged !== undefined && `${damaged} is damaged, so an older manifest is used`,
    (withdrawn?.knownFrom ?? 0) > startOffset &&
      `cancelled and replaced jobs before offset ${withdrawn?.knownFrom} may run again`,
    lacksChunks && "some compacted records were never uploaded",
    unstoredFrom < end.offset && `the offsets from ${unstoredFrom} to ${end.offset - 1} were never uploaded`,
  ];
  return {
    seed: {
      index,
      term: Math.max(named.term, termMin),
      nextOffset: endOffset,
      state: deflateSync(state.snapshot()).toString("base64"),
    },
    extent: {
      partition,
      startOffset,
      endOffset,
      endMs,
      bytes: sumOf(parts, (part) => part.bytes),
      warning: warnings.filter(Boolean).join("; "),
    },
  };
}

/** Returns whether some chunks lie outside the stored entries. Compaction writes such chunks while tiering is off. */
function restoreChunks(
  directory: ChunkDirectory,
  { chunks, logStartOffset }: Manifest,
  stored: { first: number; last: number; endOffset: number },
): boolean {
  if (chunks === undefined) return false;
  directory.decode(Buffer.from(chunks, "base64"));
  directory.trimmed(logStartOffset);
  const missing = directory.chunks.filter(({ index }) => index < stored.first || index > stored.last);
  for (const { from, to } of missing) directory.replace(from, to);
  directory.compactedTo = Math.min(directory.compactedTo, stored.endOffset);
  directory.lastIndex = Math.min(directory.lastIndex, stored.last);
  return missing.length > 0;
}

/** Aborted offsets beyond the end would hide new records. */
function restoreAborted(state: AbortedOffsets, { aborted }: Manifest, endOffset: number): void {
  if (aborted === undefined) return;
  const all = new AbortedOffsets();
  all.decode(Buffer.from(aborted, "base64"));
  state.offsets = all.offsets;
  for (let from = all.offsets.next(endOffset); Number.isFinite(from); from = all.offsets.next(from))
    all.offsets.delete(from, all.offsets.nextGap(from));
  for (const gap of all.wideGaps.all)
    if (gap.from < endOffset) state.wideGaps.add({ from: gap.from, to: Math.min(gap.to, endOffset) });
}
