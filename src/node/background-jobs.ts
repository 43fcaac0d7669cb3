import { countdown, ownCall } from "../base/call-context.ts";
import { hasListeners } from "../base/cluster/listener-addresses.ts";
import { METADATA_REPLICA_SET, type NodeId } from "../base/ids.ts";
import { Compactor } from "../core/broker/compaction/compactor.ts";
import { Relatives } from "../core/broker/compaction/relatives.ts";
import type { LocalDataPlane } from "../core/broker/data-plane.ts";
import { ModuleTicks } from "../core/broker/partition/module-ticks.ts";
import { RetentionJob } from "../core/broker/retention/retention-job.ts";
import { BrokerChanges } from "../core/cluster/broker-changes.ts";
import { FounderCalls } from "../core/cluster/formation/founder-calls.ts";
import { Registration } from "../core/cluster/formation/registration.ts";
import { GroupExpiry } from "../core/cluster/group-expiry.ts";
import { LeaderBalancer } from "../core/cluster/leader-balancer.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { Sizes } from "../core/cluster/moves/plan-evacuation.ts";
import { ProducerNameExpiry } from "../core/cluster/producer-name-expiry.ts";
import { ownsTopic } from "../core/cluster/queue-info.ts";
import { RebuildJob } from "../core/cluster/rebuild/rebuild-job.ts";
import { StartingBrokers } from "../core/cluster/starting-brokers.ts";
import { reportProducerUse } from "../core/links/report-producer-use.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import { installedModules } from "../installed/state.ts";
import { defineCompactionCalls } from "../server/routing/compaction-calls.ts";
import { GrowthJob } from "../server/routing/growth/growth-job.ts";
import { defineContacts } from "../server/routing/operations/contacts.ts";
import type { Routing } from "../server/routing/routing.ts";
import { transferLeader } from "../server/routing/topics.ts";
import { hasShortLog } from "../server/statistics/has-short-log.ts";
import type { Snapshot } from "../server/statistics/snapshot.ts";
import { advertisedBy } from "./addresses.ts";
import type { BrokerContext } from "./broker-context.ts";
import { callTimingOf } from "./call-timing.ts";
import { createAutoBalancer } from "./create-auto-balancer.ts";
import type { ControlPlane } from "./create-control-plane.ts";
import type { BrokerStatistics } from "./create-statistics.ts";
import { registerElsewhere } from "./other-brokers.ts";
import { recordCodec } from "./record-codec.ts";
import type { RunningProtocols } from "./running-protocols.ts";

const TRANSFER_MS_MAX = 10_000;
const AMPLE_FREE_SHARE = 0.1;

interface BackgroundJobsParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly replicas: LocalReplicaManager;
  readonly dataPlane: LocalDataPlane;
  readonly controlPlane: ControlPlane;
  readonly routing: Routing;
  readonly protocols: RunningProtocols;
  readonly statistics: BrokerStatistics;
  readonly hasRoomAt: (broker: NodeId) => boolean;
}

/** The jobs that run while a broker serves clients. The constructor starts them. */
export class BackgroundJobs {
  readonly #jobs: { stop(): void }[];

  constructor(context: BrokerContext, parts: BackgroundJobsParts) {
    this.#jobs = [
      createRegistration(context, parts),
      createLeaderBalancer(context, parts),
      ...createExpiryJobs(context, parts),
      parts.statistics.resources,
    ];
    this.#jobs.push(...parts.protocols.all.flatMap((protocol) => protocol.startJob?.() ?? []));
    this.#jobs.push(parts.controlPlane.startMoveJob(parts.statistics.cluster));
    this.#jobs.push(createRebuildJob(context, parts, () => parts.controlPlane.measure(parts.statistics.cluster)));
    this.#jobs.push(createGrowthJob(context, parts));
    this.#jobs.push(createBrokerChanges(context, parts), createFounderCalls(context, parts));
    const balancer = createAutoBalancer(context, parts.view, parts.controlPlane.controller, parts.statistics.cluster);
    this.#jobs.push(balancer);
    if (context.ports.processUsage === undefined) return;
    // The balancer uses the measurements of the history, so that it needs no timer to watch the disks.
    const onRecorded = ({ brokers }: Snapshot): void =>
      void balancer.disksMeasured(
        new Map(brokers.flatMap(({ info, report }) => (report === undefined ? [] : [[info.nodeId, report]]))),
      );
    this.#jobs.push(parts.statistics.startRecorder(onRecorded));
  }

  stop(): void {
    for (const job of this.#jobs) job.stop();
  }
}

