/** Keeps the copies of ancestors and descendants consistent, because compaction removes records across their fence. */

import { ancestorsOf, descendantsOf } from "../../base/topics/growth.ts";
import type { Quire, TopicDescription } from "../../client/index.ts";
import type { CapturedTopic } from "./capture.ts";
import { type Chains, chainName } from "./manifest.ts";
import type { PartitionCopy } from "./partition-copy.ts";

/** Returns the copies in groups, with each descendant in an earlier group than its ancestors. */
export function descendantsFirst(topics: readonly CapturedTopic[], copies: readonly PartitionCopy[][]) {
  const byDepth: PartitionCopy[][] = [];
  for (const [at, { description }] of topics.entries())
    for (const [partition, copy] of copies[at]?.entries() ?? []) {
      const depth = ancestorsOf(description, partition).length;
      byDepth[depth] ??= [];
      byDepth[depth].push(copy);
    }
  return byDepth.reverse();
}

/**
 * The earlier chunks of the ancestors may have values whose successors a partition has lost, so they are read again.
 */
export function forgetAncestors(chains: Chains, topic: TopicDescription, partition: number): void {
  for (const ancestor of ancestorsOf(topic, partition)) chains.delete(chainName(topic.topicId, ancestor.partition));
}

/** Forgets the chains with values whose successors may have expired. */
export function forgetOutlived(chains: Chains, { description: topic, partitions }: CapturedTopic): void {
  if (topic.growths === undefined || topic.settings.cleanup !== "compact-delete") return;
  for (const [at, { startOffset }] of partitions.entries())
    for (const { partition, fence } of startOffset > 0 ? ancestorsOf(topic, at) : [])
      if ((partitions[partition]?.startOffset ?? 0) < (fence ?? 0)) chains.delete(chainName(topic.topicId, partition));
}

/**
 * Marks the ancestors that may have lost a key to a successor after the capture. An ancestor learns only of successors
 * before the compacted offset of their partition.
 */
export async function markOvertaken(quire: Quire, { description }: CapturedTopic, copies: readonly PartitionCopy[]) {
  const { name: topic, topicId } = description;
  if (copies.every(({ firstCompactedRead }) => firstCompactedRead === Number.POSITIVE_INFINITY)) return;
  // The topic may have grown since the capture.
  const present = await quire.topic(topic).describe();
  for (const [at, copy] of copies.entries())
    for (const { partition, fence } of descendantsOf(present, at)) {
      if (copy.outdatedBy !== undefined || copy.firstCompactedRead >= (fence ?? 0)) continue;
      const { compactedOffset = 0 } = await quire.copier().read({ topic, topicId, partition }, 0, { bytesMax: 0 });
      if (compactedOffset > (copies[partition]?.settledOffset ?? 0)) copy.outdatedBy = "compaction";
    }
}
