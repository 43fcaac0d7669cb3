import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { bytes } from "quiremq";
import { InProcessBroker } from "../support/in-process-broker.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { runQuire } from "../support/run-quire.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import { CheckedLoad } from "./checked-load.ts";
import { SpawnedBroker } from "./spawned-broker.ts";
import { until } from "./test-cluster.ts";

test("all founders are replaced under load, and a founder's node id returns only with an empty folder", async () => {
  await using cluster = await InProcessCluster.start();
  // The removal of a broker ends its process.
  await using first = await SpawnedBroker.replace(cluster, 1);
  await using commands = new ReusedQuire();
  // The client knows only the addresses of the founders.
  const quire = await cluster.connect();
  const topic = quire.topic("orders", { serializer: bytes });
  await topic.create({ partitions: 3, replicas: 3 });
  await using load = new CheckedLoad(topic);
  const offsets: number[][] = [[], [], []];
  await topic.consume("readers", ({ partition, offset }) => void offsets[partition]?.push(offset), {
    from: "earliest",
  });
  const nodeIds = async (): Promise<number[]> => (await quire.cluster()).brokers.map(({ nodeId }) => nodeId);

  for (const founder of [1, 2, 3]) {
    if (founder === 2) await cluster.broker(founder).stop();
    const { nodeId, address } = await cluster.join();
    const { code, stderr } = await commands.run([
      "broker",
      "replace",
      `${founder}`,
      `${nodeId}`,
      "--yes",
      "--timeout",
      "2min",
      "--brokers",
      address,
    ]);
    assert.equal(code, 0, stderr);
    await until(`broker ${founder} has ended`, () => !cluster.broker(founder).isRunning && !first.isRunning);
  }
  await load.untilAcknowledged("by the new brokers");
  await load.stop();
  await load.check();
  await until("the group has all records", () => offsets.flat().length >= load.acknowledged);
  for (const received of offsets) assert.deepEqual(received, [...received.keys()]);
  assert.deepEqual(await nodeIds(), [4, 5, 6]);

  // Broker 2 was down when it was removed. Its `peers` name only brokers that are gone.
  const joinFlags = cluster.broker(6).flags;
  const flags = [...cluster.broker(2).flags, "--join", joinFlags[joinFlags.indexOf("--peer-listen") + 1] ?? ""];
  const { code, stdout, stderr } = await runQuire(["server", ...flags], { timeoutMs: WAIT_MS_MAX });
  assert.equal(code, 0, stderr);
  assert.match(stdout + stderr, /broker 2 was removed from the cluster/);

  rmSync(cluster.dataFolder(2), { recursive: true });
  const again = new InProcessBroker({ nodeId: 2, address: cluster.broker(2).address, flags });
  try {
    await again.start();
    await until(
      "the new broker 2 is connected",
      async () => (await quire.cluster()).brokers.filter(({ alive }) => alive).length === 4,
    );
    assert.deepEqual(await nodeIds(), [2, 4, 5, 6]);
  } finally {
    await again.stop();
  }
});
