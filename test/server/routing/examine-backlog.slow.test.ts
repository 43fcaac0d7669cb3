import assert from "node:assert/strict";
import { test } from "node:test";
import { startMemoryCluster } from "../../support/memory-cluster.js";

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
