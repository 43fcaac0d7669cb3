import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP } from "../../../console/web/mock-queues.ts";
import { openConsole, PHONE } from "../../../console/web/open-console.ts";
import { withoutBrowser } from "../../../support/browser.ts";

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

const details = [{ object: amqp.queue[0], effective: {}, incoming: amqp.binding, incomingTotal: 1 }];
const QUEUE_PAGE = `/amqp/queue?${new URLSearchParams({ vhost, name })}`;

test("a queue's page opens from the list, and the texts of clients stay text", options, async (t) => {
  const { page } = await openConsole(t, "/amqp", { amqp: { ...amqp, details } }, PHONE);
  const width = () => page.evaluate("document.documentElement.scrollWidth");
  assert.equal(await width(), PHONE.viewport.width);
  await page.getByRole("link", { name, exact: true }).click();
  const body = { kind: "text", preview: MARKUP, bytes: MARKUP.length };
  const message = {
    exchange: name,
    routingKey: "",
    properties: { headers: { [name]: MARKUP } },
    body,
    bodyBytes: body.bytes,
  };
  await page.route("**/amqp/queue/get", (route) => route.fulfill({ json: { messages: [message] } }));
  await page.getByRole("button", { name: "Get messages", exact: true }).click();
  await page.getByRole("button", { name: "Get", exact: true }).click();
  await page.getByRole("article").getByText(MARKUP, { exact: true }).waitFor();
  assert.deepEqual([await page.locator("img").count(), await width()], [0, PHONE.viewport.width]);
  assert.equal(
    await page.getByRole("link", { name: "e&f", exact: true }).getAttribute("href"),
    "/amqp/exchange?vhost=a%2Fb&name=e%26f",
  );
});

test("a move goes on in steps, reports a refusal with its count, and then moves only the rest", options, async (t) => {
  const { page } = await openConsole(t, QUEUE_PAGE, { amqp: { ...amqp, details } });
  const answers = [{ moved: 700 }, { moved: 100, refusal: "it is full" }, { moved: 400 }];
  const counts: number[] = [];
  await page.route("**/amqp/queue/move", (route) => {
    counts.push(route.request().postDataJSON().count);
    return route.fulfill({ json: answers.shift() });
  });
  await page.getByRole("button", { name: "Move messages", exact: true }).click();
  await page.getByLabel("To queue").fill("other");
  const move = page.getByRole("button", { name: "Move", exact: true });
  await move.click();
  await page.getByRole("alert").getByText("The move stopped after 800 messages: it is full").waitFor();
  await move.click();
  await page.getByText("Moved 400 messages").waitFor();
  assert.deepEqual(counts, [1_000, 500, 400]);
});

test("a user with rules only for the queue gets its charts, but no links that would be refused", options, async (t) => {
  const { page } = await openConsole(t, QUEUE_PAGE, { amqp: { ...amqp, details } });
  const storage = page.getByRole("link", { name: "its topic", exact: true });
  await storage.waitFor();
  const rights = { unrestricted: false, rules: [] };
  const json = { authMode: "required", readOnly: false, state: "active", user: "ada", rights };
  await page.route("**/api/session", (route) => route.fulfill({ json }));
  await page.reload();
  await page.getByText("Ready messages", { exact: true }).waitFor();
  assert.equal(await storage.count(), 0);
});

test("the navigation offers the page if the cluster has AMQP objects", options, async (t) => {
  const { page } = await openConsole(t, "/topics", { amqp });
  await page.getByRole("navigation").getByRole("link", { name: "AMQP", exact: true }).waitFor();
});

for (const [kind, group, lines] of [
  ["stored", "amqp", /^Published \d.*Acked \d.*Nacked \d/],
  ["stream", undefined, /^Published \d.*Delivered \d/],
] as const) {
  test(`the chart of a ${kind} queue shows the published messages`, options, async (t) => {
    const shown = [{ ...details[0], object: { ...amqp.queue[0], kind, group } }];
    const { page } = await openConsole(t, QUEUE_PAGE, { amqp: { ...amqp, details: shown } });
    const legend = page.locator(".history", { hasText: "Messages per second" }).locator(".legend");
    assert.match((await legend.textContent()) ?? "", lines);
  });
}
