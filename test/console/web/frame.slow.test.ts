import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { withoutBrowser } from "../../support/browser.ts";
import { openConsole, PHONE, WIDE } from "./open-console.ts";

const options = { skip: withoutBrowser };

const PATHS = [
  "/",
  "/topics",
  "/topics/orders",
  "/topics/orders/records",
  "/groups",
  "/groups/billing",
  "/queues",
  "/queues/orders/mailer",
  "/queues/orders/mailer/job?id=retrying",
  "/brokers",
  "/playground",
];

const focused = (page: Page): Promise<string> =>
  page.evaluate("document.activeElement.textContent || document.activeElement.ariaLabel");

test(
  "no page scrolls sideways on a phone, loads anything from elsewhere, or needs more than the policy of the server permits",
  options,
  async (t) => {
    const { page, server, open } = await openConsole(t, undefined, {}, PHONE);
    const problems: string[] = [];
    page.on("request", (request) => {
      if (!request.url().startsWith(server.url)) problems.push(request.url());
    });
    page.on("console", (message) => {
      if (message.type() === "error") problems.push(message.text());
    });
    for (const path of [...PATHS, "/topics/orders/records?open=0:48204550"]) {
      await open(path);
      // A phone zooms out to fit a wide page, so `innerWidth` would grow with it.
      assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width, path);
    }
    assert.deepEqual(problems, []);
  },
);

test(
  "tablets and small windows have no sideways scroll in the widest tables, even while all values of a broker stand out",
  options,
  async (t) => {
    const struggling = { diskFullInMs: 22_380_000, syncMs: 900, eventLoopDelayMs: 339, cpu: 1.9, memoryBytes: 2e9 };
    const { page, open } = await openConsole(t, undefined, { brokers: [struggling] }, WIDE);
    for (const path of ["/topics", "/groups", "/queues", "/queues/orders/mailer?state=running", "/brokers"]) {
      await open(path);
      for (const width of [768, 901, 1024, 1101]) {
        await page.setViewportSize({ width, height: 800 });
        assert.ok(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"), `${path} at ${width} px`);
      }
    }
  },
);

test("a list can be sorted on a phone", options, async (t) => {
  const { page } = await openConsole(t, "/topics", {}, PHONE);
  await page.getByRole("button", { name: "On all disks", exact: true }).tap();
  await page.waitForURL(/order=size/);
});

test("a read-only console offers no changes", options, async (t) => {
  const { page, open } = await openConsole(t, undefined, { readOnly: true });
  for (const path of PATHS) {
    await open(path);
    assert.equal(
      await page
        .getByRole("button", {
          name: /create|delete|reset|send|move|trim|change|kill|pause|drain|cancel|retry (all|job)|discard|promote|schedule|edit/i,
        })
        .count(),
      0,
      path,
    );
  }
});

test("the keyboard filters a list, moves through it, opens a row and closes a dialog", options, async (t) => {
  const { page } = await openConsole(t, "/groups");
  await page.keyboard.press("/");
  await page.keyboard.type("re");
  await page.getByRole("status").filter({ hasText: "3 consumer groups" }).waitFor();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("ArrowDown");
  assert.equal(await focused(page), "old-reports");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { level: 1, name: "old-reports" }).waitFor();
  assert.equal(await focused(page), "old-reports", "the title of the new page has the focus");

  await page.keyboard.press("?");
  await page.getByRole("dialog", { name: "Keys" }).waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
});

test("a hidden tab requests nothing", options, async (t) => {
  const { page } = await openConsole(t, "/", {}, WIDE);
  // The page counts, because the events of its requests reach the test later.
  await page.evaluate(
    "{ const { fetch } = window; window.fetch = (...all) => (window.requests++, fetch(...all)); }; requests = 0",
  );
  await page.clock.runFor(10_000);
  assert.notEqual(await page.evaluate("requests"), 0, "a visible one does");

  await page.evaluate("Object.defineProperty(document, 'hidden', { value: true }); requests = 0");
  await page.clock.runFor(60_000);
  assert.equal(await page.evaluate("requests"), 0);
});

test("the page names the broker that serves it, not the one that its console has asked", options, async (t) => {
  const httpAddresses = { 1: "one.test:8080", 2: "two.test:8080", 3: "three.test:8080" };
  const { page } = await openConsole(t, "/groups", { httpAddresses });
  await page.getByRole("navigation", { name: "Console" }).getByText("Broker 2 ·").waitFor();
  await page.route("**/api/cluster", (route) => route.abort());
  await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
  const alert = page.getByRole("alert").filter({ hasText: "Broker 2, which serves this page, does not answer." });
  await alert.getByRole("link", { name: "broker 1", exact: true }).waitFor();
  assert.equal(await alert.getByRole("link", { name: "broker 2", exact: true }).count(), 0);
  await page.unrouteAll();
});
