import type { PublicServer } from "../api/server.ts";
import { describeDisk } from "../base/cluster/disk-health.ts";
import { addressFields } from "../base/cluster/listener-addresses.ts";
import { FEATURE_LEVEL_MIN } from "../base/feature-level.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../base/ids.ts";
import { limits } from "../base/limits.ts";
import { GroupCoordinator } from "../core/broker/groups/group-coordinator.ts";
import type { QueueCluster } from "../core/broker/queues/queues-port.ts";
import type { LocalTiers } from "../core/broker/tiers/local-tiers.ts";
import type { TransactionRequest } from "../core/broker/transactions/transactions-port.ts";
import { metadataInitial } from "../core/cluster/formation/cluster-membership.ts";
import { isAvoided } from "../core/cluster/is-avoided.ts";
import { LeadershipDrain } from "../core/cluster/leadership-drain.ts";
import { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import { OwnLeaderships } from "../core/cluster/own-leaderships.ts";
import { LinkCalls } from "../core/links/link-calls.ts";
import { PeerStreams } from "../core/links/peer-streams.ts";
import { isUpgraded } from "../core/storage/identity.ts";
import type { LogSettings } from "../core/storage/log.ts";
import type { Protocol } from "../protocols/protocol.ts";
import type { Outcome } from "../server/routing/peer-outcome.ts";
import { queueCluster } from "../server/routing/queues/queue-cluster.ts";
import { readableChildren } from "../server/routing/readable-children.ts";
import type { Routing } from "../server/routing/routing.ts";
import { answerEach, ownAskLeaders } from "../server/routing/transactions/ask-leaders.ts";
import { LoadSeries } from "../server/statistics/load/load-series.ts";
import { advertisedBy } from "./addresses.ts";
import { announceDisk } from "./announce-disk.ts";
import { BackgroundJobs, createRegistration } from "./background-jobs.ts";
import type { BrokerContext } from "./broker-context.ts";
import { addBrokerGauges } from "./broker-gauges.ts";
import { createClientGuards } from "./create-client-guards.ts";
import { createClientServer } from "./create-client-server.ts";
import { createControlPlane } from "./create-control-plane.ts";
import { createDataPlane } from "./create-data-plane.ts";
import { createParking } from "./create-parking.ts";
import { createPeerNetwork } from "./create-peer-network.ts";
import { createReplicaManager, type ReplicaManagerObserver } from "./create-replica-manager.ts";
import { createRequestRouting } from "./create-request-routing.ts";
import { createStatistics } from "./create-statistics.ts";
import { createTiers } from "./create-tiers.ts";
import { createVerification } from "./create-verification.ts";
import { endAll } from "./end-all.ts";
import { followBrokers } from "./follow-brokers.ts";
import { handOverAll } from "./hand-over.ts";
import { Listeners } from "./listeners.ts";
import { addMoveGauges, addRebuildGauges } from "./move-gauges.ts";
import { addPartitionGauges } from "./partition-gauges.ts";
import { recordCodec } from "./record-codec.ts";
import { RollbackGuard } from "./rollback-guard.ts";
import { type RunningProtocols, startProtocols } from "./running-protocols.ts";
import { createMetadata } from "./state-machines.ts";
import { addStatisticsGauges } from "./statistics-gauges.ts";
import { explainUnusable } from "./unusable-folder.ts";
import { awaitFeatureLevel, type GateOptions } from "./upgrade-gate.ts";

/** Settings for the log of the cluster metadata. The log stays small, because snapshots replace its older entries. */
const METADATA_LOG: LogSettings = {
  segmentBytes: 8 * 1024 * 1024,
  segmentAgeMs: 0,
  flush: "batch",
  flushIntervalMs: 1_000,
};
const STREAM_GRACE_MS = 2_000;

function createStreams({ transport, ports, metrics }: BrokerContext, view: LocalView) {
  const options = { dial: transport.dial, clock: ports.clock, metrics, view };
  const ofTunnels = { ...options, windowBytes: limits.tunnelWindowBytes };
  return {
    peerStreams: new PeerStreams(options),
    // Separate connections, so that the streams of one client cannot block or break those that this broker shares among
    // all its clients.
    tunnelStreams: new PeerStreams(ofTunnels),
    // The pipes of AMQP and MQTT fill both directions too.
    relayStreams: new PeerStreams(ofTunnels),
  };
}

const createView = ({ self, ports, scheduler, config }: BrokerContext, machine: MetadataMachine): LocalView =>
  new LocalView({
    self: self.nodeId,
    incarnation: self.incarnation,
    machine,
    clock: ports.clock,
    lane: scheduler.replication,
    failsFast: config.clients.failFast,
  });

/** Creates the parts of a broker, in the order of their dependencies. */
function createParts(
  context: BrokerContext,
  installed: readonly Protocol[],
  observer: ReplicaManagerObserver | undefined,
) {
  const { self, membership, disk, ports, logger, metrics } = context;
  const { clock } = ports;
  const hasRoomAt = (broker: NodeId): boolean =>
    (broker === self.nodeId ? disk.space.room : network.diskRoomOf(broker)) === "enough";

  const metadata = createMetadata(membership.founding, context.scheduler);
  const view = createView(context, metadata);
  const rollback: RollbackGuard = new RollbackGuard(context, {
    metadata,
    view,
    network: () => network,
    replicas: () => replicas,
    reconciler: () => controlPlane.reconciler,
  });
  const { network, linkMonitor } = createPeerNetwork(context, {
    view,
    rollback,
    metadata,
    replicas: () => replicas,
    onNote: (from, note) => linkCalls.received(from, note),
  });
  const linkCalls: LinkCalls<readonly TransactionRequest[], readonly Outcome[]> = new LinkCalls({
    send: (to, note) => network.sendNote(to, note),
    answer: (requests) => answerEach(routing, requests),
    clock,
    random: ports.random,
  });
  const ownLeaderships = new OwnLeaderships(clock, (changes) => {
    network.announceLeaderships(changes);
    view.onLeaderships(self.nodeId, changes, false);
  });
  const tiers: LocalTiers | undefined = createTiers(context, { view, metadata, replicas: () => replicas });
  const replicas = createReplicaManager(context, {
    metadata,
    view,
    network,
    ownLeaderships,
    tiers,
    reconciler: () => controlPlane.reconciler,
    rollback,
    observer,
  });
  const isHeld = (id: ReplicaSetId): boolean => rollback.giveWay.holds(id);
  const controlPlane = createControlPlane(context, { view, metadata, replicas, ownLeaderships, hasRoomAt, isHeld });
  const toCluster = {
    queueCluster: (): QueueCluster => queueCluster(routing, recordCodec, protocols.only("servedQueues")),
    askLeaders: ownAskLeaders((): Routing => routing, linkCalls),
  };
  const dataPlane = createDataPlane(context, {
    view,
    metadata,
    producerUses: controlPlane.producerUses,
    replicas,
    hasRoomAt,
    ...toCluster,
  });
  const groupsLogger = logger.child({ part: "groups" });
  const coordinator = new GroupCoordinator({
    view,
    groups: view,
    admin: controlPlane.groups,
    clock,
    lane: context.scheduler.background("groups"),
    time: disk.time,
    logger: groupsLogger,
    metrics,
    findReadable: readableChildren((): Routing => routing),
  });
  const streams = createStreams(context, view);
  const routing = createRequestRouting(context, {
    view,
    tiers,
    controlPlane,
    dataPlane,
    coordinator,
    ...streams,
    protocols: () => protocols.all,
  });
  const verification = createVerification(context, {
    replicas,
    routing,
    unpark: (id) => controlPlane.reconciler.unpark(id),
  });
  const statistics = createStatistics(context, {
    verification,
    lostRecords: rollback.lostRecords,
    view,
    replicas,
    dataPlane,
    routing,
    tiers,
    network,
    absences: controlPlane.absences,
    protocols: () => protocols.all,
    clientServer: () => clientServer,
  });
  const planes = { controlPlane, dataPlane, routing, statistics };
  const parking = createParking(context, { view, metadata, replicas, ownLeaderships, ...planes });
  const protocols: RunningProtocols = startProtocols(context, installed, {
    routing,
    replicas,
    leaderServices: dataPlane.services,
    statistics,
  });
  observer?.routed?.(routing, protocols.all);
  observer?.verifying?.(verification.job);
  const guards = createClientGuards(context, routing);
  const clientServer: PublicServer = createClientServer(context, {
    routing,
    tunnelStreams: streams.tunnelStreams,
    controlPlane,
    protocols,
    statistics,
    verification,
    ...guards,
  });
  return {
    ...planes,
    ...streams,
    metadata,
    view,
    network,
    linkMonitor,
    replicas,
    tiers,
    coordinator,
    verification,
    protocols,
    guards,
    clientServer,
    rollback,
    parking,
    hasRoomAt,
  };
}

function addGauges(context: BrokerContext, parts: ReturnType<typeof createParts>): void {
  const { metrics, scheduler } = context;
  const { clock } = context.ports;
  const { view, replicas, controlPlane, dataPlane, statistics } = parts;
  addPartitionGauges(metrics, { view, replicas });
  addMoveGauges(metrics, view, controlPlane.controller);
  addRebuildGauges(metrics, view, controlPlane.absences);
  addStatisticsGauges(metrics, { view, traffic: dataPlane.traffic, statistics, clock });
  new LoadSeries({ scheduler, clock, lane: scheduler.background("statistics") }).exportTo(metrics);
  addBrokerGauges(context, parts);
}

/** A broker that belongs to a cluster. `start` and `stop` define the order in which its parts start and stop. */
export class BrokerNode {
  readonly parts: ReturnType<typeof createParts>;
  readonly #context: BrokerContext;
  readonly #listeners = new Listeners();
  #drain: LeadershipDrain | undefined;
  #backgroundJobs: BackgroundJobs | undefined;

  constructor(context: BrokerContext, protocols: readonly Protocol[], observer?: ReplicaManagerObserver) {
    this.#context = context;
    this.parts = createParts(context, protocols, observer);
    addGauges(context, this.parts);
  }

  /** Says why this broker should get no requests. Undefined while `grpc.health.v1` reports SERVING. */
  get notReady(): string | undefined {
    const { clientServer, view } = this.parts;
    if (clientServer.isServing) return undefined;
    const { health, failure } = this.#context.disk.monitor;
    const hasStopped = failure !== undefined && health !== "healthy";
    if (hasStopped || isAvoided(view, view.self))
      return health === "healthy" ? "the links to several other brokers are broken" : describeDisk(view.self, health);
    return view.ready
      ? "the broker knows no controller: it is cut off from the others, or most of them are down"
      : "the broker is catching up with the cluster metadata";
  }

  /** Opens all replicas on this broker's disk, and then serves clients. */
  async start(gate: GateOptions): Promise<void> {
    const { config, membership, self, listeners, disk, ports, logger } = this.#context;
    const { view, network, replicas, controlPlane, clientServer, rollback } = this.parts;
    await rollback.start();
    announceDisk(this.#context, view, network);
    this.parts.linkMonitor.start();
    const addLoggedBrokers = followBrokers(this.#context, this.parts);
    const spec = {
      replicaSetId: METADATA_REPLICA_SET,
      replicaId: membership.metadataReplicaId,
      initial: { ...metadataInitial(membership.founding), learners: [] },
      logSettings: METADATA_LOG,
    };
    const metadataReplica = await replicas.start(spec).catch((thrown: unknown) => {
      throw explainUnusable(config.dataFolder, thrown);
    });
    view.attachMetadata(metadataReplica);
    // Open replicas win elections while the others still open, which never ends on a hung disk.
    this.#drain = new LeadershipDrain({ view, host: replicas, disk: disk.monitor, clock: ports.clock, logger });
    await addLoggedBrokers(metadataReplica);
    // Cluster time is computed from the clocks of the brokers. Before the replica of the cluster metadata has started,
    // the network knows only the founders.
    disk.time.start(network);
    await rollback.afterWitnesses(async () => {
      await this.#passGate(gate);
      await this.parts.parking.load();
      await replicas.whileOpening(() => controlPlane.reconciler.start());
    });
    this.#context.heldPorts.release(this.#context.listen);
    await clientServer.start();
    await this.#listeners.start(this.#context, this.parts);
    this.#backgroundJobs = new BackgroundJobs(this.#context, this.parts);
    this.parts.parking.start();
    this.parts.tiers?.start();
    this.parts.verification.job.start();
    const addresses = {
      address: self.address,
      peerAddress: self.peerAddress,
      ...addressFields(advertisedBy(listeners)),
    };
    logger.info({ nodeId: self.nodeId, clusterId: membership.founding.clusterId, ...addresses }, "serving");
  }

  /** Below `FEATURE_LEVEL_MIN`, only the replica of the metadata and the registration run. */
  async #passGate(gate: GateOptions): Promise<void> {
    const { view, metadata, controlPlane } = this.parts;
    const { disk } = this.#context;
    const level = (): number => metadata.state.sections.featureLevel.level;
    // After a crash, the applied metadata can be older than the rise, and a quorum may be out of reach.
    if (!isUpgraded(disk.folder.identity) && level() < FEATURE_LEVEL_MIN) {
      const registration = createRegistration(this.#context, this.parts);
      const checkInterruption = (): void => {
        gate.checkInterruption();
        // Only a broker that has started can reopen its folder.
        if (disk.monitor.failure !== undefined) throw disk.monitor.failure;
      };
      await awaitFeatureLevel({ view, level, admin: controlPlane.controller }, { ...gate, checkInterruption }).finally(
        () => registration.stop(),
      );
    }
    await disk.folder.markUpgraded(view.clusterId);
  }

  /** Moves leaderships to other brokers, waits a limited time for running requests, and stops all parts. */
  async stop(): Promise<void> {
    const { view, network, replicas, controlPlane, dataPlane, coordinator, peerStreams, tunnelStreams, clientServer } =
      this.parts;
    this.#drain?.stop();
    this.#backgroundJobs?.stop();
    this.parts.tiers?.stop();
    this.parts.verification.job.stop();
    await endAll([
      () => coordinator.close(),
      () => handOverAll(this.#context, { view, replicas }),
      // The witnesses learn of the last stamp while the other parts stop.
      () => void this.#context.disk.stamps.flush(),
      () => dataPlane.close(),
      async () => void (await Promise.all([clientServer.stop(STREAM_GRACE_MS), this.#listeners.stop(STREAM_GRACE_MS)])),
      ...this.parts.protocols.all.map((protocol) => () => protocol.stop?.()),
      () => this.parts.routing.peers.close(),
      () => this.parts.routing.writer.close(),
      () => peerStreams.close(),
      () => tunnelStreams.close(),
      () => this.parts.relayStreams.close(),
      () => this.parts.parking.stop(),
      () => controlPlane.reconciler.stop(),
      () => this.parts.linkMonitor.stop(),
      () => network.stop(),
      () => this.parts.rollback.stop(),
      () => replicas.stop(),
    ]);
  }
}
