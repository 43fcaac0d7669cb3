import { QuireError } from "../../base/errors.js";
import type { NodeId } from "../../base/ids.js";
import type { Clock } from "../../base/ports.js";
import type { Lane } from "../../base/scheduler/scheduler.js";
import { runSliced, type Sliced } from "../../base/scheduler/sliced.js";
import { isInternalTopic } from "../../base/topics/coordinator-topic.js";
import { sumTiers } from "../../base/topics/tier-sums.js";
import type { HeldSchedule } from "../../core/broker/queues/queues-port.js";
import { earliestOffset } from "../../core/broker/readable-range.js";
import type { HoldUp } from "../../core/broker/transactions/participant/hold-ups.js";
import type { ClusterView } from "../../core/cluster/view.js";
import type {
  BrokerReport,
  FollowerReport,
  PartitionReport,
  PartitionsQuery,
  SecurityReport,
  TopicReport,
} from "../../core/links/broker-report.js";
import type { ReplicaManager } from "../../core/replica/replica-ports.js";
import type { FollowerDelays } from "./follower-delays.js";
import type { GroupLags, MeasuredLags } from "./group-lags.js";
import type { IncompleteReplicas } from "./incomplete-replicas.js";
import type { MeasuredQueue, QueueMeter } from "./queue-meter.js";
import type { ResourceMeter } from "./resource-meter.js";
import { type MeasuredStore, TierMeter } from "./tier-meter.js";
import { TrafficSum } from "./traffic.js";
import type { TrafficRates } from "./traffic-rates.js";

export interface BrokerReporterOptions {
  readonly view: ClusterView;
  readonly replicas: Pick<ReplicaManager, "all" | "get">;
  readonly rates: TrafficRates;
  readonly lags: GroupLags;
  readonly queues: QueueMeter;
  readonly heldSchedules?: () => readonly HeldSchedule[];
  readonly suspendedRoutes?: () => readonly string[];
  readonly holdUps?: () => readonly HoldUp[];
  /** Returns the fields that protocols add to the report. */
  readonly protocolReports?: () => readonly (object | Promise<object>)[];
  readonly store?: MeasuredStore | undefined;
  readonly incomplete: IncompleteReplicas;
  readonly followerDelays: FollowerDelays;
  readonly resources: ResourceMeter;
  /** Returns the number of open streams of clients. */
  readonly streams: () => number;
  /** Whether this broker's disk is too full for records. */
  readonly refusesRecords: () => boolean;
  readonly security: () => SecurityReport;
  readonly httpAddress: string;
  readonly release: string;
  readonly clock: Clock;
  readonly lane: Lane;
}

/** The time for which a report is used again. It is short, because the brokers that ask add their own time. */
const FRESH_MS = 500;
/** A report of a large broker takes long. It is made less often, so that it takes at most this share of the time. */
const SHARE_MAX = 0.1;
/** Without this limit, a report that has waited a minute for a disk would be used for ten minutes. */
const FRESH_MS_MAX = 10_000;
/** The log names all schedules that the broker cannot interpret. */
const HELD_SCHEDULES_MAX = 1_000;

/** A report, and what only the metrics of this broker contain. */
export interface MadeReport {
  readonly report: BrokerReport;
  readonly lags: MeasuredLags;
  readonly queues: readonly MeasuredQueue[];
}

interface OwnReplicas {
  readonly topics: readonly TopicReport[];
  readonly followers: readonly FollowerReport[];
  /** The number of replicas. */
  readonly count: number;
}

type TopicRow = TrafficSum & { -readonly [Key in keyof TopicReport]: TopicReport[Key] };

function addTier(row: TopicRow, tier: TopicReport["tier"]): void {
  if (tier) row.tier = sumTiers([row, { tier }]) ?? null;
}

/** Reports the statistics of this broker. All requests share one report. */
export class BrokerReporter {
  readonly #options: BrokerReporterOptions;
  readonly #startedMs: number;
  #made: Promise<MadeReport> | undefined;
  #latest: MadeReport | undefined;
  #freshUntilMs = Number.POSITIVE_INFINITY;

  constructor(options: BrokerReporterOptions) {
    this.#options = options;
    this.#startedMs = options.clock.wallMs();
  }

