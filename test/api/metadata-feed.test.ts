import assert from "node:assert/strict";
import { test } from "node:test";
import { type MetadataChange, MetadataFeed } from "../../src/api/metadata-feed.ts";
import { FakeClock } from "../support/fake-clock.ts";
import { FakeView } from "../support/fake-view.ts";

function watched(costMs: number): { view: FakeView; clock: FakeClock; reports: MetadataChange[] } {
  const view = new FakeView(1);
  const clock = new FakeClock();
  view.addTopic("orders", 4);
  const reports: MetadataChange[] = [];
  new MetadataFeed(view, clock).watch((change) => {
    reports.push(change);
    clock.advance(costMs);
  });
  return { view, clock, reports };
}

test("reports take a small part of a broker's time, however many changes there are and however long a report takes", () => {
  const { view, clock, reports } = watched(8);
  const beginMs = clock.monotonicMs();
  for (let term = 1; clock.monotonicMs() - beginMs < 10_000; term++) {
    view.setLeader({ topic: "orders", partition: 0 }, 2, term);
    clock.advance(5);
  }
  assert.ok(reports.length * 8 <= 500, `${reports.length} times 8 ms of 10 s`);
  assert.ok(reports.length >= 50, `${reports.length} times in 10 s`);
});

test("a change is reported within a second, even if reports take long", () => {
  const { view, clock, reports } = watched(400);
  for (const partition of [0, 1, 2]) {
    view.setLeader({ topic: "orders", partition }, 2, 1);
    if (partition > 0) clock.advance(1_000);
    assert.deepEqual(reports[partition]?.leaders.get("orders"), [partition]);
  }
});

test("a single slow report does not delay the next one", () => {
  const { view, clock, reports } = watched(40);
  view.setLeader({ topic: "orders", partition: 0 }, 2, 1);
  view.setLeader({ topic: "orders", partition: 1 }, 2, 1);
  clock.advance(10);
  assert.equal(reports.length, 2);
});

test("all watchers of a change send the same message", () => {
  const { view, reports } = watched(0);
  view.setLeader({ topic: "orders", partition: 3 }, 2, 1);
  const [change] = reports;
  assert.ok(change !== undefined);
  assert.equal(change.delta().message, change.delta().message);
});

test("a topic with many new leaders is reported as a whole, and a page is made again only after a change", () => {
  const view = new FakeView(1);
  const clock = new FakeClock();
  view.addTopic("orders", 4);
  const feed = new MetadataFeed(view, clock);
  const reports: MetadataChange[] = [];
  feed.watch((change) => reports.push(change));
  const firstPage = () => feed.page("", () => ({ message: {}, bytes: 1 })).message;
  const before = firstPage();
  assert.equal(firstPage(), before);
  view.setLeader({ topic: "orders", partition: 0 }, 2, 1);
  for (const partition of [1, 2, 3]) view.setLeader({ topic: "orders", partition }, 2, 1);
  clock.advance(10);
  assert.deepEqual([...(reports[1]?.topics ?? [])], ["orders"]);
  assert.equal(reports[1]?.leaders.size, 0);
  assert.notEqual(firstPage(), before);
});
