import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { withoutBrowser } from "../../support/browser.ts";
import { NOW_MS, openConsole, PHONE } from "./open-console.ts";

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

const unattended = (group: string) => ({
  kind: "QUEUE_NO_WORKER",
  severity: "warning",
  summary: `Queue group ${group} has no worker`,
  remedy: `Start its workers, or run \`quire queue delete ${group} --topic orders\``,
  sinceMs: 0,
  topic: "orders",
  group,
});

/** The cluster has 312 queues without a worker. Its answer lists 60 of them, and `mailer` only on request. */
async function withManyProblems(page: Page): Promise<void> {
  const queues = Array.from({ length: 60 }, (_, at) => unattended(`q${at}`));
  const others = Array.from({ length: 20 }, (_, at) => ({
    ...unattended("other"),
    kind: `KIND_${at}`,
    summary: "A very long summary ".repeat(30),
  }));
  const changes = {
    problems: [...others, ...queues],
    problemCount: 332,
    shortenedProblemKinds: { QUEUE_NO_WORKER: 312 },
  };
  await page.route("**/api/cluster", async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), ...changes } }),
  );
  await page.route("**/api/problems?*", (route) =>
    route.fulfill({ json: { problems: [...queues, unattended("mailer")] } }),
  );
}

test(
  "hundreds of problems leave health and traffic on the first screen, and one kind is one entry",
  options,
  async (t) => {
    const { page, open } = await openConsole(t, undefined, {}, PHONE);
    await withManyProblems(page);
    await open("/");
    // The windows of a phone and of a laptop with 1366×768 pixels, without the bars of their browsers.
    for (const size of [
      { width: 390, height: 620 },
      { width: 1366, height: 620 },
    ]) {
      await page.setViewportSize(size);
      for (const part of [".health", ".figures", ".history:first-child .chart"]) {
        // Each chart is drawn when its own answer arrives, so the first drawn one may be the second on the page.
        const box = await page.locator(part).first().boundingBox();
        assert.ok(box !== null && box.y >= 0 && box.y + box.height <= size.height, `${part} at ${size.width} px`);
      }
    }
    const entries = page.locator("#attention > ul > li");
    assert.equal(await entries.count(), 21);
    await entries.filter({ hasText: "312 queues have waiting jobs and no worker" }).getByRole("button").click();
    await page.getByText("These are the oldest 61 of 312.").waitFor();
    const offers = page.locator(".problems .problems .remedies").last().locator("> *");
    assert.deepEqual(await offers.allTextContents(), ["Show the jobs", "Delete the group"]);

    await offers.first().click();
    await page.getByRole("heading", { level: 1, name: "mailer" }).waitFor();
    await page.getByText("Queue group mailer has no worker").waitFor();
    assert.deepEqual(await page.locator(".remedies > *").allTextContents(), [], "deletion is not the only offer");
    await page.unrouteAll({ behavior: "ignoreErrors" });
  },
);

test("a value that stands out names the broker with which it is compared", options, async (t) => {
  const { page } = await openConsole(t, "/brokers", {
    scenario: "well",
    brokers: [{ syncMs: 150 }, { syncMs: 400 }, { syncMs: 10 }],
  });
  assert.deepEqual(await page.locator(".stands-out small").allTextContents(), ["15 × broker 3", "40 × broker 3"]);
});

test("the page of the brokers shows when their data was verified, and what was found", options, async (t) => {
  const cycle = { number: 3, beganMs: 0, expectedBytes: 100, readBytes: 40, repairedFiles: 2, skippedReplicas: 0 };
  const last = { ...cycle, endedMs: NOW_MS - 2 * 86_400_000 };
  const verification = { last, running: { ...cycle, endedMs: 0 }, nextMs: 0, overdue: false, damagedFiles: 1 };
  const never = { nextMs: NOW_MS + 3_600_000, overdue: true, damagedFiles: 0 };
  const { page } = await openConsole(t, "/brokers", { brokers: [{ verification }, { verification: never }] });
  const table = page.getByRole("table", { name: "Verification", exact: true });
  await table.getByText("never (overdue)").waitFor();
  assert.match((await table.getByRole("row").nth(1).textContent()) ?? "", /Broker 1.*2 d ago.*running, 40 %.*2.*1/);
});

