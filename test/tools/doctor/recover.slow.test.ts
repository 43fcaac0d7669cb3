import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { noOpMetrics, silentLogger } from "../../../src/base/ports.ts";
import type { Quire } from "../../../src/client/index.ts";
import { startBroker } from "../../../src/node/broker.ts";
import { systemPorts } from "../../../src/node/broker-ports.ts";
import { openDisk } from "../../../src/node/disk.ts";
import { applySteps } from "../../../src/tools/doctor/recovery/apply-steps.ts";
import { stepsOf } from "../../../src/tools/doctor/recovery/broker-steps.ts";
import { codeOf, planRecovery } from "../../../src/tools/doctor/recovery/plan-recovery.ts";
import { makeSurvey, recover } from "../../../src/tools/doctor/recovery/recover.ts";
import { decodeSurvey } from "../../../src/tools/doctor/recovery/survey.ts";
import { until } from "../../support/until.ts";
import { folderDigest } from "./folder-digest.ts";
import { configOf, copyOfFolder, earlyMetadataBytes, LOGS, segmentOf, withBroker } from "./stopped-broker.ts";

const recoverIn = (folder: string, confirm?: string) =>
  recover({ config: configOf(folder), lost: [], surveyFiles: [], isDeep: false, confirm });
const surveyIn = async (folder: string) => decodeSurvey(await makeSurvey(configOf(folder), false), folder);

async function valuesOf(quire: Quire, topic: string): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of quire.topic(topic).read({ to: "latest" })) values.push(value);
  return values;
}

/**
 * The metadata has lost the topic `late`, the group and the producer ids. The log of `orders` has lost its third
 * record.
 */
function damagedFolder(): string {
  const folder = copyOfFolder();
  fs.truncateSync(segmentOf(folder, LOGS.metadata), earlyMetadataBytes);
  const orders = segmentOf(folder, LOGS.orders);
  fs.truncateSync(orders, fs.readFileSync(orders).indexOf("third"));
  return folder;
}

test("a broker with all its quorums is not recovered, even with a code", async () => {
  const folder = copyOfFolder();
  const digest = folderDigest(folder);
  const { state, report } = await recoverIn(folder);
  assert.deepEqual([state, (await recoverIn(folder, report?.code)).state], ["not-needed", "not-needed"]);
  assert.deepEqual(folderDigest(folder), digest);
});

test("the code of another plan changes nothing", async () => {
  const folder = damagedFolder();
  const digest = folderDigest(folder);
  await assert.rejects(recoverIn(folder, "00000000"), /is not the code of this plan/);
  assert.deepEqual(folderDigest(folder), digest);
});

test("metadata that is behind the partitions loses no partition, and gives out no id again", async () => {
  const folder = damagedFolder();
  const { report } = await recoverIn(folder);
  const rows = report?.partitions.map(({ topic, action, keptTo, loss, lostTo }) => [
    topic,
    action,
    keptTo,
    loss,
    lostTo,
  ]);
  assert.deepEqual(rows, [
    ["orders", "forced", 2, "certain", 3],
    ["recovered-2", "adopted", 3, "none", 3],
  ]);
  assert.equal((await recoverIn(folder, report?.code)).state, "recovered");
  assert.equal((await recoverIn(folder, report?.code)).state, "already-recovered");

  await withBroker(folder, async (quire) => {
    assert.equal(quire.clusterId, report?.newClusterId);
    // With the producer id of the lost metadata, the partition would take this record for a retry of the first one.
    await quire.topic("orders").send("new");
    assert.deepEqual(await valuesOf(quire, "orders"), ["first", "second", "new"]);
    await quire.topic("fresh").create({ partitions: 1 });
    assert.deepEqual(await valuesOf(quire, "fresh"), []);
    assert.deepEqual(await valuesOf(quire, "recovered-2"), ["first", "second", "third"]);
  });
});

