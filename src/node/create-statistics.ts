import type { PublicServer } from "../api/server.ts";
import { QuireError } from "../base/errors.ts";
import type { NodeId } from "../base/ids.ts";
import type { Clock } from "../base/ports.ts";
import type { LocalDataPlane } from "../core/broker/data-plane.ts";
import { reportOf } from "../core/broker/queues/queue-report.ts";
import type { LocalTiers } from "../core/broker/tiers/local-tiers.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { Absence } from "../core/cluster/rebuild/absence.ts";
import type { BrokerReport } from "../core/links/broker-report.ts";
import type { OwnStatistics } from "../core/links/peer-handlers.ts";
import type { PeerNetwork } from "../core/links/peer-network.ts";
import { peerService } from "../core/links/peer-service.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { LostRecords } from "../core/rollback/lost-records.ts";
import type { RunningProtocol } from "../protocols/protocol.ts";
import { exposureOf } from "../server/config/exposure.ts";
import { describeGroup } from "../server/routing/describe-group.ts";
import { examineBacklog } from "../server/routing/examine-backlog.ts";
import type { Routing } from "../server/routing/routing.ts";
import { BrokerReporter } from "../server/statistics/broker-reporter.ts";
import { GroupLags } from "../server/statistics/group-lags.ts";
import { HistoryRecorder } from "../server/statistics/history/history-recorder.ts";
import { hurryOf } from "../server/statistics/hurry.ts";
import { IncompleteReplicas } from "../server/statistics/incomplete-replicas.ts";
import { rebuildProblems } from "../server/statistics/problems/rebuild-problems.ts";
import { QueueMeter } from "../server/statistics/queue-meter.ts";
import { ResourceMeter } from "../server/statistics/resource-meter.ts";
import { RowFeed } from "../server/statistics/row-feed.ts";
import { RowMirror } from "../server/statistics/row-mirror.ts";
import type { Snapshot } from "../server/statistics/snapshot.ts";
import { Statistics } from "../server/statistics/statistics.ts";
import type { MeasuredStore } from "../server/statistics/tier-meter.ts";
import { TrafficRates } from "../server/statistics/traffic-rates.ts";
import type { BrokerContext } from "./broker-context.ts";
import type { Verification } from "./create-verification.ts";
import { release } from "./release.ts";

interface StatisticsParts {
  readonly view: LocalView;
  readonly replicas: LocalReplicaManager;
  readonly dataPlane: LocalDataPlane;
  readonly routing: Routing;
  readonly lostRecords: LostRecords;
  readonly tiers: LocalTiers | undefined;
  readonly network: Pick<PeerNetwork, "oneWayPeers">;
  readonly absences: () => readonly Absence[];
  readonly verification: Verification;
  /** Functions, because these parts depend on the statistics and are created after them. */
  readonly protocols: () => readonly RunningProtocol[];
  readonly clientServer: () => PublicServer;
}

export interface BrokerStatistics {
  /** Reports the statistics of this broker. */
  readonly own: BrokerReporter;
  readonly lags: GroupLags;
  readonly cluster: Statistics;
  readonly oneWayPeers: () => readonly NodeId[];
  /** Answers other brokers. */
  readonly forPeers: OwnStatistics;
  /** Measures until it is stopped. */
  readonly resources: ResourceMeter;
  /** Starts to record the history of the cluster. */
  readonly startRecorder: (onRecorded: (snapshot: Snapshot) => void) => HistoryRecorder;
}

/** The time limit for the report of another broker. A healthy broker answers in a few milliseconds. */
const REPORT_MS_MAX = 1_000;

