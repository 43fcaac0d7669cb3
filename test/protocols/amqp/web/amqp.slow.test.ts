import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP } from "../../../console/web/mock-queues.js";
import { openConsole, PHONE } from "../../../console/web/open-console.js";
import { withoutBrowser } from "../../../support/browser.js";

const options = { skip: withoutBrowser };
const vhost = "a/b";
const name = MARKUP + "x".repeat(200);

const amqp = {
  vhost: [{ name: vhost, policies: 0, exchanges: 1, queues: 1, bindings: 1 }],
  queue: [
    {
      vhost,
      name,
      kind: "stored",
      type: "quorum",
      topic: "orders",
      group: "amqp",
      ready: 1_200,
      arguments: { note: MARKUP },
    },
  ],
  exchange: [
    {
      vhost,
      name: "e&f",
      type: "topic",
      durable: true,
      autoDelete: false,
      internal: false,
      bindings: 1,
      arguments: {},
    },
  ],
  binding: [{ vhost, source: "e&f", destination: name, destinationType: "queue", routingKey: MARKUP, arguments: {} }],
};

test(
  "queues link to their groups and exchanges to their bindings, and the texts of clients stay text",
  options,
  async (t) => {
    const { page } = await openConsole(t, "/amqp", { amqp }, PHONE);
    assert.equal(await page.getByRole("link", { name }).getAttribute("href"), "/queues/orders/amqp");
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
    await page.getByRole("button", { name: "Exchanges" }).click();
    const request = page.waitForRequest(/objects\?kind=binding&vhost=a%2Fb&source=e%26f&/);
    await page.getByRole("link", { name: "1 binding" }).click();
    await request;
    await page.getByText(MARKUP, { exact: true }).waitFor();
    assert.equal(await page.locator("img").count(), 0);
  },
);

test("the navigation offers the page if the cluster has AMQP objects", options, async (t) => {
  const { page } = await openConsole(t, "/topics", { amqp });
  await page.getByRole("navigation").getByRole("link", { name: "AMQP" }).waitFor();
});
