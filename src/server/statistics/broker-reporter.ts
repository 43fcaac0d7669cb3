import { QuireError } from "../../base/errors.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced } from "../../base/scheduler/sliced.ts";
import type { HeldSchedule } from "../../core/broker/queues/queues-port.ts";
import { earliestOffset } from "../../core/broker/readable-range.ts";
import type { HoldUp } from "../../core/broker/transactions/participant/hold-ups.ts";
import { standsIn } from "../../core/cluster/shown-leader.ts";
import type {
  BrokerReport,
  LossReport,
  PartitionReport,
  PartitionsQuery,
  RowsCursor,
  RowsPage,
  SecurityReport,
} from "../../core/links/broker-report.ts";
import type { StuckClient } from "../observe/stuck-clients.ts";
import type { FollowerDelays } from "./follower-delays.ts";
import type { GroupLags, MeasuredLags } from "./group-lags.ts";
import type { Hurry } from "./hurry.ts";
import type { MeasuredQueue, QueueMeter } from "./queue-meter.ts";
import type { ResourceMeter } from "./resource-meter.ts";
import { type MeasuredStore, TierMeter } from "./tier-meter.ts";
import { TopicMeter, type TopicMeterOptions } from "./topic-meter.ts";

export interface BrokerReporterOptions extends TopicMeterOptions {
  readonly lags: GroupLags;
  readonly queues: QueueMeter;
  readonly heldSchedules?: () => readonly HeldSchedule[];
  readonly suspendedRoutes?: () => readonly string[];
  readonly stuckClients?: () => readonly StuckClient[];
  readonly losses?: () => readonly LossReport[];
  readonly holdUps?: () => readonly HoldUp[];
  readonly verification?: () => Pick<BrokerReport, "verification" | "damagedFiles">;
  /** Returns the fields that protocols add to the report. */
  readonly protocolReports?: () => readonly (object | Promise<object>)[];
  readonly store?: MeasuredStore | undefined;
  readonly followerDelays: FollowerDelays;
  readonly resources: ResourceMeter;
  /** Returns the number of open streams of clients. */
  readonly streams: () => number;
  /** Whether this broker's disk is too full for records. */
  readonly refusesRecords: () => boolean;
  readonly security: () => SecurityReport;
  /** Returns the brokers that accept this broker's connections, but do not connect to it. */
  readonly oneWayPeers?: () => readonly number[];
  readonly httpAddress: string;
  readonly release: string;
  readonly lane: Lane;
  /** For the first report, because this broker counts as silent until it has one. */
  readonly hurry?: Hurry;
}

/** The time for which a report is used again. It is short, because the brokers that ask add their own time. */
const FRESH_MS = 500;
/** A report of a large broker takes long. It is made less often, so that it takes at most this share of the time. */
const SHARE_MAX = 0.1;
/** Without this limit, a report that has waited a minute for a disk would be used for ten minutes. */
const FRESH_MS_MAX = 10_000;
/**
 * After this time, a report that still waits for its turns is replaced by the last one. A busy broker would otherwise
 * miss the time limit of those that ask, and count as silent.
 */
const BUSY_WAIT_MS = 500;
/** The log names all schedules that the broker cannot interpret. */
const HELD_SCHEDULES_MAX = 1_000;

/** A report, and what only the metrics of this broker contain. */
export interface MadeReport {
  readonly report: BrokerReport;
  readonly lags: MeasuredLags;
  readonly queues: readonly MeasuredQueue[];
}

/** Reports the statistics of this broker. All requests share one report. */
export class BrokerReporter {
  readonly #options: BrokerReporterOptions;
  readonly #topics: TopicMeter;
  readonly #startedMs: number;
  #made: Promise<MadeReport> | undefined;
  #latest: MadeReport | undefined;
  #freshUntilMs = Number.POSITIVE_INFINITY;

  constructor(options: BrokerReporterOptions) {
    this.#options = options;
    this.#topics = new TopicMeter(options);
    this.#startedMs = options.clock.wallMs();
  }