export function createStatistics(
  context: BrokerContext,
  {
    view,
    replicas,
    dataPlane,
    routing,
    tiers,
    network,
    absences,
    lostRecords,
    verification,
    protocols,
    clientServer,
  }: StatisticsParts,
): BrokerStatistics {
  const { config, disk, ports, peerClient, httpAddress, durations } = context;
  const { clock, processUsage } = ports;
  const lane = context.scheduler.background("statistics");
  const hurry = hurryOf(lane);
  const all = (): ReturnType<LocalReplicaManager["all"]> => replicas.all();
  const resources = new ResourceMeter({
    usage: processUsage,
    syncs: durations.syncs,
    disk: disk.space,
    reserveBytes: config.disk.reserveBytes,
    clock,
  });
  const { lacksTls, lacksLogins } = exposureOf(config);
  const rows = new RowFeed(clock, ports.random);
  const oneWayPeers = (): NodeId[] => network.oneWayPeers();
  const { leaderships } = dataPlane;
  const lags = new GroupLags({ replicas: all, parked: replicas.parked, view, groups: view, leaderships, clock, lane });
  const own = new BrokerReporter({
    rows,
    view,
    replicas,
    rates: new TrafficRates({ counters: dataPlane.traffic, view, clock }),
    lags,
    queues: new QueueMeter({ queues: () => dataPlane.queues.all, count: reportOf, rows, clock, lane }),
    heldSchedules: () => dataPlane.queues.heldSchedules,
    stuckClients: () => routing.stuckClients?.list() ?? [],
    suspendedRoutes: () => routing.authorRights.suspended,
    losses: () => lostRecords.reports,
    holdUps: () => dataPlane.transactions.holdUps(),
    verification: verification.report,
    protocolReports: () => protocols().flatMap((protocol) => protocol.report?.() ?? []),
    store: tiers && measureStore(context, tiers),
    incomplete: new IncompleteReplicas(view, clock),
    followerDelays: durations.followerDelays,
    resources,
    streams: () => clientServer().streams,
    refusesRecords: () => disk.space.room !== "enough",
    security: () => ({
      lacksTls,
      lacksLogins,
      certificates: context.transport.certificateExpiries().map(({ kind, expiresMs }) => ({ kind, expiresMs })),
    }),
    oneWayPeers,
    httpAddress,
    release,
    clock,
    lane,
    hurry,
  });
  const addressOf = (broker: NodeId): string => {
    const address = view.broker(broker)?.peerAddress;
    if (address === undefined)
      throw new QuireError("BROKER_UNREACHABLE", `broker ${broker} no longer belongs to the cluster`);
    return address;
  };
  const to = (nodeId: NodeId) => ({ nodeId, timeoutMs: REPORT_MS_MAX });
  const mirrors = new Map<NodeId, RowMirror>();
  const askOther = (broker: NodeId): Promise<BrokerReport> => {
    for (const known of mirrors.keys()) if (view.broker(known) === undefined) mirrors.delete(known);
    const mirror = mirrors.getOrInsertComputed(broker, () => new RowMirror(clock, lane));
    return mirror.read({
      report: (after) => peerClient.call(addressOf(broker), peerService.ReportStatistics, { after }, to(broker)),
      page: (after) => peerClient.call(addressOf(broker), peerService.ReportRows, after, to(broker)),
    });
  };
  const cluster = new Statistics({
    view,
    groups: view,
    queues: () => dataPlane.queues.view,
    protocolProblems: () => [rebuildProblems(absences), ...protocols().flatMap(({ problems }) => problems ?? [])],
    protocolNames: () => protocols().flatMap(({ names }) => names ?? []),
    examineBacklog: ({ name, kafka }) =>
      examineBacklog(routing, (after, call) => {
        const ofKafka = kafka && protocols().find(({ kafkaGroups }) => kafkaGroups !== undefined)?.kafkaGroups;
        return ofKafka?.describe(name, after, call) ?? describeGroup(routing, name, after, call);
      }),
    ask: async (broker) => (broker === view.self ? inTime(own.report(), clock) : askOther(broker)),
    askPartitions: async (broker, query) =>
      broker === view.self
        ? own.partitions(query)
        : (await peerClient.call(addressOf(broker), peerService.ReportPartitions, query, to(broker))).partitions,
    clock,
    lane,
    hurry,
  });
  const forPeers: OwnStatistics = {
    report: (after) => own.reportAfter(after),
    rows: (after) => rows.page(after),
    partitions: (query) => own.partitions(query),
    history: (query) => cluster.history.page(query),
  };
  const startRecorder = (onRecorded: (snapshot: Snapshot) => void): HistoryRecorder =>
    new HistoryRecorder({
      history: cluster.history,
      onRecorded,
      view,
      snapshot: async () => (await cluster.newest()).snapshot,
      ask: async (broker, query) =>
        (await peerClient.call(addressOf(broker), peerService.ReportHistory, query, to(broker))).subjects,
      clock,
      lane,
    });
  return { own, lags, cluster, oneWayPeers, forPeers, resources, startRecorder };
}

/** Also registers the metrics of the cache. */
function measureStore({ config, metrics }: BrokerContext, tiers: LocalTiers): MeasuredStore {
  const { reader, services } = tiers;
  metrics.total("quire_tier_cache_hits_total", (each) => each(reader.counts.hits, {}));
  metrics.total("quire_tier_cache_misses_total", (each) => each(reader.counts.misses, {}));
  metrics.gauge("quire_tier_cache_bytes", (each) => each(reader.cache.bytes, {}));
  return {
    reportOf: (replica) => tiers.reportOf(replica),
    counts: () => ({
      requests: 0,
      failedRequests: 0,
      ...services.store.counts,
      cacheHits: reader.counts.hits,
      cacheMisses: reader.counts.misses,
    }),
    uploadAfterMs: config.tiering.uploadAfterMs,
  };
}

/**
 * Limits the time for this broker's own report like that of the others, because a disk that hangs would otherwise delay
 * the statistics of the cluster forever.
 */
function inTime(report: Promise<BrokerReport>, clock: Clock): Promise<BrokerReport> {
  return new Promise((resolve, reject) => {
    const late = (): void =>
      reject(new QuireError("DEADLINE", `this broker's report took longer than ${REPORT_MS_MAX} ms`));
    const timer = clock.after(REPORT_MS_MAX, late);
    report.then(resolve, reject).finally(() => timer.cancel());
  });
}
