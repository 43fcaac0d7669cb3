/**
 * Brokers are lost for good, and an operator follows the commands that `quire doctor` prints. The tests depend on their
 * order.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Quire } from "../../src/client/index.ts";
import type { Examination } from "../../src/tools/doctor/examine.ts";
import type { LossReport } from "../../src/tools/doctor/recovery/loss-report.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";
import { folderDigest } from "../tools/doctor/folder-digest.ts";
import { SpawnedBroker } from "./spawned-broker.ts";
import { until } from "./test-cluster.ts";

const cluster = await InProcessCluster.start({ flags: ["--disk-reserve-bytes", "0"] });
const commands = new ReusedQuire();
after(() => Promise.all([cluster[Symbol.asyncDispose](), commands.close()]));

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);
const doctor = (nodeId: number, ...words: string[]): Promise<QuireResult> =>
  commands.run(["doctor", ...words, ...cluster.broker(nodeId).flags]);

/** Runs the last command that the output names. */
function follow({ stdout, stderr }: QuireResult): Promise<QuireResult> {
  const command =
    [...stdout.matchAll(/^ {2}quire (doctor .*)$/gm)].at(-1)?.[1] ?? assert.fail(`no command in: ${stdout}${stderr}`);
  return commands.run(command.split(" "));
}

async function valuesOf(quire: Quire, topic: string, partition = 0): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of quire.topic(topic).read({ to: "latest", partitions: [partition] })) values.push(value);
  return values;
}

async function consumed(quire: Quire, count: number): Promise<unknown[]> {
  const values: unknown[] = [];
  const consumer = await quire
    .topic("orders")
    .consume("billing", ({ value }) => void values.push(value), { from: "earliest" });
  await until("the group has its records", () => values.length >= count);
  await consumer.close();
  return values;
}

/** The partitions of the topic `single`, which has one replica, by their broker. */
const singleAt = new Map<number, number>();

test("the doctor finds no problem with a running broker of a complete cluster", async () => {
  const quire = await cluster.connect({ producer: "shop" });
  await quire.topic("orders").create({ partitions: 1, replicas: 3 });
  await quire.topic("single").create({ partitions: 3, replicas: 1 });
  await quire.topic("orders").sendAll(range(0, 100));
  for (const { partition, replicas } of await quire.topic("single").partitions()) {
    singleAt.set(replicas[0] as number, partition);
    await quire.topic("single").send("only copy", { partition });
  }
  await quire.transaction(async (tx) => tx.send(quire.topic("orders"), 100));
  await consumed(quire, 101);
  await quire.close();
  await cluster.untilComplete();

  const { stdout, code } = await doctor(1, "--json");
  const { isRunning, findings } = JSON.parse(stdout) as Examination;
  assert.deepEqual([code, isRunning], [0, true], stdout);
  for (const fine of [
    /every replica is complete/,
    /^agrees with broker 2 .* broker 3/,
    /^broker 3 .* belongs to this cluster/,
  ]) {
    assert.ok(
      findings.some(({ severity, summary }) => severity === "ok" && fine.test(summary)),
      `${fine} in ${stdout}`,
    );
  }
});

test("a recovery is refused while a broker that is named as lost still runs", async () => {
  await cluster.broker(1).stop();
  const { stderr, code } = await doctor(1, "recover", "--lost", "2,3");
  assert.match(stderr, /broker 2 at .* and broker 3 at .* still runs? with/);
  assert.equal(code, 1);
});

