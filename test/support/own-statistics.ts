import { systemClock, systemRandom } from "../../src/base/system-ports.ts";
import type { LocalDataPlane } from "../../src/core/broker/data-plane.ts";
import { reportOf } from "../../src/core/broker/queues/queue-report.ts";
import type { GroupsView } from "../../src/core/cluster/group-info.ts";
import { BrokerReporter } from "../../src/server/statistics/broker-reporter.ts";
import { FollowerDelays } from "../../src/server/statistics/follower-delays.ts";
import { GroupLags } from "../../src/server/statistics/group-lags.ts";
import { IncompleteReplicas } from "../../src/server/statistics/incomplete-replicas.ts";
import { QueueMeter } from "../../src/server/statistics/queue-meter.ts";
import { RecentDurations } from "../../src/server/statistics/recent-durations.ts";
import { ResourceMeter } from "../../src/server/statistics/resource-meter.ts";
import { RowFeed } from "../../src/server/statistics/row-feed.ts";
import { Statistics } from "../../src/server/statistics/statistics.ts";
import { TrafficRates } from "../../src/server/statistics/traffic-rates.ts";
import type { FakeReplica } from "./fake-replica.ts";
import type { FakeView } from "./fake-view.ts";
import { immediateLane } from "./immediate-lane.ts";

interface OwnStatisticsParts {
  readonly view: FakeView;
  readonly groups: GroupsView;
  readonly replicas: ReadonlyMap<number, FakeReplica>;
  readonly dataPlane: LocalDataPlane;
}

/** The real statistics of a broker over fake replicas. The other brokers do not report. */
export function createOwnStatistics({ view, groups, replicas, dataPlane }: OwnStatisticsParts) {
  const clock = systemClock;
  const disk = { measured: { sizeBytes: 1_000, freeBytes: 400 }, look: async () => undefined };
  const rows = new RowFeed(clock, systemRandom);
  const own = new BrokerReporter({
    rows,
    lane: immediateLane,
    view,
    replicas: { all: () => replicas.values(), get: (id) => replicas.get(id), watchAll() {} },
    rates: new TrafficRates({ counters: dataPlane.traffic, view, clock }),
    lags: new GroupLags({
      lane: immediateLane,
      replicas: () => replicas.values(),
      view,
      groups,
      leaderships: dataPlane.leaderships,
      clock,
    }),
    queues: new QueueMeter({ queues: () => dataPlane.queues.all, count: reportOf, rows, clock, lane: immediateLane }),
    incomplete: new IncompleteReplicas(view, clock),
    followerDelays: new FollowerDelays(clock),
    resources: new ResourceMeter({ usage: undefined, syncs: new RecentDurations(), disk, reserveBytes: 100, clock }),
    streams: () => 0,
    refusesRecords: () => false,
    security: () => ({ lacksTls: false, lacksLogins: false, certificates: [] }),
    httpAddress: "",
    release: "9.9.9",
    clock,
  });
  const silent = (): never => {
    throw new Error("the other brokers do not report");
  };
  const cluster = new Statistics({
    lane: immediateLane,
    view,
    groups,
    queues: () => dataPlane.queues.view,
    ask: async (broker) => (broker === view.self ? own.report() : silent()),
    askPartitions: async (broker, query) => (broker === view.self ? own.partitions(query) : silent()),
    clock,
  });
  return { own, cluster };
}
