import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Quire } from "../../src/client/index.ts";
import { runQuire } from "../support/run-quire.ts";
import { until } from "../support/until.ts";
import { configOf, parent, withBroker } from "../tools/doctor/stopped-broker.ts";

test("quire restore --attach shows its plan, and continues the topic of a lost cluster", async () => {
  const folder = fs.mkdtempSync(join(parent, "attach-"));
  const flags = {
    "tiering-store": join(folder, "store"),
    "tiering-upload-after-ms": "100ms",
    "retention-check-ms": "100ms",
  };
  const restore = (...words: string[]) => runQuire(["restore", ...words, "--brokers", configOf(folder).listen]);
  const write = async (quire: Quire) => {
    const { topicId } = await quire.topic("orders").create({ partitions: 1, settings: { tiered: true } });
    await quire.topic("orders").send("old");
    const calls = await quire.storeCalls();
    await until(
      async () =>
        (await calls.attach({ topicId, validateOnly: true }).catch(() => undefined))?.partitions[0]?.endOffset === 1,
    );
  };
  const attach = async (quire: Quire) => {
    assert.match(
      (await restore("--attach", "--dry-run")).stdout,
      /orders\/0 +0 to 0 +20\d\d-.*read-only.*Nothing was changed/s,
    );
    assert.match((await restore("--attach", "--take-over", "--yes", "--topic", "order")).stderr, /has no topic order/);
    const calls = await quire.storeCalls();
    const { topics } = await calls.describe();
    await assert.rejects(calls.attach({ topicId: topics[0]?.topicId ?? "" }), /does not own the store/);
    await assert.rejects(calls.attach({ topicId: "a/b" }), { reason: "INVALID_FIELD" });
    assert.match(
      (await restore("--attach", "--take-over", "--yes", "--retention-time", "1h")).stdout,
      /Attached 1 topic\./,
    );
    assert.equal((await quire.topic("orders").describe()).settings.retentionMs, 3_600_000);
    assert.match(
      (await runQuire(["topic", "explain", "orders", "--brokers", configOf(folder).listen])).stdout,
      /Store: The tables apply/,
    );
    await quire.topic("orders").send("new");
    const values: unknown[] = [];
    for await (const { value } of quire.topic("orders").read({ to: "latest" })) values.push(value);
    assert.deepEqual(values, ["old", "new"]);
  };
  await withBroker(join(folder, "lost"), write, flags);
  await withBroker(join(folder, "new"), attach, flags);
  assert.match((await restore(folder, "--attach")).stderr, /leave out the destination/);
});
