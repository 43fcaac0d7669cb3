import { sumStores, sumTiers } from "../../../base/topics/tier-sums.ts";
import type { PartitionStatistics } from "../../../client/index.ts";
import { formatAbout, formatBytes, formatDuration, formatShare, plural } from "../model/format.ts";
import { Figures } from "../parts/figures.tsx";
import { cluster } from "../shell/cluster.ts";

/** The part of a topic that is in the object store. Nothing for a topic without one. */
export function TopicTiers({ partitions }: { readonly partitions: readonly PartitionStatistics[] }) {
  const tier = sumTiers(partitions);
  if (tier === undefined) return null;
  const store = sumStores(cluster.value.answer?.brokers ?? []);
  return (
    <section>
      <header class="section-head">
        <h2>Object store</h2>
      </header>
      <Figures
        figures={[
          { name: "Stored", value: formatBytes(tier.storedBytes), more: `in ${plural(tier.objects, "object")}` },
          {
            name: "To upload",
            value: formatBytes(tier.lagBytes),
            more: tier.lagBytes === 0 ? "nothing waits" : `for ${formatDuration(tier.lagMs)}`,
          },
          {
            name: "Requests, all topics",
            value: formatAbout(store?.requests),
            more: `${formatAbout(store?.failedRequests)} failed`,
          },
          {
            name: "Cache hits, all topics",
            value: formatShare(store?.hitShare),
            more: `of ${plural(store?.reads, "read")}`,
          },
        ]}
      />
    </section>
  );
}
