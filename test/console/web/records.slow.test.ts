import assert from "node:assert/strict";
import { test } from "node:test";
import type { NewRecord } from "../../../src/console/api/messages.ts";
import { withoutBrowser } from "../../support/browser.ts";
import { until } from "../../support/until.ts";
import { HOSTILE_VALUE } from "./mock-cluster.ts";
import type { MockServer } from "./mock-server.ts";
import { openConsole } from "./open-console.ts";

const options = { skip: withoutBrowser };
const RECORDS = "/topics/orders/records";
/** The address of one opened record. */
const linkTo = (offset: number): string => `${RECORDS}?partition=7&from=offset:${offset}&open=7:${offset}`;

test("a search shows its progress until a click stops it", options, async (t) => {
  const { page, server } = await openConsole(t, `${RECORDS}?text=plain`, { endlessSearch: true });
  await page.getByText("Scanned 100 of about 48,204,551 · 11 records").first().waitFor();
  assert.equal(server.searches, 1);
  await page.getByRole("button", { name: "Stop", exact: true }).first().click();
  await until(() => server.searches === 0);
  await page.getByText("Scanned 100 · 11 records").first().waitFor();
});

test("a search continues at the end of its list", options, async (t) => {
  const { page } = await openConsole(t, RECORDS);
  await page.getByRole("button", { name: "Continue", exact: true }).last().click();
  await page.getByText("Scanned 200 · 200 records").last().waitFor();
  assert.equal(await page.locator("[data-row]").count(), 200);
});

test(
  "an opened record of a live list stays in its place, and new records follow when it is closed",
  options,
  async (t) => {
    const { page, server } = await openConsole(t, `${RECORDS}?from=live`);
    const rows = page.locator("[data-row]");
    await page.getByText("Live · 5 records").waitFor();
    await rows.first().click();
    await page.getByRole("button", { name: "Copy", exact: true }).waitFor();
    server.arrive(48_204_551);
    await page.getByText("Live · 5 records · close the record to see newer ones").waitFor();
    assert.equal(await rows.first().getAttribute("aria-expanded"), "true");

    await rows.first().click();
    await page.getByText("Live · 6 records", { exact: true }).waitFor();
  },
);

test("keys, values and headers never become markup", options, async (t) => {
  const { page } = await openConsole(t, linkTo(2));
  await page.locator("pre", { hasText: HOSTILE_VALUE }).waitFor();
  assert.equal(await page.locator(".records :is(img, script)").count(), 0);
  assert.equal(await page.title(), "Records · Quire");
});

test("numbers keep their digits, and fields their order", options, async (t) => {
  const { page } = await openConsole(t, linkTo(0));
  const fields = await page.locator(".json .leaf").allTextContents();
  assert.deepEqual(fields.slice(0, 4), ["orderId: 90071992547409930", '2: "second"', '1: "first"', "total: 0.10"]);
});

