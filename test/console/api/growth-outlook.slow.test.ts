import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { orderLines, waitingLines } from "../../../src/cli/status/growth.ts";
import { growthOutlook } from "../../../src/console/api/growth-outlook.ts";
import { startMemoryCluster } from "../../support/memory-cluster.ts";

async function start(t: TestContext) {
  const started = await startMemoryCluster({ brokers: 1 });
  t.after(() => started.cluster.stop());
  const { quire } = started;
  await quire.topic("orders").create({ partitions: 1 });
  await quire.topic("orders").send("a", { key: "a" });
  const connections = quire.connections();
  t.mock.method(quire, "connections", () => connections);
  const lines = async (): Promise<string[]> => {
    const outlook = await growthOutlook(quire, "orders");
    return [...orderLines(outlook), ...waitingLines(outlook)];
  };
  return { ...started, connections, lines };
}

test("an outlook that could not check everything does not claim that nobody is affected", async (t) => {
  const { connections, lines } = await start(t);
  assert.match((await lines()).join("\n"), /^No client that .*\nNo group that .*$/);
  t.mock.method(connections, "list", () => Promise.reject(new QuireError("PERMISSION_DENIED", "not allowed")));
  assert.deepEqual(await lines(), ["Writers and readers could not be checked: not allowed."]);
});

test("an old client is named only if it reads without a group, whatever its consumer is called", async (t) => {
  const { cluster, quire, until, connections } = await start(t);
  const list = connections.list.bind(connections);
  t.mock.method(connections, "list", async (query: Parameters<typeof list>[0]) => {
    const page = await list(query);
    return { ...page, items: page.items.map((item) => ({ ...item, userAgent: "grpc-node-js/1" })) };
  });
  const orders = async (clientId: string) => (await cluster.connect({ clientId })).topic("orders");
  await (await orders("vm-pid-1")).consume("spaced", () => {}, { clientId: "vm pid 1" });
  await (await orders("shop")).consume("renamed", () => {}, { clientId: "mailer" });
  await (await orders("loner")).read({ from: "earliest" })[Symbol.asyncIterator]().next();
  await until(
    "both groups are measured",
    async () => (await quire.statistics().groups({ topic: "orders" })).total === 2,
  );
  assert.match(
    (await growthOutlook(quire, "orders")).unordered.join("\n"),
    /^Readers without a group [^:]*: loner at [^,]+$/,
  );
});

test("a queue group waits only if it has an order", async (t) => {
  const { quire, lines } = await start(t);
  await quire.topic("orders").queue("fifo").create({ order: "key", from: "earliest" });
  await quire.topic("orders").queue("any").create({ from: "earliest" });
  assert.deepEqual((await lines()).slice(1), [
    "Queue group any has no order by key, and gets the new partitions at once.",
    "These groups read a new partition only after the older records of its parent:",
    "  Queue group fifo: 1 unfinished job",
  ]);
});
