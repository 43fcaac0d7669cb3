import { sumOf } from "../../base/algorithms/sum-of.ts";
import { formatBytes, formatCount, formatDuration, formatShare, plural } from "../../base/text/format.ts";
import { sumStores, sumTiers } from "../../base/topics/tier-sums.ts";
import type { ClusterStatistics, PartitionStatistics, Quire } from "../../client/index.ts";
import { paragraph, properties } from "../output/print.ts";

export interface TierStatus extends Pick<ClusterStatistics, "brokers" | "problems"> {
  readonly partitions: readonly PartitionStatistics[];
}

/**
 * Leaves out what is not available, because a user may describe a topic without the permission for the cluster's
 * statistics.
 */
export async function tierStatusOf(quire: Quire, topic: string): Promise<TierStatus> {
  const statistics = quire.statistics();
  const [partitions, cluster] = await Promise.all([
    statistics.partitions(topic).catch(() => []),
    statistics.cluster().catch(() => undefined),
  ]);
  const problems =
    cluster?.problems.filter((problem) => problem.kind.startsWith("STORE_") && (problem.topic ?? topic) === topic) ??
    [];
  return { partitions, brokers: cluster?.brokers ?? [], problems };
}

/** Returns paragraphs about the tiers of a topic. */
export function tierStatusText({ partitions, brokers, problems }: TierStatus): string[] {
  const tier = sumTiers(partitions);
  const store = sumStores(brokers);
  const silent = partitions.filter(({ logBytes }) => logBytes === undefined).length;
  const rows: [string, string][] = [];
  if (tier !== undefined) {
    rows.push(["on leaders' disks", formatBytes(sumOf(partitions, ({ logBytes = 0 }) => logBytes))]);
    rows.push(["in the store", `${formatBytes(tier.storedBytes)} in ${plural(tier.objects, "object")}`]);
    rows.push([
      "to upload",
      tier.lagBytes === 0 ? "nothing" : `${formatBytes(tier.lagBytes)}, waiting for ${formatDuration(tier.lagMs)}`,
    ]);
    if (silent > 0) rows.push(["not counted", `${plural(silent, "partition")} without a report`]);
  }
  if (store !== undefined) {
    rows.push([
      "store requests",
      `${formatCount(store.requests)}, ${formatCount(store.failedRequests)} failed (all topics, ` +
        "since the brokers started)",
    ]);
    rows.push([
      "cache hits",
      store.reads === 0 ? "no reads yet" : `${formatShare(store.hitShare)} of ${plural(store.reads, "read")}`,
    ]);
  }
  return [
    ...(rows.length > 0 ? [properties(rows)] : []),
    ...problems.map(({ summary, remedy }) => paragraph(`${summary}. ${remedy}.`)),
  ];
}
