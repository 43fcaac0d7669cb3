import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { connect, QuireError } from "../../src/client/index.ts";
import { startFakeCluster } from "../support/fake-broker.ts";
import { until } from "../support/until.ts";
import { connected, connectTo } from "./harness.ts";

const run = promisify(execFile);
const client = join(import.meta.dirname, "../../src/client/index.ts");

test("connect succeeds if one of the given brokers answers", async (context) => {
  const { cluster, stop } = await startFakeCluster(2);
  context.after(stop);
  await using quire = await connect({ brokers: ["127.0.0.1:1", ...cluster.addresses] });
  assert.equal(quire.clusterId, "fake");
});

test("if no broker answers, connect names the brokers and the reason", async () => {
  await assert.rejects(
    connect({ brokers: ["127.0.0.1:1", "127.0.0.1:2"], connectTimeoutMs: 200 }),
    (error: QuireError) => {
      assert.equal(error.reason, "BROKER_UNREACHABLE");
      assert.match(error.message, /127\.0\.0\.1:1, 127\.0\.0\.1:2 .* within 200 ms/);
      return true;
    },
  );
  await assert.rejects(connect({ brokers: ["127.0.0.1:1"], signal: AbortSignal.timeout(30) }), {
    name: "TimeoutError",
  });
});

test("topics can be created, described, listed and deleted while a broker is down", async (context) => {
  const { cluster, quire } = await connected(context);
  const created = await quire.topic("a").create({ partitions: 2 });
  assert.equal(created.partitions, 2);
  assert.equal(created.settings.flush, "batch");
  await assert.rejects(quire.topic("a").create(), { reason: "TOPIC_ALREADY_EXISTS" });
  assert.equal((await quire.topic("a").create({ ifNotExists: true })).partitions, 2);
  cluster.broker(1).proxy.kill();
  await quire.topic("b").create();
  cluster.broker(1).proxy.restore();
  cluster.broker(2).proxy.kill();
  assert.deepEqual(
    (await quire.topics()).map(({ name }) => name),
    ["a", "b"],
  );
  assert.deepEqual(
    (await quire.topics({ prefix: "b" })).map(({ name }) => name),
    ["b"],
  );
  assert.equal((await quire.topic("a").partitions())[1]?.leader, 2);
  await quire.topic("a").delete();
  await assert.rejects(quire.topic("a").describe(), { reason: "TOPIC_NOT_FOUND" });
  await assert.rejects(quire.topic("a").create({ partition: 2 } as object), /did you mean partitions/);
});

test("a client watches only the topics that it uses", async (context) => {
  const { cluster, quire } = await connected(context);
  for (const name of ["written", "read", "other"]) cluster.createTopic(name, 1);
  const watches = (names: string): boolean =>
    cluster.brokers.some(({ watchedTopics }) => watchedTopics?.join() === names);
  assert.ok(watches(""));
  await quire.topic("written").send("x");
  const reading = quire.topic("read").read({ from: "earliest" });
  context.after(() => reading.close());
  await reading.started();
  await until(() => watches("written,read"));
  cluster.elect("written", 0, 3);
  cluster.elect("read", 0, 3);
  await quire.topic("written").send("y");
  assert.equal(cluster.received.at(-1)?.nodeId, 3);
});

test("a client whose watched broker leaves the cluster watches another one", async (context) => {
  const { cluster, stop } = await startFakeCluster(2);
  context.after(stop);
  const [stays, leaves] = cluster.brokers;
  assert.ok(stays && leaves);
  const { quire } = await connectTo(context, { brokers: [stays.address] });
  stays.proxy.kill();
  await until(() => leaves.metadataStreams > 0);
  stays.proxy.restore();
  cluster.createTopic("t");
  const { brokers } = cluster.metadata(1);
  const before = cluster.metadata.bind(cluster);
  cluster.metadata = (nodeId) => ({ ...before(nodeId), brokers: brokers.slice(0, 1) });
  cluster.changed();
  await quire.topic("t").send("x");
  await until(() => stays.watchedTopics?.join() === "t");
});

test("a topic that was just created can be written to, although the watched broker does not know it yet", async (context) => {
  const { cluster, quire } = await connected(context);
  for (const broker of cluster.brokers) broker.hiddenTopic = "new";
  const topic = quire.topic("new");
  await topic.create({ partitions: 3 });
  await topic.send("x");
});

test("numbers that the encoding would change are refused, and a description has only documented fields", async (context) => {
  const { quire } = await connected(context);
  const topic = quire.topic("bent");
  await assert.rejects(topic.create({ partitions: 1.5 }), /partitions is 1.5; use a whole number of 1 or more/);
  await assert.rejects(topic.create({ partitions: 0 }), { reason: "INVALID_SETTING" });
  await assert.rejects(topic.create({ settings: { retentionMs: Number.NaN } }), /settings.retentionMs is NaN/);
  await assert.rejects(
    topic.create({ settings: { flush: "never" as "batch" } }),
    /settings.flush is "never"; use "batch" or "interval"/,
  );
  await assert.rejects(topic.trim(0, 0.5), /beforeOffset is 0.5/);
  await assert.rejects(topic.transferLeader(0, -1), /nodeId is -1/);
  const { settings } = await topic.create({ settings: { retentionMs: 60_000 } });
  assert.deepEqual(
    Object.keys(settings).filter((name) => name.startsWith("_")),
    [],
  );
});

test("a CommonJS program can use the client, stays alive for a pending send, and ends after close", async (context) => {
  const { cluster, stop } = await startFakeCluster(1);
  context.after(stop);
  cluster.createTopic("t");
  // While the client waits for its next attempt, it has no call in progress that could keep the process alive.
  cluster.onBatch = () =>
    cluster.received.length <= 3 ? new QuireError("LEADER_UNKNOWN", "an election is under way") : undefined;
  const program = `
    const { connect } = require(${JSON.stringify(client)});
    (async () => {
      const quire = await connect({ brokers: ${JSON.stringify(cluster.addresses)} });
      await quire.topic("t").send("x");
      for await (const record of quire.topic("t").read({ to: "latest" })) console.log(record.value);
      await quire.close();
    })();`;
  const { stdout } = await run(process.execPath, ["--no-warnings", "-e", program]);
  assert.deepEqual([stdout, cluster.received.length], ["x\n", 4]);
});
