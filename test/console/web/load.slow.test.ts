import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterLoad } from "../../../src/client/index.ts";
import { withoutBrowser } from "../../support/browser.ts";
import { MARKUP } from "./mock-queues.ts";
import { openConsole, PHONE } from "./open-console.ts";

const rates = { busy: 0.61, operations: 9_400, waiting: 0.8 };
const client = { nodeId: 2, protocol: "amqp", address: "10.0.0.7:51822", clientId: MARKUP.repeat(3), user: MARKUP };
const load: ClusterLoad = {
  sources: [
    { kind: "user", name: "", ...rates },
    { kind: "connection", name: "2-k3f9xa-17", ...rates, client },
    { kind: "background", name: "compaction", ...rates },
  ],
  unreportedBrokers: [3],
};

test("the load is shown as text, and a busy connection is closed from its row", { skip: withoutBrowser }, async (t) => {
  const { page, server } = await openConsole(t, "/load", { load }, PHONE);
  await page.getByText("Broker 3 did not answer, so its load is missing.").waitFor();
  await page.getByRole("table", { name: "Busiest users" }).getByText("(no login)").waitFor();
  await page.getByRole("row", { name: /compaction.*61 %.*9,400\/s.*80 %/ }).waitFor();
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
  await page.getByRole("button", { name: "Close connection 2-k3f9xa-17", exact: true }).click();
  await page.getByRole("button", { name: "Close the connection", exact: true }).click();
  await page.getByText("Connection 2-k3f9xa-17 was closed").waitFor();
  assert.deepEqual(server.changes, [{ path: "connections/2-k3f9xa-17/close", body: {} }]);
  assert.equal(await page.locator("img").count(), 0);
});