/** Creates the job that keeps this broker's addresses and rack in the cluster metadata up to date. */
export function createRegistration(
  { self, listeners, config, formationPeers, ports, logger, fatal }: BrokerContext,
  { view }: Pick<BackgroundJobsParts, "view">,
): Registration {
  return new Registration({
    // The founding record never has the addresses of listeners.
    self: { ...self, ...hasListeners(advertisedBy(listeners)) },
    view,
    // This broker's own peer server passes the request to the controller, which may be this broker.
    register: (broker) => formationPeers.register(self.peerAddress, broker),
    registerElsewhere: (broker) => registerElsewhere(broker, { view, config, formationPeers }),
    onRemoved: fatal,
    clock: ports.clock,
    logger,
  });
}

function createGrowthJob(
  { ports, logger }: BrokerContext,
  { view, controlPlane, routing }: BackgroundJobsParts,
): GrowthJob {
  return new GrowthJob({
    view,
    admin: controlPlane.controller,
    askFence: routing.askFence,
    clock: ports.clock,
    logger: logger.child({ part: "controller" }),
  });
}

function createFounderCalls(
  { self, membership, config, formationPeers, ports, logger }: BrokerContext,
  { view, metadata }: BackgroundJobsParts,
): FounderCalls {
  const { intervalMs, timeoutMs } = callTimingOf(config);
  return new FounderCalls({
    view,
    founders: () => metadata.state.sections.brokers.founders,
    peerList: membership.founding.peerList,
    call: (founder) => formationPeers.call(founder, { caller: self.peerAddress, timeoutMs }),
    intervalMs,
    clock: ports.clock,
    logger,
  });
}

/** Creates the job that chooses the voters of the metadata, and removes brokers. */
function createBrokerChanges(
  { ports, logger }: BrokerContext,
  { view, metadata, replicas }: BackgroundJobsParts,
): BrokerChanges {
  return new BrokerChanges({
    view,
    host: replicas,
    machine: metadata,
    clock: ports.clock,
    logger: logger.child({ part: "controller" }),
  });
}

/** Creates the job that moves leaderships back to the preferred brokers of their partitions. */
function createLeaderBalancer(
  { ports, logger }: BrokerContext,
  { view, routing, statistics, controlPlane }: BackgroundJobsParts,
): LeaderBalancer {
  const countOpen = (broker: NodeId): Promise<number> => controlPlane.completeness.countOpen(broker);
  const starting = new StartingBrokers({ view, clock: ports.clock, countOpen });
  return new LeaderBalancer({
    view,
    isStarting: (broker) => starting.isStarting(broker),
    hasShortLog: (topic, brokers) =>
      view.topic(topic)?.settings.tiered !== undefined &&
      hasShortLog(statistics.cluster.latest()?.snapshot, topic, brokers),
    transfer: (_leader, at, to) => transferLeader(routing, at, to, ownCall(countdown(ports.clock, TRANSFER_MS_MAX))),
    clock: ports.clock,
    logger,
  });
}

/** Returns the debt of work that frees space: 0 with ample room, and 1 when the disk begins to refuse records. */
function diskDebt({ config, disk }: BrokerContext): number {
  if (disk.space.room !== "enough") return 1;
  const { sizeBytes, freeBytes } = disk.space.measured;
  const freeShare = (freeBytes - config.disk.reserveBytes) / sizeBytes;
  return freeShare < AMPLE_FREE_SHARE ? 1 - freeShare / AMPLE_FREE_SHARE : 0;
}

function createRelatives({ scheduler }: BrokerContext, { view, dataPlane, routing }: BackgroundJobsParts): Relatives {
  const lane = scheduler.background("compaction");
  const relatives: Relatives = new Relatives({
    view,
    partitions: dataPlane.partitions,
    records: recordCodec,
    pause: () => lane.turn(),
    calls: defineCompactionCalls(routing, {
      progress: (request) => relatives.progress(request),
      successors: (request) => relatives.successors(request),
    }),
  });
  return relatives;
}

