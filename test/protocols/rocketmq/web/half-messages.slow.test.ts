import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransactionList } from "../../../../src/client/index.ts";
import type { HalfMessagesAnswer } from "../../../../src/protocols/rocketmq/web/rocketmq-answers.ts";
import { MARKUP } from "../../../console/web/mock-queues.ts";
import { NOW_MS, openConsole, PHONE } from "../../../console/web/open-console.ts";
import { withoutBrowser } from "../../../support/browser.ts";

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

test(
  "a half message is found through its topic, shown as text, and decided after a confirmation",
  options,
  async (t) => {
    const message = {
      transactionId: "0-ab",
      messageId: "01A7",
      user: "shop",
      clientId: "",
      storedMs: NOW_MS,
      checks: 15,
      checksMax: 15,
      valueBytes: 900,
    };
    const halfMessages: HalfMessagesAnswer["items"] = [
      { ...message, state: "dead", preview: MARKUP + "x".repeat(800) },
    ];
    const { page, server } = await openConsole(t, "/transactions", { transactions, halfMessages }, PHONE);
    await page
      .getByRole("table", { name: "Topics with half messages" })
      .getByRole("link", { name: "orders", exact: true })
      .click();
    await page.getByRole("button", { name: "Discard 01A7", exact: true }).click();
    await page.getByRole("dialog").getByText(MARKUP).waitFor();
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
    assert.deepEqual([await page.locator("img").count(), server.changes.length], [0, 0]);
    await page.getByRole("button", { name: "Discard the message", exact: true }).click();
    await page.getByText("The half message was discarded").waitFor();
    assert.deepEqual(server.changes, [{ path: "topics/orders/half-messages/0-ab/discard", body: {} }]);
  },
);
