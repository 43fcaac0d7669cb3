import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutBrowser } from "../../support/browser.ts";
import { openConsole } from "./open-console.ts";

const options = { skip: withoutBrowser };

test("a stuck group names the record, the consumer and the time", options, async (t) => {
  const { page } = await openConsole(t, "/groups/billing");
  const stuck = page.getByRole("link", { name: /Stuck on the record at offset 48018113 of partition 7 in orders/ });
  const text = (await stuck.textContent()) ?? "";
  assert.match(text, /billing-worker-2/);
  assert.match(text, /since 13:51/);
});

test("a partition that waits for its parent says so instead of naming a member", options, async (t) => {
  const { page, open } = await openConsole(t, undefined);
  await page.route("**/api/groups/billing", async (route) => {
    const answer = await (await route.fetch()).json();
    const waitsFor = { partition: 1, offset: 5_000, remaining: 1_200 };
    Object.assign(answer.partitions[3], { owner: undefined, waitsFor });
    await route.fulfill({ json: answer });
  });
  await open("/groups/billing");
  await page.getByText("waits for partition 1 to reach offset 5,000 (1,200 to go)").waitFor();
});

test("the offsets of a running group cannot be reset, and its consumers are named", options, async (t) => {
  const { page } = await openConsole(t, "/groups/billing");
  await page.getByRole("button", { name: "Reset offsets", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Stop the consumers of billing first" });
  await dialog.getByText("billing-worker-2").waitFor();
  assert.equal(await dialog.getByRole("radio").count(), 0);
});

test("offsets are reset only after a preview and a confirmation that name the effect", options, async (t) => {
  const { page, server } = await openConsole(t, "/groups/old-reports");
  await page.getByRole("button", { name: "Reset offsets", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Reset the offsets of old-reports" });
  const reset = dialog.getByRole("button", { name: "Reset the offsets", exact: true });
  assert.equal(await dialog.getByRole("radio", { checked: true }).count(), 0, "nothing is selected at first");

  await dialog.getByRole("radio", { name: /beginning/ }).check();
  assert.ok(await reset.isDisabled(), "a preview must be seen first");
  await dialog.getByRole("button", { name: "Preview", exact: true }).click();
  await dialog.getByText("The group will process 563,933,388 records again.").waitFor();
  assert.deepEqual(
    server.changes.map(({ body }) => body),
    [{ topics: ["orders"], to: "earliest", preview: true }],
  );

  await reset.click();
  await page.getByText("The offsets of old-reports were reset").waitFor();
  assert.deepEqual(server.changes.at(-1), {
    path: "groups/old-reports/reset",
    body: { topics: ["orders"], to: "earliest", preview: false },
  });
});

test("a group that is stuck on one record can skip it", options, async (t) => {
  const { page, server } = await openConsole(t, "/groups/old-reports");
  await page.getByText("Records wait from offset 48018113 of partition 3 in orders").waitFor();
  await page.getByRole("button", { name: "Reset offsets", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "Reset the offsets of old-reports" });
  await dialog.getByRole("radio", { name: /Skip only the record .* offset 48018113 of partition 3 in orders/ }).check();
  await dialog.getByRole("button", { name: "Preview", exact: true }).click();
  await dialog.getByRole("status").waitFor();
  assert.deepEqual(server.changes.at(-1)?.body, {
    topics: ["orders"],
    partition: 3,
    to: { offset: 48_018_114 },
    preview: true,
  });
});

test("a preview that arrives after the choice has changed does not permit the reset", options, async (t) => {
  const { page } = await openConsole(t, "/groups/old-reports");
  await page.getByRole("button", { name: "Reset offsets", exact: true }).click();
  const dialog = page.getByRole("dialog");
  await page.route("**/reset", async (route) => {
    await dialog.getByRole("radio", { name: /The end/ }).check();
    await route.continue();
  });
  await dialog.getByRole("radio", { name: /beginning/ }).check();
  const answered = page.waitForEvent("requestfinished", (request) => request.url().endsWith("/reset"));
  await dialog.getByRole("button", { name: "Preview", exact: true }).click();
  await answered;
  await page.evaluate("fetch('/api/session').then((response) => response.json())");
  assert.ok(await dialog.getByRole("button", { name: "Reset the offsets", exact: true }).isDisabled());
});

test("the charts of a Kafka group with an empty name ask for that name", options, async (t) => {
  const { page, server } = await openConsole(t, undefined);
  const asked = page.waitForRequest((request) => request.url().includes("/api/history"));
  await page.goto(`${server.url}/groups?kafka=`);
  assert.equal(new URL((await asked).url()).searchParams.get("kafkaGroup"), "");
});
