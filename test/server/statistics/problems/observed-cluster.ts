import { nodeId, term } from "../../../../src/base/ids.ts";
import { defaultQueueSettings, type QueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import type { ServedQueue } from "../../../../src/base/queues/served-queue.ts";
import type { DisplayName } from "../../../../src/base/topics/display-name.ts";
import type { QueueGroupInfo } from "../../../../src/core/cluster/queue-info.ts";
import type {
  BrokerReport,
  FollowerReport,
  GroupReport,
  QueueGroupReport,
  TopicReport,
} from "../../../../src/core/links/broker-report.ts";
import { Placements } from "../../../../src/server/statistics/placements.ts";
import type { FindProblems } from "../../../../src/server/statistics/problems/findings.ts";
import type { Problem } from "../../../../src/server/statistics/problems/problem.ts";
import { ProblemWatch } from "../../../../src/server/statistics/problems/problem-watch.ts";
import { combine, type Snapshot } from "../../../../src/server/statistics/snapshot.ts";
import { FakeGroupsView } from "../../../support/fake-groups-view.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { finish } from "../history/snapshot-of.ts";

/** The time of the first snapshot. The brokers started an hour earlier. */
const BEGIN_MS = 1_800_000_000_000;

/** A topic whose copies on a broker have this size. */
export const sized = (topic: string, logBytes: number): TopicReport => ({
  ...{ topic, logBytes, ledBytes: logBytes, leaders: 1, incomplete: 0 },
  ...{ recordsIn: 0, bytesIn: 0, recordsOut: 0, bytesOut: 0 },
});

export const HEALTHY: BrokerReport = {
  ...{ httpAddress: "", release: "9.9.9", startedMs: BEGIN_MS - 3_600_000 },
  ...{ leaders: 0, replicas: 0, logBytes: 0, streams: 0 },
  ...{ memoryBytes: 50_000_000, cpu: 0.1, eventLoopDelayMs: 10, syncMs: 5, refusesRecords: false },
  ...{ lacksTls: false, lacksLogins: false, certificates: [] },
  ...{ topics: [{ ...sized("orders", 0), leaders: 2 }], groups: [], queues: [], followers: [] },
};

/** Three brokers whose state a test sets, and a topic `orders` with six partitions. A snapshot is made every second. */
export class ObservedCluster<ProtocolFields = unknown> {
  readonly view = new FakeView(1);
  readonly groups = new FakeGroupsView();
  /** The times since which brokers do not answer, by node id. */
  readonly silent = new Map<number, number>();
  readonly #reports = new Map<number, Partial<BrokerReport>>();
  /** The display name of all topics and queue groups. */
  display: DisplayName | undefined;
  readonly #watch = new ProblemWatch(undefined, { of: () => this.display, ofQueue: () => this.display });
  readonly #protocolProblems: readonly FindProblems[];
  #problems: readonly Problem[] = [];
  #queues: readonly QueueGroupInfo[] = [];
  nowMs = BEGIN_MS;

  constructor(protocolProblems: readonly FindProblems[] = []) {
    this.#protocolProblems = protocolProblems;
    this.view.addTopic("orders", 6);
    for (let partition = 0; partition < 6; partition++) this.lead(partition, 1 + (partition % 3));
  }

  /** @param broker 0 for no leader */
  lead(partition: number, broker: number): void {
    this.view.setLeader({ topic: "orders", partition }, broker, term(1));
  }

  /** Kills a broker, and elects others for its partitions. */
  kill(broker: number): void {
    this.view.setAlive(broker, false);
    for (let partition = 0; partition < 6; partition++)
      if (1 + (partition % 3) === broker) this.lead(partition, 1 + (broker % 3));
  }

  report(broker: number, change: Partial<BrokerReport> | (Partial<BrokerReport> & ProtocolFields)): void {
    this.#reports.set(broker, { ...this.#reports.get(broker), ...change });
  }

  /** Sets how long the other brokers wait for each other to store records. */
  delays(delayMs: (from: number, to: number) => number): void {
    const ids = [1, 2, 3];
    const followersOf = (from: number): FollowerReport[] =>
      ids.filter((to) => to !== from).map((to) => ({ nodeId: to, incomplete: 0, delayMs: delayMs(from, to) }));
    for (const from of ids) this.report(from, { followers: followersOf(from) });
  }

  /** Sets the progress of a group in the partitions of `orders` that broker 1 leads. */
  progress(group: string, change: Partial<GroupReport>): void {
    const progress = {
      group,
      topic: "orders",
      lagRecords: 0,
      lagMs: 0,
      recordsPerSecond: 1,
      stalledOffset: 0,
      stalledSinceMs: 0,
      ...change,
    };
    this.report(1, { groups: [progress] });
  }

  /**
   * Sets the jobs of a queue group `mailer` in the partitions of `orders` that broker 1 leads. The other partitions
   * have none.
   */
  jobs(change: Partial<QueueGroupReport>, settings: Partial<QueueSettings> = {}, amqp?: ServedQueue): void {
    this.#queues = [
      {
        id: 1,
        topic: "orders",
        name: "mailer",
        latestPartitions: 0,
        settings: { ...defaultQueueSettings("orders", "mailer"), ...settings },
        ...(amqp && { amqp }),
      },
    ];
    const idle: QueueGroupReport = {
      ...{ id: 1, partitions: 2, waiting: 0, delayed: 0, running: 0, retrying: 0, dead: 0 },
      ...{ oldestWaitingMs: 0, heldKeys: 0, fullPartitions: 0, workers: 0, donePerSecond: 0, failedPerSecond: 0 },
    };
    for (const broker of [1, 2, 3]) this.report(broker, { queues: [broker === 1 ? { ...idle, ...change } : idle] });
  }

  /** Makes snapshots for this time. Returns the problems in the last one. */
  after(seconds: number, change: (second: number) => void = () => undefined): readonly Problem[] {
    for (let second = 1; second <= seconds; second++) {
      this.nowMs += 1_000;
      change(second);
      this.#problems = finish(this.#watch.problemsIn(this.snapshot(), this.#protocolProblems));
    }
    return this.#problems;
  }

  snapshot(): Snapshot {
    const { self, controller } = this.view;
    const brokers = this.view.brokers().map((info) => {
      const isAlive = this.view.isAlive(info.nodeId);
      const silentSinceMs = isAlive ? this.silent.get(info.nodeId) : undefined;
      const isKnown = isAlive && silentSinceMs === undefined;
      return {
        info,
        isAlive,
        silentSinceMs,
        report: isKnown ? { ...HEALTHY, ...this.#reports.get(info.nodeId) } : undefined,
      };
    });
    const placements = finish(new Placements(this.view).all());
    return finish(
      combine({
        measuredMs: this.nowMs,
        self,
        controller: controller && nodeId(controller),
        brokers,
        placements,
        groups: this.groups.groups(),
        queues: this.#queues,
      }),
    );
  }
}
