import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bytes } from "../../src/client/index.js";
import { BrokerProcess } from "../../src/local-cluster/broker-process.js";
import { runQuire } from "../support/run-quire.js";
import { WAIT_MS_MAX } from "../support/until.js";
import { CheckedLoad } from "./checked-load.js";
import { TestCluster, until } from "./test-cluster.js";

const flagsOf = ({ commandLine }: BrokerProcess): string[] => commandLine.split(" ").slice(2);

test("all founders are replaced under load, and a founder's node id returns only with an empty folder", async () => {
  await using cluster = await TestCluster.start();
  await cluster.untilComplete();
  // The client knows only the addresses of the founders.
  const quire = await cluster.connect();
  const topic = quire.topic("orders", { serializer: bytes });
  await topic.create({ partitions: 3, replicas: 3 });
  await using load = new CheckedLoad(topic);
  const offsets: number[][] = [[], [], []];
  await topic.consume("readers", ({ partition, offset }) => void offsets[partition]?.push(offset), { from: "earliest" });
  const nodeIds = async (): Promise<number[]> => (await quire.cluster()).brokers.map(({ nodeId }) => nodeId);

  for (const founder of [1, 2, 3]) {
    if (founder === 2) await cluster.kill(founder);
    const { nodeId, address } = await cluster.join();
    const { code, stderr } = await runQuire(["broker", "replace", `${founder}`, `${nodeId}`, "--yes", "--brokers", address], { timeoutMs: WAIT_MS_MAX });
    assert.equal(code, 0, stderr);
    await until(`broker ${founder} has ended`, () => !cluster.broker(founder).isRunning);
  }
  await load.untilAcknowledged("by the new brokers");
  await load.stop();
  await load.check();
  await until("the group has all records", () => offsets.flat().length >= load.acknowledged);
  for (const received of offsets) assert.deepEqual(received, [...received.keys()]);
  assert.deepEqual(await nodeIds(), [4, 5, 6]);

  // Broker 2 was dead when it was removed. Its `peers` name only brokers that are gone.
  const joinFlags = flagsOf(cluster.broker(6));
  const flags = [...flagsOf(cluster.broker(2)), "--join", joinFlags[joinFlags.indexOf("--peer-listen") + 1] ?? ""];
  const { code, stdout, stderr } = await runQuire(["server", ...flags], { timeoutMs: WAIT_MS_MAX });
  assert.equal(code, 0, stderr);
  assert.match(stdout + stderr, /broker 2 was removed from the cluster/);

  rmSync(cluster.dataFolder(2), { recursive: true });
  const again = new BrokerProcess({ nodeId: 2, address: cluster.broker(2).address, flags, logFile: join(cluster.folder, "again.log") });
  try {
    await again.start();
    await until("the new broker 2 is connected", async () => (await quire.cluster()).brokers.filter(({ alive }) => alive).length === 4);
    assert.deepEqual(await nodeIds(), [2, 4, 5, 6]);
  } finally {
    await again.stop();
  }
});