test("a new record is sent only after a dialog has named the effect", options, async (t) => {
  const { page, server } = await openConsole(t, RECORDS);
  await page.getByRole("button", { name: "Send a record", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Key").fill("c-1");
  await dialog.getByLabel("Partition").fill("7");
  await dialog.getByLabel("Value").fill("9007199254740993");
  await dialog.getByLabel("Headers").fill("source: a:b");
  await dialog
    .getByText(
      "This adds a record to partition 7 of orders. All consumers of the topic get it, and it cannot be taken back.",
    )
    .waitFor();
  assert.equal(server.changes.length, 0);
  await dialog.getByRole("button", { name: "Send", exact: true }).click();
  await page.getByText("Sent to orders: partition 7, offset 48204551").waitFor();
  const text = (data: string) => ({ encoding: "text", data });
  const body = {
    partition: 7,
    key: text("c-1"),
    value: text("9007199254740993"),
    headers: [{ name: "source", value: text("a:b") }],
  };
  assert.deepEqual(server.changes, [{ path: "topics/orders/records", body }]);
});

test("the list of the newest records is read again after a record was sent", options, async (t) => {
  const { page } = await openConsole(t, RECORDS);
  await page.getByRole("button", { name: "Continue", exact: true }).first().waitFor();
  await page.getByRole("button", { name: "Send a record", exact: true }).click();
  const searched = page.waitForRequest(
    (request) => request.method() === "GET" && request.url().endsWith(`/api${RECORDS}`),
  );
  await page.getByRole("dialog").getByRole("button", { name: "Send", exact: true }).click();
  await searched;
});

const newRecordOf = ({ changes: [change] }: MockServer): NewRecord => (change?.body ?? {}) as NewRecord;

test("a record that is sent again keeps its bytes, its key and its partition", options, async (t) => {
  const { page, server } = await openConsole(t, linkTo(4));
  await page.getByRole("button", { name: "Send again", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("A copy of the record at offset 4 (32 B) is added at the end of partition 7.").waitFor();
  assert.equal(server.changes.length, 0);
  await dialog.getByRole("button", { name: "Send again", exact: true }).click();
  await until(() => server.changes.length === 1);
  const { partition, key, value } = newRecordOf(server);
  assert.deepEqual({ partition, key }, { partition: 7, key: { encoding: "text", data: "c-4" } });
  assert.equal(
    Buffer.from(value?.data ?? "", "base64").toString("hex"),
    "0a1f8b0800000000000003cb48cdc9c95728cf2fca49010085114a0d0b000000",
  );
});

test("a record that is sent again keeps a null header", options, async (t) => {
  const { page, server, open } = await openConsole(t, undefined);
  await page.route(`**/api${RECORDS}/7/4`, async (route) => {
    const headers = [{ name: "h", value: { kind: "none", preview: "", bytes: 0 } }];
    await route.fulfill({ json: { ...(await (await route.fetch()).json()), headers } });
  });
  await open(linkTo(4));
  await page.getByRole("button", { name: "Send again", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Send again", exact: true }).click();
  await until(() => server.changes.length === 1);
  assert.deepEqual(newRecordOf(server).headers, [{ name: "h", value: null }]);
});

test("a continued search drops no matches when the list is nearly full", options, async (t) => {
  const { page, open } = await openConsole(t, undefined);
  const none = { kind: "none", preview: "", bytes: 0 };
  await page.route(`**/api${RECORDS}*`, (route) => {
    const [first, count] = route.request().url().includes("resume") ? [950, 100] : [0, 950];
    const records = Array.from({ length: count }, (_, at) => ({
      partition: 0,
      offset: first + at,
      timestampMs: 0,
      key: none,
      value: none,
      headers: [],
    }));
    const lines = [
      ...records.map((record) => ({ kind: "record", record })),
      { kind: "end", scanned: count, matches: count, resume: "next" },
    ];
    return route.fulfill({ body: lines.map((line) => `${JSON.stringify(line)}\n`).join("") });
  });
  await open(RECORDS);
  await page.locator(".progress-line button", { hasText: "Continue" }).first().click();
  await page.getByText("Scanned 1,050").first().waitFor();
  assert.equal(await page.locator("td.offset").last().textContent(), "1049");
});

test("a topic is not called empty while parts of it are not searched", options, async (t) => {
  const { page, open } = await openConsole(t, undefined);
  const end = { kind: "end", scanned: 0, matches: 0, resume: "next", unavailable: [0] };
  await page.route(`**/api${RECORDS}`, (route) => route.fulfill({ body: `${JSON.stringify(end)}\n` }));
  await open(RECORDS);
  assert.equal(
    await page.locator(".empty").textContent(),
    "No records were found so far. “Continue” searches further.",
  );
});

test(
  "a search can be continued again after a failure and after a stop, and shows no record twice",
  options,
  async (t) => {
    const { page, open } = await openConsole(t, undefined);
    const none = { kind: "none", preview: "", bytes: 0 };
    const record = (offset: number) => ({
      kind: "record",
      record: { partition: 0, offset, timestampMs: 0, key: none, value: none, headers: [] },
    });
    const answers = [
      [record(0), { kind: "end", scanned: 1, matches: 1, resume: "next" }],
      [
        record(1),
        { kind: "progress", scanned: 1, total: 2 },
        { kind: "error", error: { reason: "DEADLINE", message: "no answer" } },
      ],
      undefined,
      [record(1), record(2), { kind: "end", scanned: 2, matches: 2 }],
    ];
    const tokens: (string | null)[] = [];
    await page.route(`**/api${RECORDS}*`, async (route) => {
      const lines = answers[tokens.push(new URL(route.request().url()).searchParams.get("resume")) - 1];
      if (lines !== undefined) await route.fulfill({ body: lines.map((line) => `${JSON.stringify(line)}\n`).join("") });
    });
    await open(RECORDS);
    const button = (name: string) => page.getByRole("button", { name, exact: true });
    await button("Continue").click();
    await page.getByText("no answer").waitFor();
    await button("Continue").waitFor();
    assert.equal(await button("Continue").count(), 1);
    await button("Continue").click();
    await until(() => tokens.length === 3);
    await button("Stop").click();
    await button("Continue").click();
    await page.getByText("Scanned 3 · 3 records").waitFor();
    assert.deepEqual([tokens, await button("Continue").count()], [[null, "next", "next", "next"], 0]);
  },
);
