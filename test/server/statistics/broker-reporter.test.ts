import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId, replicaSetId } from "../../../src/base/ids.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { BrokerReporter, type BrokerReporterOptions } from "../../../src/server/statistics/broker-reporter.ts";
import { FollowerDelays } from "../../../src/server/statistics/follower-delays.ts";
import { Placements } from "../../../src/server/statistics/placements.ts";
import { RecentDurations } from "../../../src/server/statistics/recent-durations.ts";
import { ResourceMeter } from "../../../src/server/statistics/resource-meter.ts";
import { combine } from "../../../src/server/statistics/snapshot.ts";
import { TrafficSum } from "../../../src/server/statistics/traffic.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeView } from "../../support/fake-view.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { ReplicaList } from "../../support/replica-list.ts";
import { finish } from "./history/snapshot-of.ts";

test("a report that has waited a minute for the disk is replaced within seconds", async () => {
  const clock = new FakeClock();
  const state = { lookMs: 60_000, isFull: false, hurried: 0 };
  const disk = { measured: { sizeBytes: 1_000, freeBytes: 400 }, look: async () => clock.advance(state.lookMs) };
  const reporter = new BrokerReporter({
    lane: immediateLane,
    view: new FakeView(1),
    replicas: new ReplicaList(),
    rates: { update: () => undefined, active: [] },
    lags: { measure: async () => ({ groups: [], reported: [], partitions: [] }) },
    queues: { measure: async () => [] },
    followerDelays: new FollowerDelays(clock),
    resources: new ResourceMeter({ usage: undefined, syncs: new RecentDurations(), disk, reserveBytes: 100, clock }),
    streams: () => 0,
    refusesRecords: () => state.isFull,
    hurry: (work: Promise<unknown>) => work.finally(() => (state.hurried += 1)),
    security: () => ({}),
    clock,
  } as unknown as BrokerReporterOptions);
  assert.equal((await reporter.report()).refusesRecords, false);
  Object.assign(state, { lookMs: 0, isFull: true });
  clock.advance(10_000);
  assert.equal((await reporter.report()).refusesRecords, true);
  assert.equal(state.hurried, 1, "only the first report is hurried");
});

test("a partition counts once as under-replicated if one replica is down and another lacks records", async () => {
  const view = new FakeView(1);
  const on = (partition: number, nodeIds: readonly number[]) => ({
    partition,
    replicaSetId: replicaSetId(1 + partition),
    replicas: nodeIds.map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) })),
  });
  const assignments = [on(0, [1, 2, 3]), on(1, [1, 2]), on(2, [1, 2]), on(3, [1, 2])];
  view.addTopic("orders", assignments.length, { assignments });
  view.setAlive(3, false);
  const reporter = new BrokerReporter({
    lane: immediateLane,
    view,
    replicas: new ReplicaList(
      assignments.map(({ replicaSetId }) => ({ replicaSetId, serving: true, log: { bytes: 0 } }) as never),
    ),
    rows: { set() {} },
    rates: { update: () => undefined, active: [], of: () => new TrafficSum() },
    lags: { measure: async () => ({ groups: [], reported: [], partitions: [] }) },
    queues: { measure: async () => [] },
    incomplete: { of: (_: unknown, { partition }: { partition: number }) => (partition < 2 ? [2] : []) },
    followerDelays: new FollowerDelays(systemClock),
    resources: { report: async () => ({}) },
    streams: () => 0,
    refusesRecords: () => false,
    security: () => ({}),
    clock: systemClock,
  } as unknown as BrokerReporterOptions);
  const report = await reporter.report();
  const brokers = view.brokers().map((info) => ({
    info,
    isAlive: view.isAlive(info.nodeId),
    report: info.nodeId === view.self ? report : undefined,
    silentSinceMs: undefined,
  }));
  const placements = finish(new Placements(view).all());
  const { topics } = finish(
    combine({ measuredMs: 0, self: view.self, controller: view.self, brokers, placements, groups: [], queues: [] }),
  );
  assert.equal(topics.get("orders")?.underReplicated, 2);
});

test("a broker whose report waits for its turns answers with the last one, instead of seeming silent", async () => {
  const clock = new FakeClock();
  const lane = { ...immediateLane };
  const reporter = new BrokerReporter({
    ...{ lane, clock, view: new FakeView(1), replicas: new ReplicaList(), followerDelays: new FollowerDelays(clock) },
    rates: { update: () => undefined, active: [] },
    lags: { measure: async () => ({ reported: [] }) },
    queues: { measure: async () => [] },
    ...{ resources: { report: async () => ({}) }, streams: () => 0, refusesRecords: () => false, security: () => ({}) },
  } as unknown as BrokerReporterOptions);
  const first = await reporter.report();
  Object.assign(lane, { isBehind: true, each: () => new Promise(() => {}) });
  clock.advance(1_000);
  const second = reporter.report();
  clock.advance(500);
  assert.equal((await second).followers, first.followers);
});
