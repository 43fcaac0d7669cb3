import type { PublicServer } from "../api/server.ts";
import type { LocalDataPlane } from "../core/broker/data-plane.ts";
import { type ReplicationState, ReplicationSurvey } from "../core/cluster/replication-survey.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { PeerNetwork } from "../core/links/peer-network.ts";
import type { ReplicaManager } from "../core/replica/replica-ports.ts";
import type { BrokerContext } from "./broker-context.ts";

interface BrokerGaugesParts {
  readonly view: ClusterView;
  readonly replicas: ReplicaManager;
  readonly network: PeerNetwork;
  readonly dataPlane: LocalDataPlane;
  readonly clientServer: PublicServer;
}

/** Registers the metrics of the whole broker, and of the cluster as this broker sees it. */
export function addBrokerGauges(
  { metrics, ports, disk }: BrokerContext,
  { view, replicas, network, dataPlane, clientServer }: BrokerGaugesParts,
): void {
  const survey = new ReplicationSurvey({
    view,
    replicas: () => replicas.all(),
    parked: replicas.parked,
    clock: ports.clock,
  });
  const counts = [
    ["quire_partitions_led", (state: ReplicationState) => state.led],
    ["quire_replicas", (state: ReplicationState) => state.replicas],
    ["quire_partitions_leaderless", (state: ReplicationState) => state.leaderless],
    ["quire_partitions_under_replicated", (state: ReplicationState) => state.underReplicated.size],
  ] as const;
  for (const [name, read] of counts) {
    metrics.gauge(name, function* (report) {
      report(read(yield* survey.state()), {});
    });
  }
  for (const unit of ["records", "bytes"] as const) {
    metrics.gauge(`quire_replication_lag_${unit}`, function* (report) {
      const { missing } = yield* survey.state();
      for (const [broker, amount] of missing) report(Math.ceil(amount[unit]), { broker: String(broker) });
    });
  }
  metrics.gauge("quire_brokers", (report) => report(view.brokers().length, {}));
  metrics.gauge("quire_brokers_connected", (report) =>
    report(view.brokers().filter(({ nodeId }) => view.isAlive(nodeId)).length, {}),
  );
  metrics.gauge("quire_controller", (report) => report(view.controller === view.self ? 1 : 0, {}));
  metrics.gauge("quire_memory_bytes", (report) => {
    report(disk.logs.cachedBytes, { purpose: "tail_cache" });
    report(dataPlane.inflightBytes + dataPlane.largeAdmission.inflightBytes, { purpose: "produce_inflight" });
    report(clientServer.subscribeBytes, { purpose: "subscribe" });
    report(network.allQueuedBytes, { purpose: "replication" });
    report(dataPlane.queues.cacheBytes, { purpose: "queue_cache" });
  });
}
