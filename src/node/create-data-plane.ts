import type { NodeId } from "../base/ids.ts";
import { LocalDataPlane } from "../core/broker/data-plane.ts";
import type { QueueCluster } from "../core/broker/queues/queues-port.ts";
import type { AskLeaders } from "../core/broker/transactions/transactions-port.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { ProducerUses } from "../core/cluster/producer-uses.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import { installedModules, installedQueuePolicies } from "../installed/state.ts";
import type { BrokerContext } from "./broker-context.ts";
import { recordCodec } from "./record-codec.ts";

interface DataPlaneParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly producerUses: ProducerUses;
  readonly replicas: LocalReplicaManager;
  readonly hasRoomAt: (broker: NodeId) => boolean;
  readonly queueCluster: () => QueueCluster;
  readonly askLeaders: AskLeaders;
}

export function createDataPlane(
  { config, disk, ports, scheduler, metrics, logger }: BrokerContext,
  parts: DataPlaneParts,
): LocalDataPlane {
  const { view, metadata, replicas, hasRoomAt, queueCluster, askLeaders } = parts;
  return new LocalDataPlane({
    view,
    replicaOf: (id) => replicas.get(id),
    parked: replicas.parked,
    onCommitted: (bytes, tookMs) => replicas.committed(bytes, tookMs),
    clock: ports.clock,
    scheduler,
    time: disk.time,
    hasRoom: (bytes) => disk.space.admits(bytes),
    hasRoomAt,
    isHandingOver: () => (disk.monitor.sickForMs ?? 0) < 2 * disk.monitor.answerMsMax,
    recordBytesMax: config.produce.recordBytesMax,
    batchBytesMax: config.produce.batchBytesMax,
    inflightBytesMax: config.produce.inflightBytesMax,
    fetchWaitersMax: config.streams.perBrokerMax,
    producerEpoch: (producerId) => parts.producerUses.note(producerId)?.epoch,
    groups: view,
    queues: () => metadata.state.sections.queues,
    queuePolicies: installedQueuePolicies,
    queueCluster,
    askLeaders,
    isDeleted: (id) => metadata.state.isDeleted(id),
    records: recordCodec,
    random: ports.random,
    logger,
    metrics,
    settings: config,
    modules: installedModules,
  });
}
