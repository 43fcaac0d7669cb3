import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { startBroker } from "../../src/node/broker.ts";
import { systemPorts } from "../../src/node/broker-ports.ts";
import { resolve } from "../../src/node/settings.ts";
import { MemoryMetrics } from "../support/memory-metrics.ts";
import { Stubs, until } from "../support/stubs.ts";

/** Starts the only broker of a cluster. */
async function start(t: TestContext, ports = systemPorts) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  const flags = { "data-folder": folder, "disk-reserve-bytes": 0, listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" };
  const metrics = new MemoryMetrics();
  const broker = await startBroker(resolve({ flags }).config, { metrics, ports });
  const stubs = new Stubs(broker.address);
  t.after(async () => {
    stubs.close();
    await broker.stop();
    fs.rmSync(folder, { recursive: true, force: true });
  });
  return { broker, metrics, stubs };
}

test("a broker records its elections and syncs, and reports each partition when its metrics are collected", async (t) => {
  const { metrics, stubs } = await start(t);
  await stubs.ask("AdminService.CreateTopic", { topic: { name: "orders", partitions: 2 } });
  await stubs.ask("ProduceService.Append", { topic: "orders", partition: 1, records: [{ value: Buffer.from("a") }] });

  await until(
    () => metrics.count("quire_elections_won_total", {}) === 3,
    "the cluster metadata and both partitions have a leader",
  );
  const syncs = metrics.recorded("quire_journal_sync_duration_seconds", {});
  assert.ok(syncs.length > 0 && syncs.every((seconds) => seconds > 0 && seconds < 60), `seconds: ${syncs}`);
  const logSyncs = (): number => metrics.recorded("quire_log_sync_duration_seconds", {}).length;
  const before = logSyncs();
  await stubs.ask("ProduceService.Append", {
    topic: "orders",
    partition: 0,
    records: [{ value: Buffer.alloc(500_000) }],
  });
  assert.ok(logSyncs() > before, "a large append is synced in its segment");
  const highWatermarks = metrics
    .read("quire_partition_high_watermark")
    .toSorted((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)));
  assert.deepEqual(highWatermarks, [
    { value: 1, labels: { topic: "orders", partition: "0" } },
    { value: 1, labels: { topic: "orders", partition: "1" } },
  ]);
  assert.equal(metrics.read("quire_partition_log_bytes").length, 2);
});

test("a broker reports its partitions, the cluster and its memory, and measures writes and reads", async (t) => {
  const { metrics, stubs } = await start(t);
  await stubs.ask("AdminService.CreateTopic", { topic: { name: "orders", partitions: 2 } });
  const subscription = stubs.open("FetchService.Subscribe");
  subscription.send({ add: { subscriptionId: 1, topic: "orders", partition: 0, position: { named: 1 } } });
  subscription.send({ credit: { totalBytes: 1_000_000 } });
  await subscription.until(() => subscription.received.some(({ step }) => step === "caughtUp"));
  await stubs.ask("ProduceService.Append", { topic: "orders", partition: 0, records: [{ value: Buffer.from("a") }] });
  await subscription.until(() => subscription.received.some(({ step }) => step === "batches"));
  for (const name of [
    "quire_produce_duration_seconds",
    "quire_commit_duration_seconds",
    "quire_fetch_duration_seconds",
    "quire_end_to_end_duration_seconds",
  ] as const) {
    const seconds = metrics.recorded(name, {});
    assert.ok(seconds.length === 1 && seconds.every((each) => each >= 0 && each < 60), `${name}: ${seconds}`);
  }

  const value = (name: Parameters<typeof metrics.read>[0]): number | undefined => metrics.read(name)[0]?.value;
  await until(() => value("quire_partitions_led") === 2, "the broker leads both partitions");
  assert.equal(value("quire_replicas"), 2);
  assert.equal(value("quire_partitions_leaderless"), 0);
  assert.equal(value("quire_partitions_under_replicated"), 0);
  assert.deepEqual([value("quire_brokers"), value("quire_brokers_connected"), value("quire_controller")], [1, 1, 1]);
  assert.deepEqual(metrics.read("quire_replication_lag_records"), [], "there is no other broker");
  const topic = { topic: "orders" };
  assert.deepEqual(metrics.read("quire_topic_received_records_total"), [{ value: 1, labels: topic }]);
  assert.deepEqual(metrics.read("quire_topic_sent_records_total"), [{ value: 1, labels: topic }]);
  await until(
    () => metrics.read("quire_problems").length === 2,
    "the broker is the controller, and counts the problems of the cluster",
  );
  await until(
    () => (value("quire_topic_log_bytes") ?? 0) > 0 && value("quire_disk_refuses_records") === 0,
    "the broker reports sizes",
  );
  const memory = new Map(
    metrics.read("quire_memory_bytes").map(({ value: bytes, labels }) => [Object.values(labels)[0], bytes]),
  );
  assert.deepEqual([...memory.keys()], ["tail_cache", "produce_inflight", "subscribe", "replication", "queue_cache"]);
  assert.ok((memory.get("tail_cache") ?? 0) > 0);
  subscription.call.cancel();
});

test("a stopped broker no longer measures the event loop", async (t) => {
  let watches = 0;
  const watchEventLoop = () => {
    watches += 1;
    return {
      takeDelayMs: () => 0,
      stop() {
        watches -= 1;
      },
    };
  };
  const { broker } = await start(t, {
    ...systemPorts,
    processUsage: { memoryBytes: () => 0, processorMs: () => 0, watchEventLoop },
  });
  assert.equal(watches, 1);
  await broker.stop();
  assert.equal(watches, 0);
});

test("a broker whose disk hangs still reports its state, with the last free space", async (t) => {
  let hangs = false;
  let hasHung = false;
  const files = {
    ...systemPorts.files,
    space(path: string) {
      hasHung = hangs;
      return hangs ? new Promise<never>(() => undefined) : systemPorts.files.space(path);
    },
  };
  const { stubs } = await start(t, { ...systemPorts, files });
  await stubs.ask("AdminService.CreateTopic", { topic: { name: "orders" } });
  hangs = true;
  await until(async () => {
    const { brokers } = await stubs.ask("StatisticsService.GetClusterStatistics", {});
    return hasHung && brokers[0].reported === true && brokers[0].diskFreeBytes > 0;
  }, "the broker reports its own state");
});
