/** The second test continues with the cluster that the first one has left. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, test } from "node:test";
import type { Quire } from "../../src/client/index.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { CheckedLoad } from "./checked-load.ts";
import { makeLeader } from "./make-leader.ts";
import { TestCluster } from "./test-cluster.ts";

const PARTITIONS = 4;

const incarnationOf = async (quire: Quire, nodeId: number): Promise<string> =>
  (await quire.cluster()).brokers.find((broker) => broker.nodeId === nodeId)?.incarnation ?? "";

const cluster = await TestCluster.start();
after(() => cluster[Symbol.asyncDispose]());

test("a broker with a new disk returns with a new incarnation, copies all data, and replaces its former replicas", async () => {
  await cluster.untilComplete();
  const quire = await cluster.connect({ deliveryTimeoutMs: 60_000 });
  const topic = quire.topic<Uint8Array>("refilled");
  await topic.create({ partitions: PARTITIONS, replicas: 3 });
  await using load = new CheckedLoad(topic);
  await load.untilAcknowledged("at first");
  // The loss of the controller's disk affects the most.
  const lost = (await quire.cluster()).controllerNodeId;
  const others = [1, 2, 3].filter((nodeId) => nodeId !== lost);
  const former = await incarnationOf(quire, lost);

  await cluster.kill(lost);
  fs.rmSync(cluster.dataFolder(lost), { recursive: true });
  await load.untilAcknowledged("while a broker is missing");
  await using commands = new ReusedQuire();
  const status = ["cluster", "status", "--check", "--brokers", cluster.addresses.join(",")];
  const missing = await commands.run(status);
  assert.deepEqual(
    [missing.code, missing.stdout],
    [3, `Broker ${lost}: ${PARTITIONS + 1} replicas incomplete (broker down)\n`],
    missing.stderr,
  );
  await cluster.broker(lost).start();
  const whole = await commands.run([...status, "--wait", "--timeout", "60s"]);
  assert.deepEqual([whole.code, whole.stdout], [0, ""], whole.stderr);
  assert.notEqual(await incarnationOf(quire, lost), former);
  await load.untilAcknowledged("after the replacement");

  // Two of three brokers are left, so the one with the new disk must have all data and vote.
  await cluster.kill(others[0] ?? 0);
  await load.untilAcknowledged("by the broker with the new disk and another one");
  await load.stop();
  await load.check();
});

test("a broker that joins later is listed, gets replicas of new topics, and counts in quorums after another broker dies", async () => {
  await Promise.all(cluster.brokers.map((broker) => broker.isRunning || broker.start()));
  await cluster.untilComplete();
  const late = await cluster.join();
  await cluster.untilComplete(4);
  const quire = await cluster.connect({ deliveryTimeoutMs: 60_000 });
  const listed = (await quire.cluster()).brokers.map(({ nodeId, address, alive }) => [nodeId, address, alive]);
  assert.deepEqual(
    listed,
    cluster.brokers.map((broker) => [broker.nodeId, broker.address, true]),
  );
  const topic = quire.topic<Uint8Array>("on-four");
  const created = await topic.create({ partitions: PARTITIONS, replicas: 4 });
  assert.deepEqual([created.writeQuorum, created.readQuorum], [3, 3]);
  for (const { replicas } of created.partitionStates) assert.deepEqual([...replicas].sort(), [1, 2, 3, 4]);
  await makeLeader(topic, 0, late.nodeId);

  await using load = new CheckedLoad(topic);
  await load.untilAcknowledged("by four brokers");
  // From here on, each acknowledgement needs the late broker.
  await cluster.kill(1);
  await load.untilAcknowledged("by three brokers, including the late one");
  await cluster.kill(late.nodeId);
  await Promise.all([cluster.broker(1).start(), late.start()]);
  await cluster.untilComplete(4);
  await load.untilAcknowledged("by all brokers again");
  await load.stop();
  await load.check();
});