function createCompactor(
  context: BrokerContext,
  { view, replicas, dataPlane, hasRoomAt }: BackgroundJobsParts,
  relatives: Relatives,
): Compactor {
  const { config, disk, ports, scheduler, metrics, logger } = context;
  return new Compactor({
    replicas,
    lane: scheduler.background("compaction"),
    debt: () => diskDebt(context),
    view,
    queues: dataPlane.queues,
    parts: dataPlane.parts,
    relatives,
    pace: dataPlane.pace,
    records: recordCodec,
    hasRoom: (bytes) => disk.space.admits(bytes),
    hasRoomAt,
    memoryBytes: config.compaction.memoryBytes,
    checkMs: config.retention.checkMs,
    clock: ports.clock,
    time: disk.time,
    random: ports.random,
    metrics,
    logger,
  });
}

/**
 * Creates the jobs that delete expired records, producers, producer names and consumer groups, and the committed
 * offsets of deleted groups. The jobs measure age in cluster time.
 */
function createExpiryJobs(context: BrokerContext, parts: BackgroundJobsParts): readonly { stop(): void }[] {
  const { config, disk, peerClient, ports, scheduler, logger } = context;
  const { view, metadata, replicas, dataPlane, controlPlane } = parts;
  const { clock } = ports;
  const { time } = disk;
  const all = (): ReturnType<LocalReplicaManager["all"]> => replicas.all();
  const lane = scheduler.background("housekeeping");
  const relatives = createRelatives(context, parts);
  const compactor = createCompactor(context, parts, relatives);
  return [
    compactor,
    new RetentionJob({
      replicas,
      view,
      isQueue: (topic) => dataPlane.queues.view.groupsOf(topic).some(ownsTopic),
      lane: scheduler.background("retention"),
      debt: () => diskDebt(context),
      isMetadataCurrent: () => view.controller !== undefined && replicas.get(METADATA_REPLICA_SET)?.current === true,
      expire: (at, segments) => dataPlane.expire(at, segments),
      completeSegment: (at) => dataPlane.completeSegment(at),
      compact: () => compactor.check(),
      relatives,
      clock,
      time,
      logger,
      periodMs: config.retention.checkMs,
    }),
    new ModuleTicks(
      { replicas: all, leaderships: dataPlane.leaderships, clock, lane, settings: config },
      installedModules,
    ),
    new GroupExpiry({
      groups: view,
      admin: controlPlane.controller,
      metadata: () => replicas.get(METADATA_REPLICA_SET),
      clock,
      time,
      logger,
      expireMs: config.groups.expireMs,
    }),
    new ProducerNameExpiry({
      sections: () => metadata.state.sections,
      uses: controlPlane.producerUses,
      report: (producerIds) => reportProducerUse({ view, local: controlPlane.controller, peerClient }, producerIds),
      admin: controlPlane.controller,
      metadata: () => replicas.get(METADATA_REPLICA_SET),
      clock,
      time,
      logger,
      expireMs: config.producers.expireMs,
    }),
  ];
}

interface RebuildJobParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly replicas: LocalReplicaManager;
  readonly routing: Routing;
  readonly hasRoomAt: (broker: NodeId) => boolean;
}

const ANSWER_MS_MAX = 5_000;
/**
 * The longest stall of a receiver that a rebuild waits for, as a multiple of `disk.hungAfterMs`. A disk counts as sick
 * for up to 20 times that setting after its last sign (see `DiskMonitor`), so the wait must be longer than that.
 */
const STALL_TIMES_MAX = 60;

/** Creates the job that rebuilds the replicas of a broker that stays away. */
function createRebuildJob(
  { config, ports, scheduler, logger }: BrokerContext,
  { view, metadata, replicas, routing, hasRoomAt }: RebuildJobParts,
  measure: () => Promise<Sizes>,
): RebuildJob {
  const { clock } = ports;
  const ask = defineContacts(routing.peers, view);
  return new RebuildJob({
    view,
    machine: metadata,
    host: replicas,
    delayMs: config.balance.rebuildAfterMs,
    stallMsMax: STALL_TIMES_MAX * config.disk.hungAfterMs,
    askContacts: (witness, about) => ask(witness, { about }, ownCall(countdown(clock, ANSWER_MS_MAX))),
    measure,
    hasRoom: (broker) => hasRoomAt(broker) && view.diskHealthOf(broker) === "healthy",
    clock,
    scheduler,
    logger: logger.child({ part: "rebuild" }),
  });
}