test("after an interruption at any write to the database, the broker does not start, and the same command finishes the recovery", async () => {
  const damaged = damagedFolder();
  const plan = planRecovery([await surveyIn(damaged)], []);
  const steps = stepsOf(plan, plan.surveys[0]?.broker.nodeId ?? assert.fail());
  const outcomes = new Set<string>();
  for (let writesMax = 1, isFinished = false; !isFinished; writesMax++) {
    const folder = copyOfFolder(damaged);
    const disk = await openDisk({
      config: configOf(folder),
      ports: systemPorts,
      logger: silentLogger,
      metrics: noOpMetrics,
    });
    let writes = 0;
    for (const name of ["put", "saveHardState", "createReplica", "removeReplica"] as const) {
      const write = disk.folder.store[name].bind(disk.folder.store) as (...args: unknown[]) => Promise<void>;
      disk.folder.store[name] = (...args: unknown[]) =>
        ++writes > writesMax ? Promise.reject(new Error("interrupted")) : write(...args);
    }
    isFinished = await applySteps(disk, systemPorts.files, steps).then(
      () => true,
      () => false,
    );
    await disk.close().catch(() => undefined);
    if (!isFinished) {
      await assert.rejects(startBroker(configOf(folder)), /was interrupted; finish it .* --confirm/);
      assert.equal((await recoverIn(folder, codeOf(plan.founding))).state, "finished");
    }
    const { founding, metadata, copies } = await surveyIn(folder);
    outcomes.add(
      JSON.stringify([
        founding,
        metadata,
        copies.map(({ term, log }) => [term, log?.last, log?.endOffset, log?.configuration, log?.doubt]),
      ]),
    );
    assert.ok(writesMax < 50, "the recovery ends");
  }
  assert.equal(outcomes.size, 1);
});

/**
 * The topic `prices` has offset 1 in a chunk, and 4 and 5 in batches after it. Its log ends before the text `lostFrom`.
 */
async function compactedFolder(lostFrom: string): Promise<string> {
  compacted ??= compact(copyOfFolder());
  const folder = copyOfFolder(await compacted);
  const log = join(folder, "logs", "3-4");
  const segment = join(log, fs.readdirSync(log).findLast((name) => name.endsWith(".log")) ?? "");
  fs.truncateSync(segment, fs.readFileSync(segment).indexOf(lostFrom));
  return folder;
}
let compacted: Promise<string> | undefined;

async function compact(folder: string): Promise<string> {
  const fill = async (quire: Quire): Promise<void> => {
    const topic = quire.topic("prices");
    await topic.create({ partitions: 1 });
    await Promise.all([
      topic.send("old", { key: "a" }),
      topic.send("compacted", { key: "a" }),
      topic.send("old", { key: "b" }),
      topic.sendTombstone("b"),
    ]);
    await topic.update({ settings: { cleanup: "compact", tombstoneRetentionMs: 1_000 } });
    // The second pass removes the tombstone, and then the segment with the chunk of the first pass.
    await until(async () => (await valuesOf(quire, "prices")).length === 1);
    await until(() => fs.readdirSync(join(folder, "logs", "3-4")).filter((name) => name.endsWith(".log")).length === 1);
    await topic.update({ settings: { compactionLagMs: 3_600_000 } });
    await topic.send("later", { key: "c" });
    await topic.send("newest", { key: "a" });
  };
  await withBroker(folder, fill, { "retention-check-ms": 100, "journal-append-bytes-max": 0 });
  return folder;
}

for (const { what, lostFrom, name, kept, rows } of [
  { what: "its last record", lostFrom: "newest", name: "prices", kept: [0, 5], rows: { a: "compacted", c: "later" } },
  {
    what: "its last record and its metadata",
    lostFrom: "newest",
    name: "recovered-3",
    kept: [0, 5],
    rows: { a: "compacted", c: "later" },
  },
  { what: "its compacted records", lostFrom: "compacted", name: "prices", kept: [4, 4], rows: {} },
]) {
  test(`a compacted topic that has lost ${what} keeps what the report says`, async () => {
    const folder = await compactedFolder(lostFrom);
    if (name !== "prices") fs.truncateSync(segmentOf(folder, LOGS.metadata), earlyMetadataBytes);
    const { report } = await recoverIn(folder);
    const { keptFrom, keptTo, loss } = report?.partitions.find(({ topic }) => topic === name) ?? assert.fail();
    assert.deepEqual([keptFrom, keptTo, loss], [...kept, "certain"]);
    assert.equal((await recoverIn(folder, report?.code)).state, "recovered");
    await withBroker(folder, async (quire) => {
      const table = await quire.topic(name).table();
      await table.set("d", "new");
      assert.deepEqual(Object.fromEntries(table), { ...rows, d: "new" });
    });
  });
}

test("a recovery finds the small logs, which have no files", async () => {
  const folder = copyOfFolder();
  const small = { "disk-small-log-bytes-max": "32KiB" };
  const fill = async (quire: Quire): Promise<void> => {
    await quire.topic("small").create({ partitions: 1 });
    await quire.topic("small").send("only");
  };
  await withBroker(folder, fill, small);
  assert.ok(!fs.existsSync(join(folder, "logs", "3-4")));
  fs.truncateSync(segmentOf(folder, LOGS.metadata), earlyMetadataBytes);
  const { report } = await recoverIn(folder);
  assert.equal((await recoverIn(folder, report?.code)).state, "recovered");
  assert.deepEqual(await withBroker(folder, (quire) => valuesOf(quire, "recovered-3"), small), ["only"]);
});
