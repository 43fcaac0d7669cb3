import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutBrowser } from "../../support/browser.ts";
import { MARKUP } from "./mock-queues.ts";
import { openConsole } from "./open-console.ts";

const options = { skip: withoutBrowser };

test("the numbers of a group with unreported partitions are lower bounds or unknown, never 0", options, async (t) => {
  const { page } = await openConsole(t, "/queues");
  const cells = await page
    .getByRole("row", { name: /invoices/ })
    .getByRole("cell")
    .allTextContents();
  assert.deepEqual(cells.slice(1, 6), ["≥ 12", "≥ 12 min", "≥ 1", "≥ 1", "–"]);
  await page.getByRole("link", { name: /invoices/ }).click();
  await page.getByText("The numbers lack the jobs of 2 partitions").waitFor();
  await page.getByRole("button", { name: "Drain", exact: true }).click();
  await page.getByRole("dialog").getByText("at least 53 jobs").waitFor();
});

test("a group shows its dead letters first, then errors, workers and progress, all as text", options, async (t) => {
  const { page } = await openConsole(t, "/queues/orders/mailer");
  const jobs = page.getByRole("region", { name: "Jobs" });
  await jobs
    .getByRole("row", { name: /welcome-0 .* failed too often.*holds its key/ })
    .getByText(`mailbox is full ${MARKUP}`)
    .waitFor();
  assert.equal(await page.locator("main img").count(), 0);
  await jobs.getByRole("button", { name: "Show more", exact: true }).click();
  await jobs.getByRole("link", { name: /welcome-24/ }).waitFor();
  await jobs.getByRole("button", { name: /^Retrying \d/ }).click();
  await jobs.getByRole("row", { name: /mailbox is full.* in 2 min/ }).waitFor();
  await jobs.getByRole("button", { name: /^Running \d/ }).press("Enter");
  await jobs.getByRole("row", { name: /mail-1 pid 4711 40 %/ }).waitFor();
  assert.match(page.url(), /state=running/);
});

test("every change waits for a confirmation that names its effect", options, async (t) => {
  const { page, server, open } = await openConsole(t, "/queues/orders/mailer");
  const job = { partition: 7, offset: 48_018_113 };
  const confirm = async (button: string, effect: RegExp, path: string, body = {}): Promise<void> => {
    const before = server.changes.length;
    await page.getByRole("button", { name: button, exact: true }).press("Enter");
    const dialog = page.getByRole("dialog");
    assert.match((await dialog.textContent()) ?? "", effect);
    assert.equal(server.changes.length, before);
    await dialog.getByRole("button").last().press("Enter");
    await dialog.waitFor({ state: "detached" });
    assert.deepEqual(server.changes.slice(before), [{ path, body }]);
  };
  await confirm(
    "Retry job welcome-0",
    /runs again in this group, with up to 3 attempts/,
    "queues/orders/mailer/retry-dead",
    { job },
  );
  await confirm("Discard job welcome-0", /later jobs of its key go on/, "queues/orders/mailer/discard-dead", { job });
  await confirm("Retry all", /25 dead letters/, "queues/orders/mailer/retry-dead", { job: "all" });
  await confirm("Discard all", /25 dead letters.*cannot be retried/, "queues/orders/mailer/discard-dead", {
    job: "all",
  });
  await confirm("Pause", /No further jobs begin/, "queues/orders/mailer/pause");
  await confirm("Drain", /1,204,592 jobs/, "queues/orders/mailer/drain");
  await confirm("Delete schedule digest", /no further records/, "topics/orders/schedules/digest/delete");
  await open("/queues/orders/exports?state=running");
  await confirm("Cancel job welcome-0", /does not run again/, "queues/orders/exports/cancel", { job });
  await confirm("Resume", /1,204,551 waiting jobs/, "queues/orders/exports/resume");
  await confirm("Delete", /1,204,593 unfinished jobs and 25 dead letters/, "queues/orders/exports/delete");
});

test("a job is cancelled by its id, and an unknown id leaves the dialog open", options, async (t) => {
  const { page, server } = await openConsole(t, "/queues/orders/mailer");
  await page.getByRole("button", { name: "Cancel a job", exact: true }).click();
  const cancel = async (id: string): Promise<void> => {
    await page.getByLabel("Job id").fill(id);
    await page.getByRole("button", { name: "Cancel the job", exact: true }).click();
  };
  await cancel("unknown");
  await page.getByRole("alert").getByText("Nothing was cancelled").waitFor();
  await cancel("a/b ?");
  await page.getByText("The job was cancelled").waitFor();
  assert.deepEqual(server.changes.at(-1)?.body, { job: "a/b ?" });
});

test("prefetched jobs do not count as running", options, async (t) => {
  const { page, open } = await openConsole(t, undefined);
  const held = { running: 48, prefetched: 40 };
  await page.route(/\/api\/queues(\/orders\/mailer)?(\?|$)/, async (route) => {
    const answer = await (await route.fetch()).json();
    Object.assign(answer.items?.[0] ?? answer, held);
    await route.fulfill({ json: answer });
  });
  await open("/queues");
  const row = page.getByRole("row", { name: /mailer/ });
  assert.equal(await row.getByRole("cell").nth(3).textContent(), "8");
  await open("/queues/orders/mailer");
  assert.equal(await page.locator(".figures > div").nth(1).innerText(), "Running\n8\nworkers: 1, prefetched: 40");
  await page.getByRole("button", { name: "Running 8", exact: true }).click();
  await page.getByText("The list includes prefetched jobs").waitFor();
});

test("the chart of a group shows the jobs that are sent beside those that end", options, async (t) => {
  const { page } = await openConsole(t, "/queues/orders/mailer");
  const legend = page.locator(".legend", { hasText: "Done" });
  assert.match((await legend.textContent()) ?? "", /^Sent \d.*Done \d.*Failed attempts \d/);
});

test("the chart of a group is drawn although its topic has no history", options, async (t) => {
  const { page, open } = await openConsole(t, undefined);
  const json = { startMs: 0, stepMs: 10_000, series: { done: [5, 7], failed: [0, 0] } };
  await page.route("**/api/history?*", (route) => route.fulfill({ json }));
  await open("/queues/orders/mailer");
  const chart = page.locator(".chart", { hasText: "Done" });
  assert.match((await chart.textContent()) ?? "", /^Sent –Done 7/);
  assert.doesNotMatch((await chart.locator("figcaption").textContent()) ?? "", /hour: –$/);
});
