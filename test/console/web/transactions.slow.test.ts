import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransactionList } from "../../../src/client/index.ts";
import { withoutBrowser } from "../../support/browser.ts";
import { MARKUP } from "./mock-queues.ts";
import { openConsole, PHONE } from "./open-console.ts";

const options = { skip: withoutBrowser };

const partitions = [0, 1, 2, 3].map((partition) => ({ topic: "orders", partition }));
const transactions: TransactionList = {
  open: [
    {
      id: "1007-42",
      description: MARKUP + "x".repeat(150),
      openMs: 90_000,
      timeoutMs: 600_000,
      records: 12,
      partitionCount: 25,
      partitions,
    },
  ],
  total: 1,
  unreportedBrokers: [3],
  held: { count: 500, p50Ms: 8, p99Ms: 40 },
};

test("a transaction is shown as text, and aborted after a confirmation", options, async (t) => {
  const { page, server } = await openConsole(t, "/transactions", { transactions }, PHONE);
  await page.getByText("Broker 3 did not answer").waitFor();
  await page.getByText("orders/0, orders/1, orders/2 and 22 more").waitFor();
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
  await page.getByRole("button", { name: "Abort transaction 1007-42", exact: true }).click();
  await page.getByRole("dialog").getByText(MARKUP).waitFor();
  assert.deepEqual([await page.locator("img").count(), server.changes.length], [0, 0]);
  await page.getByRole("button", { name: "Abort the transaction", exact: true }).click();
  await page.getByText("Transaction 1007-42 was aborted").waitFor();
  assert.deepEqual(server.changes, [{ path: "transactions/1007-42/abort", body: {} }]);
});

test("a read-only console offers no abort", options, async (t) => {
  const { page } = await openConsole(t, "/transactions", { transactions, readOnly: true });
  await page.getByRole("navigation").getByText("Read-only").waitFor();
  await page.getByRole("row", { name: /1007-42/ }).waitFor();
  assert.equal(await page.getByRole("button", { name: /Abort/ }).count(), 0);
});
