import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutBrowser } from "../../support/browser.js";
import { openConsole } from "./open-console.js";

const options = { skip: withoutBrowser };

test("the overview names the disk that is full first, even if another one is fuller now", options, async (t) => {
  const brokers = [
    { diskFreeBytes: 300e9, diskFullInMs: 40 * 3_600_000 },
    {},
    { diskFreeBytes: 900e9, diskFullInMs: 24 * 60_000 },
  ];
  const { page } = await openConsole(t, "/", { scenario: "well", brokers });
  await page.getByText("broker 1; broker 3 is full in 24 min").waitFor();
});

test("the overview shows how the leaders are spread over the brokers that are up", options, async (t) => {
  const { page } = await openConsole(t, "/", { scenario: "busy" });
  await page.getByText("each leads 141 to 142 partitions").waitFor();
});

test("a value that stands out names the broker with which it is compared", options, async (t) => {
  const { page } = await openConsole(t, "/brokers", {
    scenario: "well",
    brokers: [{ syncMs: 150 }, { syncMs: 400 }, { syncMs: 10 }],
  });
  assert.deepEqual(await page.locator(".stands-out small").allTextContents(), ["15 × broker 3", "40 × broker 3"]);
});

test("the retention of a topic is changed after its effect is shown", options, async (t) => {
  const { page, server } = await openConsole(t, "/topics/orders");
  await page.getByRole("button", { name: "Change retention" }).click();
  const dialog = page.getByRole("dialog", { name: "How long does orders keep its records?" });
  const change = dialog.getByRole("button", { name: "Change the retention" });
  assert.equal(await dialog.getByLabel("Days").inputValue(), "7");
  await dialog.getByLabel("Days").fill("a week");
  assert.ok(await change.isDisabled());
  await dialog.getByLabel("Days").fill("0,5");
  await dialog.getByText("with a point for a fraction").waitFor();
  assert.ok(await change.isDisabled());
  await dialog.getByLabel("Days").fill("0.5");
  await dialog.getByLabel("GB in each partition").fill("2");
  await dialog.getByText("Records will be kept for 12 h, or until a partition is larger than 2 GB.").waitFor();
  await change.click();
  await page.getByText("The retention of orders was changed").waitFor();
  assert.deepEqual(server.changes, [
    { path: "topics/orders/update", body: { settings: { retentionMs: 43_200_000, retentionBytes: 2_000_000_000 } } },
  ]);
});

test("a limit of the retention that is not edited keeps its exact value", options, async (t) => {
  const { page, server, open } = await openConsole(t, undefined);
  await page.route("**/api/topics/orders", async (route) => {
    const answer = await (await route.fetch()).json();
    answer.topic.settings.retentionMs = 120_000;
    await route.fulfill({ json: answer });
  });
  await open("/topics/orders");
  await page.getByRole("button", { name: "Change retention" }).click();
  await page.getByLabel("GB in each partition").fill("2");
  await page.getByRole("button", { name: "Change the retention" }).click();
  await page.getByText("The retention of orders was changed").waitFor();
  assert.deepEqual(server.changes[0]?.body, { settings: { retentionMs: 120_000, retentionBytes: 2_000_000_000 } });
});

test("a second click on “Next” while the page loads does not count as another page", options, async (t) => {
  const { page } = await openConsole(t, "/topics");
  await page.route(/\/api\/topics\?.*after=/, () => {});
  const pages = page.getByRole("navigation", { name: "Pages" });
  await pages.getByRole("button", { name: "Next" }).click();
  await pages.getByRole("button", { name: "Next" }).click();
  assert.match((await pages.textContent()) ?? "", /101–200 of/);
});
