import assert from "node:assert/strict";
import { test } from "node:test";
import type { Snapshot } from "../../src/server/statistics/snapshot.ts";
import { refusal } from "../support/refusals.ts";
import type { Message } from "../support/stubs.ts";
import { startEdge } from "./edge-fixture.ts";

test("a broker answers with the history of the cluster, a broker, a topic and a group", async (context) => {
  const { view, groups, stubs, lead, statistics, clock } = await startEdge(context);
  view.addTopic("orders");
  lead("orders", 0);
  groups.empty("billing");
  for (const other of [2, 3]) view.setAlive(other, false);
  const step = Math.floor(clock.wallMs() / 10_000) - 2;
  const { snapshot } = await statistics.cluster();
  for (const _ of statistics.history.record(step, snapshot));

  const namesOf = ({ series }: Message): string[] => series.map(({ name }: Message) => name);
  const cluster = await stubs.ask("StatisticsService.GetHistory", { cluster: true, durationMs: 60_000 });
  assert.deepEqual([cluster.startMs % 10_000, cluster.stepMs, cluster.series[0].values.length], [0, 10_000, 6]);
  assert.equal(cluster.series[0].values[step - cluster.startMs / 10_000], 0);
  assert.ok(Number.isNaN(cluster.series[0].values[0]));
  const traffic = ["records_in", "bytes_in", "records_out", "bytes_out"];
  assert.deepEqual(namesOf(cluster), traffic);
  assert.deepEqual(namesOf(await stubs.ask("StatisticsService.GetHistory", { topic: "orders" })), [
    ...traffic,
    "log_bytes",
  ]);
  assert.deepEqual(namesOf(await stubs.ask("StatisticsService.GetHistory", { group: "billing" })), [
    "lag_records",
    "lag_ms",
  ]);
  const broker = await stubs.ask("StatisticsService.GetHistory", { nodeId: 1, durationMs: 86_400_000 });
  assert.deepEqual([broker.stepMs, broker.series[0].values.length], [300_000, 288]);
  assert.deepEqual(namesOf(broker), [
    ...traffic,
    "disk_free_bytes",
    "memory_bytes",
    "cpu",
    "event_loop_delay_ms",
    "sync_ms",
  ]);
  assert.deepEqual((await stubs.ask("StatisticsService.GetHistory", { topic: "nothing" })).series, []);
  statistics.history.isBehind = true;
  await refusal("NOT_READY", () => stubs.ask("StatisticsService.GetHistory", { cluster: true }));
});

test("the history of a queue group has the records that were sent to its topic", async (context) => {
  const { view, queues, stubs, lead, statistics, clock } = await startEdge(context);
  view.addTopic("orders");
  lead("orders", 0);
  for (const other of [2, 3]) view.setAlive(other, false);
  const { snapshot } = await statistics.cluster();
  const info = { id: 7, topic: "orders", name: "mailer" };
  context.mock.method(queues.view, "groupsOf", () => [info]);
  const traffic = { recordsIn: 30, bytesIn: 0, recordsOut: 0, bytesOut: 0 };
  const busy = {
    ...snapshot,
    topics: new Map([["orders", { ...snapshot.topics.get("orders"), traffic }]]),
    queues: [{ info, donePerSecond: 20, failedPerSecond: 1, waiting: 5, unreportedPartitions: 0 }],
  };
  const step = Math.floor(clock.wallMs() / 10_000) - 2;
  for (const _ of statistics.history.record(step, busy as unknown as Snapshot));

  const ask = (group: string) => stubs.ask("StatisticsService.GetHistory", { queue: { topic: "orders", group } });
  const { startMs, series } = await ask("mailer");
  assert.deepEqual(
    series.map(({ name, values }: Message) => `${name} ${values[step - startMs / 10_000]}`),
    ["done 20", "failed 1", "waiting 5", "records_in 30"],
  );
  assert.deepEqual((await ask("missing")).series, []);
});

test("a request for a history names one subject and a duration of up to a day", async (context) => {
  const { stubs } = await startEdge(context);
  const invalid = [
    {},
    { cluster: false },
    { nodeId: 0 },
    { cluster: true, durationMs: 59_999 },
    { cluster: true, durationMs: 86_400_001 },
  ];
  for (const request of invalid)
    await refusal("INVALID_FIELD", () => stubs.ask("StatisticsService.GetHistory", request));
  for (const name of [{ topic: "bad!" }, { group: "bad!" }])
    await refusal("INVALID_NAME", () => stubs.ask("StatisticsService.GetHistory", name));
});
