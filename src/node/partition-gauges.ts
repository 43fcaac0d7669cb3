import type { Metrics } from "../base/ports.js";
import { scan } from "../base/scheduler/sliced.js";
import { isInternalTopic } from "../base/topics/coordinator-topic.js";
import type { ClusterView } from "../core/cluster/view.js";
import type { Replica, ReplicaManager } from "../core/replica/replica-ports.js";

/** Registers the metrics that have one time series for each partition. */
export function addPartitionGauges(
  metrics: Metrics,
  { view, replicas }: { readonly view: ClusterView; readonly replicas: ReplicaManager },
): void {
  metrics.gauge("quire_partition_high_watermark", (report) =>
    scan(replicas.all(), (replica) => {
      const labels = replica.serving ? labelsOf(view, replica) : undefined;
      if (labels !== undefined) report(replica.highWatermark, labels);
    }),
  );
  metrics.gauge("quire_partition_log_bytes", (report) =>
    scan(replicas.all(), (replica) => {
      const labels = labelsOf(view, replica);
      if (labels !== undefined) report(replica.log.bytes, labels);
    }),
  );
}

/**
 * Returns the labels for the metrics of a replica. Undefined for the cluster metadata, internal topics, and deleted
 * partitions.
 */
function labelsOf(
  view: ClusterView,
  { replicaSetId }: Replica,
): { readonly topic: string; readonly partition: string } | undefined {
  const at = view.partitionOf(replicaSetId);
  if (at === undefined || isInternalTopic(at.topic.name)) return undefined;
  return { topic: at.topic.name, partition: String(at.partition.partition) };
}
