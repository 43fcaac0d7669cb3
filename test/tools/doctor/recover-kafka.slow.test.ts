/**
 * The logs of a survivor end at different moments, so the coordinators of Kafka's clients may be behind or ahead of the
 * other logs.
 */
import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import kafkajs from "kafkajs";
import { lossText } from "../../../src/cli/doctor/loss-text.ts";
import type { Quire } from "../../../src/client/index.ts";
import type { LossReport } from "../../../src/tools/doctor/recovery/loss-report.ts";
import { planRecovery } from "../../../src/tools/doctor/recovery/plan-recovery.ts";
import { makeSurvey, recover } from "../../../src/tools/doctor/recovery/recover.ts";
import { decodeSurvey } from "../../../src/tools/doctor/recovery/survey.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";
import { configOf, copyOfFolder, segmentOf, withBroker } from "./stopped-broker.ts";

const address = `127.0.0.1:${(await freePorts(1))[0]}`;
/**
 * By default, KafkaJS gives up a connection after a second, and a coordinator that is not ready after a few attempts.
 */
const patience = {
  connectionTimeout: WAIT_MS_MAX,
  retry: { initialRetryTime: 20, maxRetryTime: 100, retries: WAIT_MS_MAX / 100 },
};
const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, ...patience });
const withKafka = <T>(folder: string, use: (quire: Quire) => Promise<T>): Promise<T> =>
  withBroker(folder, use, { "kafka-listen": address });
const logsOf = (folder: string): string[] =>
  fs.readdirSync(join(folder, "logs")).filter((name) => /^\d+-\d+$/.test(name));

/** Starts an instance, which commits each value in a transaction of its own. */
async function commit(transactionalId: string, values: readonly string[]): Promise<void> {
  const producer = kafka.producer({ transactionalId });
  await producer.connect();
  try {
    for (const value of values) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: "orders", messages: [{ value }] });
      await transaction.commit();
    }
  } finally {
    await producer.disconnect();
  }
}

/**
 * Ends every log before its first entry with this text. A partition that was created just before the stop may have no
 * entry, and thus no segment.
 */
function cutBefore(folder: string, text: string): void {
  for (const path of logsOf(folder).map((log) => segmentOf(folder, log))) {
    if (!fs.existsSync(path)) continue;
    const at = fs.readFileSync(path).indexOf(text);
    if (at >= 0) fs.truncateSync(path, at);
  }
}

async function recoverIn(folder: string): Promise<LossReport> {
  const request = { config: configOf(folder), lost: [], surveyFiles: [], isDeep: false };
  const report = (await recover({ ...request, confirm: undefined })).report ?? assert.fail();
  assert.equal((await recover({ ...request, confirm: report.code })).state, "recovered");
  return report;
}

async function newOrders(quire: Quire): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of quire.topic("orders").read({ to: "latest" })) values.push(value);
  return values.slice(3);
}

for (const kept of [["a"], ["a", "b", "c"]]) {
  test(`a transactional id writes again after its coordinator has lost ${kept.length} of its transactions`, async () => {
    const folder = copyOfFolder();
    // The second instance waits for the markers of the first one.
    await withKafka(folder, () => commit("shop", kept).then(() => startInstance("shop")));
    cutBefore(folder, '"add"');
    await recoverIn(folder);
    await withKafka(folder, async (quire) => {
      await commit("shop", ["new"]);
      assert.deepEqual(await newOrders(quire), [...kept, "new"]);
    });
  });
}

async function startInstance(transactionalId: string): Promise<void> {
  const producer = kafka.producer({ transactionalId });
  await producer.connect();
  await producer.transaction().finally(() => producer.disconnect());
}

test("a transaction whose commit has survived without its marker is reported as committed", async () => {
  const folder = copyOfFolder();
  await withKafka(folder, () => commit("shop", ["a"]).then(() => startInstance("shop")));
  cutBefore(folder, '"marker"');
  cutBefore(folder, '"complete"');
  const { transactions } = await recoverIn(folder);
  assert.deepEqual(await withKafka(folder, newOrders), ["a"]);
  assert.deepEqual([transactions?.committed.length, transactions?.aborted, transactions?.abortedInDoubt], [1, [], []]);
});

async function commitOffset(topic: string, offset = "0"): Promise<void> {
  const producer = kafka.producer({ transactionalId: "shop" });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.sendOffsets({
    consumerGroupId: "audit",
    topics: [{ topic, partitions: [{ partition: 0, offset }] }],
  });
  await transaction.commit().finally(() => producer.disconnect());
}

async function leaveOpen(topic: string): Promise<void> {
  const producer = kafka.producer({ transactionalId: "shop" });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic, messages: [{ value: "open" }] }).finally(() => producer.disconnect());
}

for (const [what, use] of Object.entries({ "an offset": commitOffset, "a transaction": leaveOpen })) {
  test(`a partition that only ${what} still names counts as deleted, and no new one gets its id`, async () => {
    const folder = copyOfFolder();
    await withKafka(folder, async (quire) => {
      await commitOffset("orders");
      await quire.topic("forgotten").create({ partitions: 1 });
      await use("forgotten");
    });
    cutBefore(folder, "forgotten");
    const survey = decodeSurvey(await makeSurvey(configOf(folder), false), folder);
    // The newest partition had its replicas on lost brokers only.
    const [newest, ...copies] = survey.copies.toSorted((a, b) => b.replicaSetId - a.replicaSetId);
    assert.ok(planRecovery([{ ...survey, copies }], []).after.isDeleted(newest?.replicaSetId ?? assert.fail()));
  });
}

test("a transaction whose marker may be lost is aborted in doubt, because its coordinator forgets a delivered commit", async () => {
  const folder = copyOfFolder();
  await withKafka(folder, () => commit("shop", ["a", "b"]));
  cutBefore(folder, '"marker"');
  const { transactions } = await recoverIn(folder);
  assert.deepEqual(await withKafka(folder, newOrders), []);
  assert.deepEqual([transactions?.aborted, transactions?.abortedInDoubt.length], [[], 1]);
});

for (const [what, lost] of Object.entries({
  committed: [],
  "held by a committed transaction": ['"marker"', '"complete"'],
})) {
  test(`the report names an offset of a Kafka group that is ${what}, and lies beyond the kept records; a reset lowers it`, async () => {
    const folder = copyOfFolder();
    await withKafka(folder, () => commitOffset("orders", "3").then(() => startInstance("shop")));
    for (const text of ["third", ...lost]) cutBefore(folder, text);
    const report = await recoverIn(folder);
    assert.match(lossText(report), /audit +orders\/0 +3 +2/);
    assert.deepEqual(report.kafkaOffsetsBeyondEnd, [
      { group: "audit", topic: "orders", partition: 0, offset: 3, keptTo: 2 },
    ]);
    await withKafka(folder, async (quire) => {
      const reset = () => quire.groups().reset("audit", { kafka: true, topics: { orders: [0] }, to: "latest" });
      await reset();
      await startInstance("shop");
      assert.equal((await reset())[0]?.before, 2);
    });
  });
}