test("the retention of a topic is changed after its effect is shown", options, async (t) => {
  const { page, server } = await openConsole(t, "/topics/orders");
  await page.getByRole("button", { name: "Change retention", exact: true }).click();
  const dialog = page.getByRole("dialog", { name: "How long does orders keep its records?" });
  const change = dialog.getByRole("button", { name: "Change the retention", exact: true });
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

test("a topic's writers and readers are lists of links, with figures and names as text", options, async (t) => {
  const { page } = await openConsole(t, "/topics/orders");
  const picture = page.getByRole("region", { name: "Writers and readers" });
  await picture.getByText("Broker 3 did not answer, so its clients are missing.").waitFor();
  const readers = picture.getByRole("list", { name: "Readers" });
  const targets = await Promise.all((await readers.getByRole("link").all()).map((link) => link.getAttribute("href")));
  assert.deepEqual(targets, ["/groups?kafka=..%2Fbilling", "/queues/orders/mailer"]);
  const [group = "", queue = ""] = await readers.getByRole("listitem").allTextContents();
  assert.match(group, /Kafka.*80\/s.*2 members.*Warning.*1,200 behind, 2 min/);
  assert.match(queue, /–.*backlog unknown/);
  await picture.getByText("99,994 more writers").waitFor();
  await picture.getByRole("button", { name: "Show more", exact: true }).press("Enter");
  await picture.getByText("99,950 more writers").waitFor();
  assert.equal(await picture.locator("img").count(), 0);
});

test("a limit of the retention that is not edited keeps its exact value", options, async (t) => {
  const { page, server, open } = await openConsole(t, undefined);
  await page.route("**/api/topics/orders", async (route) => {
    const answer = await (await route.fetch()).json();
    answer.topic.settings.retentionMs = 120_000;
    await route.fulfill({ json: answer });
  });
  await open("/topics/orders");
  await page.getByRole("button", { name: "Change retention", exact: true }).click();
  await page.getByLabel("GB in each partition").fill("2");
  await page.getByRole("button", { name: "Change the retention", exact: true }).click();
  await page.getByText("The retention of orders was changed").waitFor();
  assert.deepEqual(server.changes[0]?.body, { settings: { retentionMs: 120_000, retentionBytes: 2_000_000_000 } });
});

test("a second click on “Next” while the page loads does not count as another page", options, async (t) => {
  const { page } = await openConsole(t, "/topics");
  await page.route(/\/api\/topics\?.*after=/, () => {});
  const pages = page.getByRole("navigation", { name: "Pages" });
  await pages.getByRole("button", { name: "Next", exact: true }).click();
  await pages.getByRole("button", { name: "Next", exact: true }).click();
  assert.match((await pages.textContent()) ?? "", /101–200 of/);
});

test("the first screen of a topic has its problems, lag, replicas, retention and chart", options, async (t) => {
  const { page } = await openConsole(t, "/topics/orders", {}, { viewport: { width: 1366, height: 768 } });
  // Elements move down while those above them arrive, so all must be there before one is measured.
  const needed = [
    page.getByText("2 partitions of orders have no leader").and(page.locator("main *")),
    page.locator(".history .plot"),
    page.getByRole("list", { name: "Writers" }).getByRole("listitem").first(),
  ];
  for (const element of needed) await element.waitFor();
  for (const element of [...needed, page.locator(".figures")]) {
    const { y = Number.NaN, height = 0 } = (await element.boundingBox()) ?? {};
    assert.ok(y + height <= 768, `${element} ends at ${y + height}`);
  }
  const figure = (name: string) => page.locator(".figures > div", { hasText: name });
  // Its oldest job has waited five seconds longer than the next record of the group billing.
  await figure("Longest lag").getByRole("link", { name: "mailer", exact: true }).waitFor();
  assert.match(await figure("Partitions").first().innerText(), /12\n.*2 without leader/s);
  assert.match(await figure("Retention").innerText(), /7 d/);
});

test("a console without a playground has no page for one", options, async (t) => {
  const { page } = await openConsole(t, "/playground", { playground: false });
  await page.getByRole("heading", { level: 1, name: "Not found" }).waitFor();
});
