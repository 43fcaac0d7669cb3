import { METADATA_REPLICA_SET } from "../base/ids.ts";
import { RackBytes } from "../base/metrics/rack-bytes.ts";
import type { LocalTiers } from "../core/broker/tiers/local-tiers.ts";
import { historyWithoutStore } from "../core/broker/tiers/read/without-store.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { OwnLeaderships } from "../core/cluster/own-leaderships.ts";
import type { Reconciler } from "../core/cluster/reconciler.ts";
import type { PeerNetwork } from "../core/links/peer-network.ts";
import { FillPace } from "../core/replica/fill-pace.ts";
import { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { ReplicaManagerOptions } from "../core/replica/replica-manager-options.ts";
import type { Replica } from "../core/replica/replica-ports.ts";
import { UnsyncedBytes } from "../core/replica/unsynced-bytes.ts";
import type { RunningProtocol } from "../protocols/protocol.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { VerificationJob } from "../server/verification/verification-job.ts";
import type { BrokerContext } from "./broker-context.ts";
import { coreTimingOf } from "./core-timing.ts";
import type { RollbackGuard } from "./rollback-guard.ts";
import { stateMachines } from "./state-machines.ts";

/** Gives the simulation access to the replica manager of a broker before any replica is opened. */
export interface ReplicaManagerObserver {
  /** Returns a copy of the replica manager's options, in which the ports also report their calls to the simulation. */
  decorate(options: ReplicaManagerOptions): ReplicaManagerOptions;
  created(replicas: LocalReplicaManager): void;
  /** Lets a scenario make requests without a listener. */
  routed?(routing: Routing, protocols: readonly RunningProtocol[]): void;
  verifying?(job: VerificationJob): void;
}

interface ReplicaManagerParts {
  readonly tiers: LocalTiers | undefined;
  readonly metadata: MetadataMachine;
  readonly view: LocalView;
  readonly network: PeerNetwork;
  readonly ownLeaderships: OwnLeaderships;
  /** A function, because the reconciler depends on the replica manager and is created after it. */
  readonly reconciler: () => Reconciler;
  readonly rollback: RollbackGuard;
  readonly observer: ReplicaManagerObserver | undefined;
}

const INFLIGHT_MESSAGES_MAX = 64;
/** A healthy disk does not reach this multiple, although it also stores what other leaders have in flight. */
const UNSYNCED_PER_INFLIGHT = 3;

export function createReplicaManager(context: BrokerContext, parts: ReplicaManagerParts): LocalReplicaManager {
  const { self, disk, logger, metrics, config, ports } = context;
  const { metadata, network, observer } = parts;
  const { tickMs, ticks } = coreTimingOf(config.timing);
  const replicated = new RackBytes(metrics, "replication");
  const options: ReplicaManagerOptions = {
    self: self.nodeId,
    store: disk.folder.store,
    logs: disk.logs,
    peers: network,
    clock: ports.clock,
    lane: context.scheduler.replication,
    random: ports.random,
    logger: logger.child({ part: "replica" }),
    metrics,
    takesRecords: (bytes) => disk.space.takes(bytes),
    diskHealthOf: (broker) => parts.view.diskHealthOf(broker),
    awaitsWitnesses: () => !parts.rollback.gate.isOpen,
    unsynced: new UnsyncedBytes(UNSYNCED_PER_INFLIGHT * config.produce.inflightBytesMax),
    onRecords: (from, bytes) => replicated.add(bytes, config.rack, parts.view.broker(from)?.rack),
    fillPace: new FillPace(
      ports.clock,
      context.scheduler.background("catch-up"),
      () => metadata.state.sections.moves.bytesPerSecond,
    ),
    memory: {
      isForgetful: (record) => parts.rollback.own.isForgetful(record),
      opened: (replica, wasForgetful) => disk.stamps.marks.opened(replica, wasForgetful),
      removed: (record) => disk.stamps.marks.removed(record),
    },
    time: disk.time,
    tickMs,
    core: {
      ...ticks,
      inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
      inflightBytesMax: config.replication.inflightBytesMax,
    },
    machineFor: stateMachines(
      metadata,
      parts.tiers?.historyOf ?? historyWithoutStore(context.ports.clock),
      context.scheduler,
    ),
    leadershipChanged: leadershipListener(context, parts),
    // An empty log would take the view back in time, and all that is running would take its topics for deleted.
    staysClosed: (id) => id === METADATA_REPLICA_SET && context.startAgain(),
  };
  const replicas = new LocalReplicaManager(observer?.decorate(options) ?? options);
  observer?.created(replicas);
  return replicas;
}

/** Returns the function that reports leadership changes to the parts that depend on them. */
function leadershipListener(
  { logger }: BrokerContext,
  { view, ownLeaderships, reconciler }: ReplicaManagerParts,
): (replica: Replica) => void {
  let isController = false;
  return (replica) => {
    if (replica.replicaSetId === METADATA_REPLICA_SET) {
      const { serving, term } = replica;
      if (serving !== isController)
        logger.info(
          { term },
          serving ? "this broker is the controller now" : "this broker is no longer the controller",
        );
      isController = serving;
      view.attachMetadata(replica);
    }
    view.onOwnReplica(replica);
    ownLeaderships.changed(replica);
    reconciler().leadershipChanged(replica);
  };
}
