/** Decides which chunks of an earlier backup a new one keeps. */

import { sumOf } from "../../base/algorithms/sum-of.ts";
import { KIB, MIB } from "../../base/limits.ts";
import { compactionOf } from "../../base/topics/cleanup.ts";
import type { TopicDescription } from "../../client/index.ts";
import type { Chain, Chunk } from "./manifest.ts";

/**
 * A last chunk below this size is read again with the new records. Frequent backups would otherwise leave many tiny
 * files.
 */
const SMALL_BYTES = 256 * KIB;
/** A compacted partition is read from its start when its chunks have grown to twice their first size, plus this. */
const GROWTH_BYTES = 16 * MIB;

export interface PartitionNow {
  readonly topic: Pick<TopicDescription, "settings" | "version">;
  readonly startOffset: number;
  /** The first offset of an open transaction, or else the end. */
  readonly settledOffset: number;
  isStored(chunk: Chunk): boolean;
}

/** Returns the part of a chain that can be continued, or undefined if the partition must be read from its start. */
export function usableChain(
  earlier: Chain | undefined,
  { topic, startOffset, settledOffset, isStored }: PartitionNow,
): Chain | undefined {
  if (earlier === undefined || earlier.to > settledOffset || earlier.to <= startOffset) return undefined;
  // Passes remove records before the compacted offset without moving it, so the same offset as in an earlier run proves
  // nothing.
  const chain = { ...earlier, compactedOffset: 0 };
  const chunks = chain.chunks.filter(({ to }) => to > startOffset);
  const missing = chunks.findIndex((chunk) => !isStored(chunk));
  if ((topic.settings.cleanup ?? "delete") !== "delete" || chain.version !== topic.version) {
    // No part is read twice: it may have lost a tombstone whose key is in an earlier chunk.
    const hasGrown =
      topic.settings.cleanup?.startsWith("compact") &&
      chain.fullBytes > 0 &&
      sumOf(chunks, ({ bytes }) => bytes) > 2 * chain.fullBytes + GROWTH_BYTES;
    return missing >= 0 || hasGrown === true ? undefined : { ...chain, chunks };
  }
  const last = chunks.at(-1);
  // A group can count compacted offsets as unfinished. Each read of them would ask for another capture
  // (`PartitionCopy.lacksJobs`).
  const isSmall =
    chain.to < settledOffset && last !== undefined && last.bytes < SMALL_BYTES && last.from >= earlier.compactedOffset;
  const kept = missing >= 0 ? missing : chunks.length - Number(isSmall);
  if (kept === chunks.length) return { ...chain, chunks };
  return kept === 0 ? undefined : { ...chain, chunks: chunks.slice(0, kept), to: (chunks[kept] as Chunk).from };
}

/**
 * Whether compaction may have removed a tombstone at or after `offset` whose key is in the chain. A tombstone stays for
 * `tombstoneRetentionMs` after the earlier records of its key were removed. A tenth of that time is a margin for the
 * clocks. After a change of the topic, the setting may have had any value. A topic that is no longer compacted may have
 * lost the tombstones that the chain has, which matters when a chunk is read again.
 */
export function mayLackTombstone(
  chain: Chain,
  topic: PartitionNow["topic"],
  read: { offset: number; compactedOffset: number; nowMs: number },
): boolean {
  if (read.compactedOffset <= read.offset || read.compactedOffset === chain.compactedOffset) return false;
  return (
    chain.version !== topic.version ||
    read.nowMs - chain.sinceMs >= 0.9 * (compactionOf(topic.settings)?.tombstoneRetentionMs ?? 0)
  );
}
