import assert from "node:assert/strict";
import { test } from "node:test";
import { BrokerReporter, type BrokerReporterOptions } from "../../src/statistics/broker-reporter.js";
import { FollowerDelays } from "../../src/statistics/follower-delays.js";
import { RecentDurations } from "../../src/statistics/recent-durations.js";
import { ResourceMeter } from "../../src/statistics/resource-meter.js";
import { FakeClock } from "../support/fake-clock.js";
import { FakeView } from "../support/fake-view.js";

test("a report that has waited a minute for the disk is replaced within seconds", async () => {
  const clock = new FakeClock();
  const state = { lookMs: 60_000, isFull: false };
  const disk = { measured: { sizeBytes: 1_000, freeBytes: 400 }, look: async () => clock.advance(state.lookMs) };
  const reporter = new BrokerReporter({
    view: new FakeView(1),
    replicas: { all: () => [] },
    rates: { update: () => undefined },
    lags: { measure: async () => ({ groups: [], reported: [], partitions: [] }) },
    queues: { measure: async () => [] },
    followerDelays: new FollowerDelays(clock),
    resources: new ResourceMeter({ usage: undefined, syncs: new RecentDurations(), disk, reserveBytes: 100, clock }),
    streams: () => 0,
    refusesRecords: () => state.isFull,
    security: () => ({}),
    clock,
  } as unknown as BrokerReporterOptions);
  assert.equal((await reporter.report()).refusesRecords, false);
  Object.assign(state, { lookMs: 0, isFull: true });
  clock.advance(10_000);
  assert.equal((await reporter.report()).refusesRecords, true);
});
