import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { TopicParty } from "../../src/client/index.ts";
import { startTestCluster } from "../../src/testing/start-test-cluster.ts";

async function start(t: TestContext) {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const admin = await cluster.connect({ clientId: "admin" });
  await admin.topic("orders").create({ partitions: 3 });
  return { cluster, admin, look: (topic = "orders") => admin.statistics().traffic(topic) };
}

const namesOf = (parties: readonly TopicParty[]): string[] => parties.map(({ kind, name }) => `${kind} ${name}`).sort();

test("each record counts once for its client, also through another broker or in a transaction", async (t) => {
  const { cluster, look } = await start(t);
  const direct = await cluster.connect({ clientId: "direct" });
  const tunnelled = await cluster.connect({ clientId: "tunnelled", direct: false });
  const atomic = await cluster.connect({ clientId: "atomic" });
  await direct.topic("orders").consume("billing", () => {});
  for (const quire of [direct, tunnelled]) {
    void (async () => {
      for await (const _ of quire.topic("orders").read({ from: "earliest" }));
    })().catch(() => {});
  }
  await atomic.transaction((transaction) => void transaction.send(atomic.topic("orders"), "x"));
  for (let round = 0; round < 5; round++) {
    for (const partition of [0, 1, 2])
      await Promise.all([direct, tunnelled].map((quire) => quire.topic("orders").send("x", { partition })));
    await atomic.transaction((transaction) => {
      for (const partition of [0, 1, 2]) transaction.send(atomic.topic("orders"), "x", { partition });
    });
    await cluster.clock.advance("1 second");
  }

  const { writers, readers } = await look();
  assert.deepEqual(namesOf(writers), ["client atomic", "client direct", "client tunnelled"]);
  assert.deepEqual(namesOf(readers), ["client direct", "client tunnelled", "group billing"]);
  const unit = writers.find(({ name }) => name === "direct")?.recordsPerSecond ?? 0;
  const clients = [...writers, ...readers].filter(({ kind }) => kind === "client");
  assert.deepEqual(
    clients.map(({ recordsPerSecond = 0, lagRecords }) => `${Math.round(recordsPerSecond / unit)} ${lagRecords}`),
    ["1 undefined", "1 undefined", "1 undefined", "3 0", "3 0"],
  );
});

test("schedules and dead letters are writers, and a silent broker is named", async (t) => {
  const { cluster, admin, look } = await start(t);
  const orders = admin.topic("orders");
  await orders.schedule("nightly", "x", { cron: "0 3 * * *" });
  await orders.work("mailer", (_, job) => job.deadLetter("no address"));
  await orders.send("x");
  await cluster.clock.advance("2 seconds");
  const { writers, readers } = await look();
  assert.deepEqual([namesOf(writers), namesOf(readers)], [["client admin", "schedule nightly"], ["queue mailer"]]);
  const letters = (await look("orders.mailer.dead")).writers;
  assert.deepEqual(namesOf(letters), ["deadLetters mailer"]);
  assert.ok((letters[0]?.recordsPerSecond ?? 0) > 0);

  cluster.pause(3);
  await cluster.clock.advance("10 seconds");
  assert.deepEqual((await look()).unreportedBrokers, [3]);
});
