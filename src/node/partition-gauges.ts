import type { ReplicaSetId } from "../base/ids.ts";
import type { Metrics } from "../base/ports.ts";
import { scan } from "../base/scheduler/sliced.ts";
import { isInternalTopic } from "../base/topics/coordinator-topic.ts";
import { standsIn } from "../core/cluster/shown-leader.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { ReplicaManager } from "../core/replica/replica-ports.ts";

type Labels = { readonly topic: string; readonly partition: string };

/** Registers the metrics that have one time series for each partition. */
export function addPartitionGauges(
  metrics: Metrics,
  { view, replicas }: { readonly view: ClusterView; readonly replicas: ReplicaManager },
): void {
  /** Leaves out the cluster metadata, internal topics, and deleted partitions. */
  const reportFor = (report: (value: number, labels: Labels) => void, id: ReplicaSetId, value: number): void => {
    const at = view.partitionOf(id);
    if (at === undefined || isInternalTopic(at.topic.name)) return;
    report(value, { topic: at.topic.name, partition: String(at.partition.partition) });
  };
  metrics.gauge("quire_partition_high_watermark", function* (report) {
    yield* scan(replicas.all(), ({ replicaSetId, serving, highWatermark }) => {
      if (serving) reportFor(report, replicaSetId, highWatermark);
    });
    yield* scan(replicas.parked?.all() ?? [], ({ replicaSetId, parking }) => {
      if (standsIn(view, replicaSetId)) reportFor(report, replicaSetId, parking.endOffset);
    });
  });
  metrics.gauge("quire_partition_log_bytes", function* (report) {
    yield* scan(replicas.all(), ({ replicaSetId, log }) => reportFor(report, replicaSetId, log.bytes));
    yield* scan(replicas.parked?.all() ?? [], (row) => reportFor(report, row.replicaSetId, row.parking.logBytes));
  });
}
