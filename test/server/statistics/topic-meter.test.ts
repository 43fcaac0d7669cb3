import assert from "node:assert/strict";
import { test } from "node:test";
import { systemRandom } from "../../../src/base/system-ports.ts";
import { TrafficCounters } from "../../../src/core/broker/partition/partition-traffic.ts";
import type { Replica } from "../../../src/core/replica/replica-ports.ts";
import type { IncompleteReplicas } from "../../../src/server/statistics/incomplete-replicas.ts";
import { RowFeed } from "../../../src/server/statistics/row-feed.ts";
import { TierMeter } from "../../../src/server/statistics/tier-meter.ts";
import { TopicMeter } from "../../../src/server/statistics/topic-meter.ts";
import { TrafficRates } from "../../../src/server/statistics/traffic-rates.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeView } from "../../support/fake-view.ts";
import { ReplicaList } from "../../support/replica-list.ts";
import { finish } from "./history/snapshot-of.ts";

const COUNT = 5_000;

/** A broker that leads idle topics. The rotation reaches the last of them only after more than a minute. */
function given() {
  const [clock, view, counters] = [new FakeClock(), new FakeView(1), new TrafficCounters()];
  view.addTopics(Array.from({ length: COUNT }, (_, at) => `t${at}`));
  const all = Array.from({ length: COUNT }, (_, at) => ({ replicaSetId: at + 1, serving: true, log: { bytes: 1 } }));
  const replicas = new ReplicaList(all as unknown as Replica[]);
  const visited = new Set<Replica>();
  const incomplete = { of: (replica: Replica) => visited.add(replica) && [] } as unknown as IncompleteReplicas;
  const rates = new TrafficRates({ counters, view, clock });
  const meter = new TopicMeter({ view, replicas, rates, incomplete, rows: new RowFeed(clock, systemRandom), clock });
  view.changed({});
  const measure = (afterMs = 1_000) => {
    clock.advance(afterMs);
    visited.clear();
    rates.update();
    return finish(meter.measure(new TierMeter(undefined)));
  };
  measure();
  measure(5_000);
  return { clock, meter, view, counters, replicas, last: all.at(-1) as unknown as Replica, visited, measure };
}

test("a report visits the changed partitions and a few others, and still has all topics", () => {
  const { replicas, last, visited, measure } = given();
  assert.deepEqual([measure().topics.length, visited.size], [COUNT, 50]);
  Object.assign(last.log, { bytes: 11 });
  replicas.change(last);
  assert.deepEqual([measure().sums.logBytes, visited.size], [COUNT + 10, 51]);
  Object.assign(last.log, { bytes: 3 });
  assert.equal(measure(5_000).sums.logBytes, COUNT + 2, "files are deleted a moment after their entry");
  assert.deepEqual([measure().sums.replicas, visited.size], [COUNT, 50]);
  replicas.remove(last);
  assert.equal(measure().topics.length, COUNT - 1);
});

test("reads of an unchanged partition show as traffic until they are over", () => {
  const { counters, last, visited, measure } = given();
  counters.sent(last.replicaSetId, 60, 600);
  assert.equal(measure(0).topics.at(-1)?.recordsOut, 10);
  for (const _ of [1, 2]) measure(5_000);
  assert.deepEqual([measure().topics.at(-1)?.recordsOut, visited.has(last)], [0, false]);
});

test("a broker that goes down counts at once in all partitions, and a silent change within minutes", () => {
  const { view, last, measure } = given();
  Object.assign(last.log, { bytes: 11 });
  for (let count = 0; count < 9; count++) measure(10_000);
  assert.equal(measure().sums.logBytes, COUNT + 10);
  view.setAlive(3, false);
  assert.deepEqual([...measure().lacking], [[3, COUNT]]);
});

test("a changed partition is measured again, even if its first report has waited for seconds", () => {
  const { clock, meter, replicas, last, visited, measure } = given();
  replicas.change(last);
  visited.clear();
  for (const _ of meter.measure(new TierMeter(undefined))) if (visited.size === 0) clock.advance(6_000);
  measure();
  assert.ok(visited.has(last), "only a second measurement finds a follower that lacks the change");
});

test("a topic that is measured again keeps its row, unless a value has changed", () => {
  const { replicas, last, visited, measure } = given();
  const row = measure().topics.at(-1);
  replicas.change(last);
  assert.equal(measure().topics.at(-1), row);
  assert.ok(visited.has(last));
  Object.assign(last.log, { bytes: 11 });
  assert.deepEqual([measure().topics.at(-1)?.logBytes, row?.logBytes], [11, 1]);
});