  /** @throws QuireError NOT_READY while this broker does not know the topics of the cluster */
  async report(): Promise<BrokerReport> {
    return (await this.#fresh()).report;
  }

  /** Returns the last report without waiting, and makes a new one for the next call. */
  latest(): MadeReport | undefined {
    this.#fresh().catch(() => undefined);
    return this.#latest;
  }

  /** Returns the selected partitions of a topic that this broker leads. */
  partitions({ topic, first, count }: PartitionsQuery): PartitionReport[] {
    const { view, replicas, rates, incomplete } = this.#options;
    rates.update();
    const found = view.topic(topic);
    if (found === undefined) return [];
    const tiers = new TierMeter(this.#options.store);
    return found.assignments.slice(first, first + count).flatMap((info) => {
      const replica = replicas.get(info.replicaSetId);
      if (replica?.serving !== true) return [];
      const tier = tiers.measure(replica, found, info.partition);
      return {
        ...rates.of(info.replicaSetId),
        ...(tier && { tier }),
        partition: info.partition,
        logBytes: replica.log.bytes,
        logStartOffset: earliestOffset(replica),
        highWatermark: replica.highWatermark,
        incompleteNodeIds: incomplete.of(replica, info),
      };
    });
  }

  #fresh(): Promise<MadeReport> {
    const { clock } = this.#options;
    if (this.#made !== undefined && clock.monotonicMs() < this.#freshUntilMs) return this.#made;
    const beganMs = clock.monotonicMs();
    const made = this.#make();
    this.#made = made;
    this.#freshUntilMs = Number.POSITIVE_INFINITY;
    const ended = (): void => {
      const nowMs = clock.monotonicMs();
      this.#freshUntilMs = nowMs + Math.min(FRESH_MS_MAX, Math.max(FRESH_MS, (nowMs - beganMs) / SHARE_MAX));
    };
    made.then(ended, () => {
      this.#made = undefined;
    });
    return made;
  }

  async #make(): Promise<MadeReport> {
    const { view, rates, followerDelays, lags, resources, streams, refusesRecords, httpAddress, release, lane } =
      this.#options;
    if (!view.ready)
      throw new QuireError("NOT_READY", "this broker has not read the cluster's metadata yet", { retryAfterMs: 500 });
    rates.update();
    followerDelays.update();
    const tiers = new TierMeter(this.#options.store);
    const { topics, followers, count } = await runSliced(lane, this.#replicas(tiers));
    const [measured, queues, ...ofProtocols] = await Promise.all([
      lags.measure(),
      this.#options.queues.measure(),
      ...(this.#options.protocolReports?.() ?? []),
    ]);
    const sum = (key: "leaders" | "logBytes"): number => topics.reduce((total, topic) => total + topic[key], 0);
    const report: BrokerReport = {
      ...(await resources.report()),
      ...this.#options.security(),
      httpAddress,
      release,
      startedMs: this.#startedMs,
      leaders: sum("leaders"),
      replicas: count,
      logBytes: sum("logBytes"),
      streams: streams(),
      refusesRecords: refusesRecords(),
      // The coordinators count in the sums above, but metrics and advice must not name their topic, which no command
      // accepts.
      topics: topics.filter(({ topic }) => !isInternalTopic(topic)),
      groups: measured.reported,
      queues: queues.map((queue) => queue.report),
      heldSchedules: this.#options.heldSchedules?.().slice(0, HELD_SCHEDULES_MAX) ?? [],
      suspendedRoutes: this.#options.suspendedRoutes?.() ?? [],
      holdUps: this.#options.holdUps?.() ?? [],
      store: tiers.report(),
      followers,
    };
    this.#latest = { report: Object.assign(report, ...ofProtocols), lags: measured, queues };
    return this.#latest;
  }

  *#replicas(tiers: TierMeter): Sliced<OwnReplicas> {
    const { view, replicas, rates, incomplete, followerDelays } = this.#options;
    const rows = new Map<string, TopicRow>();
    const lacking = new Map<NodeId, number>();
    let count = 0;
    for (const replica of [...replicas.all()]) {
      const at = view.partitionOf(replica.replicaSetId);
      if (at === undefined) continue;
      count += 1;
      const { name } = at.topic;
      let row = rows.get(name);
      if (row === undefined) {
        row = Object.assign(new TrafficSum(), { topic: name, leaders: 0, ledBytes: 0, logBytes: 0, incomplete: 0 });
        rows.set(name, row);
      }
      const { bytes } = replica.log;
      row.logBytes += bytes;
      // A follower may still have traffic of the last seconds, in which it led the partition.
      row.add(rates.of(replica.replicaSetId));
      if (replica.serving) {
        row.leaders += 1;
        row.ledBytes += bytes;
        addTier(row, tiers.measure(replica, at.topic, at.partition.partition));
        const nodeIds = incomplete.of(replica, at.partition);
        // The snapshot adds the partitions with a broker that is down.
        if (nodeIds.length > 0 && at.partition.replicas.every(({ nodeId }) => view.isAlive(nodeId)))
          row.incomplete += 1;
        for (const { nodeId } of at.partition.replicas) {
          if (nodeIds.includes(nodeId) || !view.isAlive(nodeId)) lacking.set(nodeId, (lacking.get(nodeId) ?? 0) + 1);
        }
      }
      yield;
    }
    const others = view.brokers().filter(({ nodeId }) => nodeId !== view.self);
    const followers = others.map(({ nodeId }) => ({
      nodeId,
      incomplete: lacking.get(nodeId) ?? 0,
      delayMs: followerDelays.of(nodeId),
    }));
    return { topics: [...rows.values()], followers, count };
  }
}
