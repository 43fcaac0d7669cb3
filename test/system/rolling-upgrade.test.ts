import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { bytes, connect } from "quiremq";
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { type ReleasedVersion, releasedVersion } from "../support/released-version.ts";
import { CheckedLoad } from "./checked-load.ts";
import { isWhole, MixedCluster, NODE_IDS } from "./mixed-cluster.ts";
import { until } from "./test-cluster.ts";

const found = releasedVersion();
const released = found as ReleasedVersion;
const skip = typeof found === "string" && found;
/** Enough for every partition after each step. */
const RECORDS = 100;

test("a released cluster is upgraded one broker at a time under load, and loses nothing", { skip }, async () => {
  await using cluster = new MixedCluster(await freePorts(2 * NODE_IDS.length), released.program);
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, "released")));
  await using quire = await connect({ brokers: cluster.addresses });
  const settled = (what: string): Promise<void> => until(what, () => isWhole(quire).catch(() => false));
  await settled("the released cluster is whole");
  const topic = quire.topic("orders", { serializer: bytes });
  await topic.create({ partitions: 3, replicas: 3 });
  await using load = new CheckedLoad(topic);
  const moreRecords = (when: string): Promise<void> => load.untilAcknowledged(when, RECORDS);
  const steps = [
    [1, "this"],
    [1, "released"],
    [1, "this"],
    [2, "this"],
    [3, "this"],
  ] as const;
  for (const [nodeId, version] of steps) {
    await moreRecords(`before broker ${nodeId} runs ${version} version`);
    if (nodeId === 3) await assert.rejects(quire.raiseFeatureLevel(), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
    await cluster.run(nodeId, version);
    await settled(`the cluster is whole after broker ${nodeId} runs ${version} version`);
  }
  assert.equal((await quire.cluster()).featureLevel, 1);
  await moreRecords("at feature level 1");
  const jobs = quire.topic<number>("jobs");
  await jobs.create();
  await assert.rejects(jobs.send(1, { delayMs: 1 }), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
    message: /quire cluster upgrade/,
  });
  await assert.rejects(jobs.queue("workers").create(), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
  await jobs.send(0);
  assert.equal(await quire.raiseFeatureLevel(), NEWEST_FEATURE_LEVEL);
  const done: number[] = [];
  await jobs.work("workers", (job) => done.push(job));
  await jobs.send(1, { delayMs: 1 });
  await until("records from before and after the upgrade have run as jobs", () => done.length === 2);
  await moreRecords("at the newest feature level");
  await cluster.run(2, "this");
  await settled("the cluster is whole after a restart at the newest feature level");
  await moreRecords("after the restart");
  await load.stop();
  await load.check();
  await assert.rejects(cluster.run(3, "released"), /format 3/);
});

test("a program built with the released client works with a new cluster", { skip }, async () => {
  await using cluster = await InProcessCluster.start();
  await cluster.untilComplete();
  assert.equal((await (await cluster.connect()).cluster()).featureLevel, NEWEST_FEATURE_LEVEL);
  const client = (await import(pathToFileURL(released.client).href)) as typeof import("../../src/client/index.ts");
  await using quire = await client.connect({ brokers: cluster.addresses });
  const topic = quire.topic<{ readonly number: number }>("numbers");
  await topic.create({ partitions: 2 });
  for (let number = 0; number < 100; number++) await topic.send({ number }, { key: String(number) });
  const received = new Set<number>();
  const consumer = await topic.consume("readers", (record) => void received.add(record.value?.number ?? -1), {
    from: "earliest",
  });
  await until("the group has all records", () => received.size === 100);
  await consumer.close();
  assert.deepEqual(
    (await quire.groups().describe("readers")).partitions.map(({ lag }) => lag),
    [0, 0],
  );
});
