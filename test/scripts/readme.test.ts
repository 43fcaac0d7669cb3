import assert from "node:assert/strict";
import { test } from "node:test";
import type { Quire } from "quiremq";
import { setUp, valuesOf } from "../manual/programs/set-up.ts";
import { Guide } from "../support/guide.ts";
import { until } from "../support/until.ts";

const readme = new Guide("README.md");
const firstSteps = new Guide("docs/start/first-steps.md");

test("the programs of the README and the first steps run in their order against one new cluster", async (t) => {
  const { cluster, quire, clients, noted, note, notedAfter, run } = await setUp(t, firstSteps, [], { brokers: 3 });
  const orders = quire.topic("orders");
  const order = { id: 1, sum: 90 };
  const delayed = { id: 2, sum: 15 };

  await readme.run("orders.read(", { console: { log: note } }, { imports: { connect: cluster.connect.bind(cluster) } });
  assert.deepEqual(await notedAfter(), [["customer-7", order]]);

  await Promise.all([
    run("closeOnSignal"),
    until(() => noted.length > 0, "the group has the order").then(() => clients[0]?.close()),
  ]);
  assert.deepEqual(await notedAfter(), [order]);

  await run('work("receipts"', { orders, sendMail: note });
  assert.deepEqual(await notedAfter(), [order]);
  assert.deepEqual(await notedAfter("10 minutes"), [delayed]);

  await run("transactional", { orders, invoiceOf: ({ sum }: typeof order) => ({ due: sum }) });
  await cluster.clock.advance("5 seconds");
  assert.deepEqual(await valuesOf(quire, "invoices"), [{ due: 90 }, { due: 15 }]);

  await run(".table()");
  assert.deepEqual(await notedAfter(), [4]);

  await run("startTestCluster", { startBilling: async (client: Quire) => note(await client.topics()) });
  assert.deepEqual(noted, [[]]);
});

test("every program of both pages has run", () => {
  readme.assertAllRun();
  firstSteps.assertAllRun();
});
