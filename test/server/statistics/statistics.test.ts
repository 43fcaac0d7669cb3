import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { BrokerReport } from "../../../src/core/links/broker-report.ts";
import { hurryOf } from "../../../src/server/statistics/hurry.ts";
import { Statistics } from "../../../src/server/statistics/statistics.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { brokerAt, FakeView } from "../../support/fake-view.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { HEALTHY } from "./problems/observed-cluster.ts";

/** One broker, whose report arrives only when the test calls `answer`. The first state exists already. */
async function withTopics(count: number) {
  const clock = new FakeClock();
  const view = new FakeView(1, [brokerAt(1, "127.0.0.1:1")]);
  view.addTopics(Array.from({ length: count }, (_, at) => `t${at}`));
  const asked: ((report: BrokerReport) => void)[] = [];
  const debts: number[] = [];
  const statistics = new Statistics({
    view,
    groups: new FakeGroupsView(),
    queues: () => ({ version: 1, groupsOf: () => [] }),
    ask: () => new Promise((resolve) => asked.push(resolve)),
    askPartitions: async () => [],
    clock,
    lane: immediateLane,
    hurry: hurryOf({ owe: (debt) => debts.push(debt) }),
  });
  const answer = async (): Promise<void> => {
    for (const resolve of asked.splice(0)) resolve(HEALTHY);
    await nextTurn();
  };
  const ageOf = (state: ReturnType<Statistics["cluster"]>): Promise<number | "waits"> =>
    Promise.race([state.then(({ snapshot }) => clock.wallMs() - snapshot.measuredMs), nextTurn("waits" as const)]);
  await Promise.all([statistics.cluster(), answer()]);
  return { clock, statistics, answer, ageOf, debts };
}

test("a large cluster answers with its previous state while it makes the next one", async () => {
  const { clock, statistics, answer, ageOf } = await withTopics(2_000);
  clock.advance(2_000);
  assert.equal(await ageOf(statistics.cluster()), 2_000);
  await answer();
  assert.equal(await ageOf(statistics.cluster()), 0);
});

test("the history, and a request that finds only an old state, wait for a new one", async () => {
  const { clock, statistics, ageOf } = await withTopics(2_000);
  clock.advance(4_999);
  assert.deepEqual([await ageOf(statistics.newest()), await ageOf(statistics.cluster())], ["waits", 4_999]);
  clock.advance(1);
  assert.equal(await ageOf(statistics.cluster()), "waits");
});

test("a broker that is too busy for a new state answers with the previous one, for a minute", async () => {
  const { clock, statistics, ageOf } = await withTopics(2_000);
  clock.advance(30_000);
  const early = statistics.cluster();
  clock.advance(300);
  assert.equal(await ageOf(early), 30_300);
  clock.advance(30_000);
  const late = statistics.cluster();
  clock.advance(300);
  assert.equal(await ageOf(late), "waits");
});

test("requests hurry the first state and an overdue one, until it is complete", async () => {
  const { clock, statistics, answer, debts } = await withTopics(2_000);
  assert.deepEqual(debts.splice(0), [1, 0]);
  clock.advance(29_999);
  void statistics.cluster();
  clock.advance(1);
  void statistics.newest();
  assert.deepEqual(debts, [], "neither a younger state nor the history hurries");
  await Promise.all([statistics.cluster(), statistics.cluster(), answer()]);
  assert.deepEqual(debts, [1, 1, 0]);
});

test("a small cluster never answers with a state that is older than a second", async () => {
  const { clock, statistics, ageOf } = await withTopics(1_999);
  clock.advance(1_000);
  assert.equal(await ageOf(statistics.cluster()), "waits");
});
