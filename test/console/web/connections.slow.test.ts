import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConnectionDescription, ConnectionPage } from "../../../src/client/index.ts";
import { withoutBrowser } from "../../support/browser.ts";
import { MARKUP } from "./mock-queues.ts";
import { openConsole, PHONE } from "./open-console.ts";

const options = { skip: withoutBrowser };

const connection: ConnectionDescription = {
  ...{
    id: "2-k3f9xa-17",
    nodeId: 2,
    protocol: "kafka",
    address: "10.0.0.7:51822",
    tls: true,
    openedMs: 0,
    openMs: 90_000,
  },
  ...{
    user: MARKUP,
    credential: "jwt",
    otherUsers: [],
    clientId: MARKUP + "x".repeat(90),
    bytesIn: 1_200,
    bytesOut: 0,
    requests: 3,
  },
  subscriptions: [
    { kind: "topic", topic: "orders", group: "" },
    { kind: "kafkaGroup", topic: "", group: "../a&b" },
    { kind: "queue", topic: "orders", group: "mailer" },
  ],
  hasMoreSubscriptions: false,
};
const connections: ConnectionPage = {
  items: [connection],
  total: 1,
  next: undefined,
  unreportedBrokers: [3],
};

test(
  "a connection is shown as text with links to its subscriptions, and closed after a confirmation",
  options,
  async (t) => {
    const { page, server } = await openConsole(t, "/connections", { connections }, PHONE);
    await page.getByText("Broker 3 did not answer").waitFor();
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
    const targets = await page.evaluate(
      `[...document.querySelectorAll(".subscriptions a")].map((link) => link.getAttribute("href"))`,
    );
    assert.deepEqual(targets, ["/groups?kafka=..%2Fa%26b", "/queues/orders/mailer", "/topics/orders"]);
    await page.getByRole("button", { name: "Close connection 2-k3f9xa-17", exact: true }).click();
    await page.getByRole("dialog").getByText(connection.clientId).waitFor();
    assert.deepEqual([await page.locator("img").count(), server.changes.length], [0, 0]);
    await page.getByRole("button", { name: "Close the connection", exact: true }).click();
    await page.getByText("Connection 2-k3f9xa-17 was closed").waitFor();
    assert.deepEqual(server.changes, [{ path: "connections/2-k3f9xa-17/close", body: {} }]);
  },
);

test(
  "one row closes all connections of a client, and opens to the single ones; both lists say if they are cut",
  options,
  async (t) => {
    const items = [1, 2, 3].map((nodeId) => ({
      ...connection,
      id: `${nodeId}-k3f9xa-17`,
      nodeId,
      clientId: "checkout",
    }));
    const cut = { ...connections, items, total: 3, part: { joined: 5_000, connections: 7_200 } };
    const { page, server } = await openConsole(t, "/connections", { connections: cut });
    const note = page.getByText("This list is incomplete: it covers 5,000 of 7,200 connections.");
    await note.waitFor();
    await page.getByRole("row", { name: /checkout.*3 brokers.*3 connections.*3\.6/ }).waitFor();
    await page.getByRole("button", { name: "Close the connections of checkout", exact: true }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Close the connections", exact: true }).click();
    await page.getByText("3 connections were closed").waitFor();
    assert.deepEqual(
      server.changes.map(({ path }) => path),
      items.map(({ id }) => `connections/${id}/close`),
    );
    await page.getByRole("link", { name: /^checkout / }).click();
    await page.getByRole("button", { name: "Close connection 3-k3f9xa-17", exact: true }).waitFor();
    await note.waitFor();
  },
);

test("a read-only console offers no button to close a connection", options, async (t) => {
  const { page } = await openConsole(t, "/connections", { connections, readOnly: true });
  await page.getByRole("navigation").getByText("Read-only").waitFor();
  await page.getByRole("row", { name: /2-k3f9xa-17/ }).waitFor();
  assert.equal(await page.getByRole("button", { name: /Close/ }).count(), 0);
});