test("with two of three brokers lost, the doctor leads to a report that changes nothing, and then to a working broker", async () => {
  const before = await cluster.connect({ producer: "shop" });
  await before.topic("orders").sendAll(range(101, 150));
  await consumed(before, 49);
  await before.close();
  await Promise.all([2, 3].map((nodeId) => cluster.broker(nodeId).stop()));
  const digest = folderDigest(cluster.dataFolder(1));

  const diagnosis = await doctor(1, "--deep");
  assert.equal(diagnosis.code, 1);
  assert.match(diagnosis.stdout, /without brokers 2, 3, there is no quorum for the cluster metadata and 7 partitions/);
  const report = await follow(diagnosis);
  assert.match(report.stdout, /^orders\/0 +1 +offsets 0 to 100 +- +offsets from 101, written after 20/m);
  assert.match(report.stdout, new RegExp(`^single/${singleAt.get(1)} +1 +offsets 0 to 0 +- +-$`, "m"));
  assert.match(report.stdout, new RegExp(`^single/${singleAt.get(2)} +- +- +all records +-$`, "m"));
  assert.match(report.stdout, /^billing +orders\/0 +101$/m);
  assert.deepEqual(folderDigest(cluster.dataFolder(1)), digest);

  assert.match((await follow(report)).stdout, /^The data folder is recovered/);
  await cluster.broker(1).start();
  const quire = await cluster.connect({ producer: "shop" });
  assert.deepEqual(await valuesOf(quire, "orders"), range(0, 101));
  assert.deepEqual(await valuesOf(quire, "single", singleAt.get(1)), ["only copy"]);
  await quire.topic("orders").send(101);
  await quire.transaction(async (tx) => tx.send(quire.topic("orders"), 102));
  assert.deepEqual(await consumed(quire, 2), [101, 102]);
  assert.equal((await quire.topic("single").send("again", { partition: singleAt.get(2) as number })).offset, 0);
  // A delayed job needs cluster time, which must not wait for the clocks of the lost brokers.
  await quire.topic("jobs").create({ partitions: 1, replicas: 1 });
  await quire.topic("jobs").send("delayed", { delayMs: 50 });
  const done: unknown[] = [];
  const worker = await quire.topic("jobs").work("workers", (job) => void done.push(job));
  await until("the job has run", () => done.length > 0);
  await worker.close();
  await assert.rejects(quire.topic("later").create({ replicas: 3 }), { reason: "NOT_ENOUGH_BROKERS" });
  await quire.close();
});

test("the lost brokers stop if they return with their data folders", async () => {
  const lost = [2, 3].map((nodeId) => new SpawnedBroker(cluster, nodeId));
  await Promise.allSettled(lost.map((broker) => broker.start()));
  for (const broker of lost) {
    await broker.gone();
    assert.match(broker.output, /has recovered the cluster without the data folder/);
  }
});

test("with empty folders they are filled, and then have every record without the survivor", async () => {
  for (const nodeId of [2, 3]) fs.rmSync(cluster.dataFolder(nodeId), { recursive: true });
  await Promise.all([2, 3].map((nodeId) => cluster.broker(nodeId).start()));
  await cluster.untilComplete();
  const quire = await cluster.connect();
  await quire.topic("strict").create({ partitions: 1, replicas: 3, writeQuorum: 3, readQuorum: 2 });
  await quire.topic("strict").sendAll(range(0, 10));
  await cluster.broker(1).stop();
  await quire.topic("orders").send(103);
  assert.deepEqual(await valuesOf(quire, "orders"), range(0, 104));
  await quire.close();
});

test("two survivors recover the partitions without a quorum from their surveys, and leave the others as they are", async () => {
  await Promise.all([2, 3].map((nodeId) => cluster.broker(nodeId).stop()));
  const [second = "", third = ""] = [2, 3].map((nodeId) => join(cluster.folder, `broker-${nodeId}.survey`));
  await Promise.all([doctor(2, "survey", second), doctor(3, "survey", third)]);
  const words = ["recover", "--lost", "1", "--surveys", second, third, "--json"];
  const { code, metadata, partitions } = JSON.parse((await doctor(2, ...words)).stdout) as LossReport;
  const outcomeOf = (name: string): string[] =>
    partitions.filter(({ topic }) => topic === name).map(({ action, loss }) => `${action} ${loss}`);
  assert.deepEqual(
    [metadata.loss, outcomeOf("orders"), outcomeOf("strict")],
    ["none", ["unchanged none"], ["forced none"]],
  );

  for (const { stdout, stderr } of await Promise.all(
    [2, 3].map((nodeId) => doctor(nodeId, ...words, "--confirm", code)),
  )) {
    assert.match(stdout, /"state": "recovered"/, stderr);
  }
  fs.rmSync(cluster.dataFolder(1), { recursive: true });
  await Promise.all([1, 2, 3].map((nodeId) => cluster.broker(nodeId).start()));
  await cluster.untilComplete();
  const quire = await cluster.connect();
  await quire.topic("strict").send(10);
  assert.deepEqual(await valuesOf(quire, "strict"), range(0, 11));
  assert.deepEqual(await valuesOf(quire, "orders"), range(0, 104));
});
