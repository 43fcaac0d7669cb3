import assert from "node:assert/strict";
import { test } from "node:test";
import { ReusedQuire } from "../../support/reused-quire.ts";
import { runQuire } from "../../support/run-quire.ts";
import { until } from "../../support/stubs.ts";
import { startTransactionBroker } from "../../support/transaction-broker.ts";

test("an open transaction is listed and holds up consume, which names it and ends after the abort", async (t) => {
  const { address, orders, open } = await startTransactionBroker(t);
  const reused = new ReusedQuire();
  t.after(() => reused.close());
  const quire = (args: readonly string[]) => reused.run([...args, "--brokers", address]);
  await orders.send("plain");
  const id = await open(["a", "b"], "billing\u001b[2J");
  let notice = "";
  const consuming = runQuire(["consume", "orders", "--to-end", "--brokers", address], {
    timeoutMs: 60_000,
    onStart: (child) => child.stderr?.on("data", (chunk) => (notice += chunk)),
  });

  const listed = await quire(["transaction", "list"]);
  assert.match(
    listed.stdout,
    new RegExp(`^TRANSACTION .*\n${id} +[\\d.]+ m?s +10 min +2 +billing\u{FFFD}\\[2J +orders/0\n$`),
  );
  assert.equal((await quire(["consume", "orders", "--to-end", "--uncommitted"])).stdout, "plain\na\nb\n");
  const mistyped = await quire(["transaction", "abort", id.replace(/0$/, "7"), "--json"]);
  assert.deepEqual([mistyped.code, JSON.parse(mistyped.stdout).outcome], [4, "not-open"]);
  await until(
    () => notice.includes(`wait for transaction ${id} of billing\u{FFFD}[2J`),
    "consume names the transaction",
  );

  assert.equal((await quire(["transaction", "abort", id])).code, 0);
  assert.deepEqual(await consuming, { code: 0, stdout: "plain\n", stderr: notice });
});