  /** @throws QuireError NOT_READY while this broker does not know the topics of the cluster */
  async report(): Promise<BrokerReport> {
    const report = await this.#measured();
    // The links are not reused with the rest. A dead broker would count as running while an old report names it.
    const { view, oneWayPeers } = this.#options;
    const others = view.brokers().filter(({ nodeId }) => nodeId !== view.self);
    const connectedNodeIds = others.flatMap(({ nodeId }) => (view.isAlive(nodeId) ? nodeId : []));
    return { ...report, links: { connectedNodeIds, oneWayNodeIds: oneWayPeers?.() ?? [] } };
  }

  #measured(): Promise<BrokerReport> {
    const { clock, lane } = this.#options;
    return new Promise((resolve, reject) => {
      const timer = clock.after(BUSY_WAIT_MS, () => {
        if (lane.isBehind && this.#latest !== undefined) resolve(this.#latest.report);
      });
      this.#fresh()
        .then(({ report }) => resolve(report), reject)
        .finally(() => timer.cancel());
    });
  }

  /** Like `report`, with the first page of the rows after a cursor instead of all topics and queue groups. */
  async reportAfter(cursor: RowsCursor): Promise<BrokerReport & { readonly rows: RowsPage }> {
    return { ...(await this.report()), topics: [], queues: [], rows: this.#options.rows.page(cursor) };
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
      const notConnected = info.replicas.flatMap(({ nodeId }) => (view.isAlive(nodeId) ? [] : nodeId));
      const parking = standsIn(view, info.replicaSetId) ? replicas.parked?.get(info.replicaSetId)?.parking : undefined;
      if (parking !== undefined) {
        const { logBytes, startOffset: logStartOffset, endOffset: highWatermark } = parking;
        const sizes = { partition: info.partition, logBytes, logStartOffset, highWatermark };
        return { ...rates.of(info.replicaSetId), ...sizes, incompleteNodeIds: notConnected };
      }
      if (replica?.serving !== true) return [];
      const tier = tiers.measure(replica, found, info.partition);
      return {
        ...rates.of(info.replicaSetId),
        ...(tier && { tier }),
        partition: info.partition,
        logBytes: replica.log.bytes,
        logStartOffset: earliestOffset(replica),
        highWatermark: replica.highWatermark,
        incompleteNodeIds: [...incomplete.of(replica, info), ...notConnected],
      };
    });
  }

  #fresh(): Promise<MadeReport> {
    const { clock, hurry } = this.#options;
    if (this.#made !== undefined && clock.monotonicMs() < this.#freshUntilMs) return this.#made;
    const beganMs = clock.monotonicMs();
    const made = this.#latest === undefined && hurry !== undefined ? hurry(this.#make()) : this.#make();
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
    const { topics, sums, lacking } = await runSliced(lane, this.#topics.measure(tiers));
    const [measured, queues, ...ofProtocols] = await Promise.all([
      lags.measure(),
      this.#options.queues.measure(),
      ...(this.#options.protocolReports?.() ?? []),
    ]);
    const followers = view
      .brokers()
      .filter(({ nodeId }) => nodeId !== view.self)
      .map(({ nodeId }) => ({ nodeId, incomplete: lacking.get(nodeId) ?? 0, delayMs: followerDelays.of(nodeId) }));
    const report: BrokerReport = {
      ...(await resources.report()),
      ...this.#options.security(),
      ...this.#options.verification?.(),
      httpAddress,
      release,
      startedMs: this.#startedMs,
      ...sums,
      streams: streams(),
      refusesRecords: refusesRecords(),
      topics,
      groups: measured.reported,
      queues: queues.map((queue) => queue.report),
      heldSchedules: this.#options.heldSchedules?.().slice(0, HELD_SCHEDULES_MAX) ?? [],
      stuckClients: this.#options.stuckClients?.() ?? [],
      suspendedRoutes: this.#options.suspendedRoutes?.() ?? [],
      losses: this.#options.losses?.() ?? [],
      holdUps: this.#options.holdUps?.() ?? [],
      store: tiers.report(),
      followers,
    };
    this.#latest = { report: Object.assign(report, ...ofProtocols), lags: measured, queues };
    return this.#latest;
  }
}
