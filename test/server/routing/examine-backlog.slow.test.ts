import assert from "node:assert/strict";
import { test } from "node:test";
import { startMemoryCluster } from "../../support/memory-cluster.ts";

test("the problem of a group that one key slows down leads to a record of that key, and does not contain it", async (t) => {
  const { cluster, quire } = await startMemoryCluster();
  t.after(() => cluster.stop());
  const orders = quire.topic("orders");
  await orders.create({ partitions: 1 });
  const turns: (() => void)[] = [];
  await orders.consume("billing", () => new Promise<void>((resolve) => turns.push(resolve)));
  let remedy: string | undefined;
  for (let step = 0; step < 40 && remedy === undefined; step++) {
    const keys = ["secret", "secret", `other-${step}`, "secret"];
    await Promise.all(keys.map((key) => orders.send("x".repeat(500), { key })));
    turns.shift()?.();
    await cluster.clock.advance("3 seconds");
    remedy = (await quire.statistics().cluster()).problems.find(({ kind }) => kind === "GROUP_BEHIND")?.remedy;
  }
  assert.match(remedy ?? "", /^One key has 7\d % of \d+ sampled records in partition 0 of topic orders/);
  assert.doesNotMatch(remedy ?? "", /secret/);
  assert.notEqual(Number(/--from (\d+)/.exec(remedy ?? "")?.[1] ?? 2) % 4, 2);
});

for (const keepOrder of [true, false]) {
  test(`no further partitions are advised from the rates before a growth, keepOrder ${keepOrder}`, async (t) => {
    const { cluster, quire } = await startMemoryCluster({ brokers: 1 });
    t.after(() => cluster.stop());
    const orders = quire.topic("orders");
    await orders.create({ partitions: 1 });
    const turns: (() => void)[] = [];
    await orders.consume("billing", () => new Promise<void>((resolve) => turns.push(resolve)));
    let sent = 0;
    const step = async (): Promise<string> => {
      await Promise.all(Array.from({ length: 8 }, () => orders.send("x", { key: `key-${sent++}` })));
      for (const turn of turns.splice(0)) turn();
      await cluster.clock.advance("5 seconds");
      return (await quire.statistics().cluster()).problems.find(({ kind }) => kind === "GROUP_BEHIND")?.remedy ?? "";
    };
    while (!(await step()).includes("--partitions")) assert.ok(sent < 400, "partitions are advised");
    await orders.update({ partitions: 2, keepOrder });
    assert.match(await step(), /has new partitions, whose effect cannot be measured yet|new partition of topic/);
    for (let steps = 0; steps < 30; steps++) assert.doesNotMatch(await step(), /--partitions/);
  });
}
