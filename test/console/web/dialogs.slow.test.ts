import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Page, Route } from "playwright-core";
import { withoutBrowser } from "../../support/browser.ts";
import { until } from "../../support/until.ts";
import { openConsole } from "./open-console.ts";

const options = { skip: withoutBrowser };
const QUEUE = "/queues/orders/mailer";

const titles = (page: Page): Promise<string[]> => page.getByRole("dialog").getByRole("heading").allTextContents();

const button = (name: string): string =>
  `[...document.querySelectorAll("button")].find((button) => button.textContent === "${name}")`;

/**
 * Confirms the open dialog, and dismisses it before the change has an answer. Returns the change's request, which is
 * still held.
 */
async function confirmAndDismiss(page: Page, url: string): Promise<Route> {
  const held: Route[] = [];
  await page.route(url, (route) => void held.push(route));
  await page.getByRole("dialog").getByRole("button").last().click();
  await until(() => held.length > 0);
  await page.keyboard.press("Escape");
  assert.ok(held[0]);
  return held[0];
}

for (const [way, close] of [
  ["its button", `${button("Cancel")}.click()`],
  ["the browser", `document.querySelector("dialog").close()`],
]) {
  test(`a dialog stays open although ${way} has closed another one in the same frame`, options, async (t) => {
    const { page } = await openConsole(t, QUEUE);
    await page.getByRole("button", { name: "Pause", exact: true }).click();
    await page.getByRole("dialog").waitFor();
    await page.evaluate(`(async () => {
      const closed = new Promise((resolve) => document.querySelector("dialog").addEventListener("close", resolve));
      ${close};
      await null;
      await null;
      ${button("Drain")}.click();
      await closed;
    })()`);
    assert.deepEqual(await titles(page), ["Drain mailer?"]);
  });
}

test("a change that ends after its dialog was closed leaves the next dialog open", options, async (t) => {
  const { page } = await openConsole(t, QUEUE);
  await page.getByRole("button", { name: "Pause", exact: true }).click();
  const change = await confirmAndDismiss(page, "**/pause");
  await page.getByRole("button", { name: "Drain", exact: true }).click();
  await page.getByRole("dialog").waitFor();
  await change.continue();
  await page.getByText("mailer is paused").waitFor();
  assert.deepEqual(await titles(page), ["Drain mailer?"]);
});

test("a closed dialog returns the focus to its button", options, async (t) => {
  const { page } = await openConsole(t, QUEUE);
  await page.getByRole("button", { name: "Drain", exact: true }).press("Enter");
  await page.getByRole("dialog").getByRole("button", { name: "Cancel", exact: true }).press("Enter");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await page.evaluate(`document.activeElement === ${button("Drain")}`), true);
});

for (const [path, opener, title] of [
  ["/topics", "Create a topic", "orders"],
  ["/topics/orders", "Delete", "Topics"],
  ["/groups/old-reports", "Delete", "Consumer groups"],
  [QUEUE, "Delete", "Queue groups"],
] as const) {
  test(`a dialog of ${path} that opens another page gives the focus to its title`, options, async (t) => {
    const { page } = await openConsole(t, path);
    await page.getByRole("button", { name: opener, exact: true }).click();
    const dialog = page.getByRole("dialog");
    if (path === "/topics") await dialog.getByLabel("Name").fill(title);
    await dialog.getByRole("button").last().click();
    await dialog.waitFor({ state: "detached" });
    await page.getByRole("heading", { level: 1, name: title }).waitFor();
    assert.equal(await page.evaluate("document.activeElement.tagName"), "H1");
  });
}

test("a change that ends after its dialog was dismissed opens no other page", options, async (t) => {
  const { page } = await openConsole(t, QUEUE);
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  const change = await confirmAndDismiss(page, "**/delete");
  await page.getByRole("link", { name: "Brokers", exact: true }).click();
  // The change has no visible effect to wait for. The page reacts in the task in which it has read the answer.
  await page.evaluate(`{
    const { json } = Response.prototype;
    Response.prototype.json = function () {
      return json.call(this).finally(() => (window.isAnswerRead ||= this.url.endsWith("/delete")));
    };
  }; undefined`);
  await change.continue();
  await until(async () => (await page.evaluate("window.isAnswerRead")) === true);
  assert.equal(await page.evaluate("location.pathname"), "/brokers");
});

test("a change that fails after its dialog was dismissed shows its error", options, async (t) => {
  const { page } = await openConsole(t, QUEUE);
  await page.getByRole("button", { name: "Pause", exact: true }).click();
  const change = await confirmAndDismiss(page, "**/pause");
  await change.fulfill({ status: 503, json: { reason: "DEADLINE", message: "no answer" } });
  await page.getByRole("status").getByText("Pause the group: no answer").waitFor();
});

/** Opens the page of a queue group from the list, so that there is a page to go back to. */
async function openFromList(t: TestContext): Promise<Page> {
  const { page } = await openConsole(t, "/queues");
  await page.getByRole("link", { name: /mailer/ }).click();
  return page;
}

async function openDrain(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Drain", exact: true }).click();
  await page.getByRole("dialog").waitFor();
}

async function openAndDismiss(page: Page): Promise<void> {
  await openDrain(page);
  await page.keyboard.press("Escape");
  await page.locator("dialog").waitFor({ state: "detached" });
}

const untilTitle = (page: Page, name: string): Promise<void> =>
  page.getByRole("heading", { level: 1, name, exact: true }).waitFor();

test("Back closes a dialog and stays on its page, and the next Back leaves the page", options, async (t) => {
  const page = await openFromList(t);
  await openDrain(page);
  await page.goBack();
  assert.equal(new URL(page.url()).pathname, QUEUE);
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await page.evaluate(`document.activeElement === ${button("Drain")}`), true);
  await page.goBack();
  await untilTitle(page, "Queue groups");
});

test("dismissed dialogs cost no further step of Back or Forward", options, async (t) => {
  const page = await openFromList(t);
  await openAndDismiss(page);
  await openAndDismiss(page);
  await page.getByRole("button", { name: /^Retrying \d/ }).click();
  await page.getByRole("link", { name: "Brokers", exact: true }).click();
  await page.evaluate("history.back()");
  await page.getByRole("row", { name: /mailbox is full.* in 2 min/ }).waitFor();
  await page.evaluate("history.back()");
  await untilTitle(page, "Queue groups");
  await page.evaluate("history.forward()");
  await page.getByRole("row", { name: /mailbox is full.* in 2 min/ }).waitFor();
  await page.evaluate("history.forward()");
  await untilTitle(page, "Brokers");
});

test("Back from a later dialog keeps the parameters and the scroll position of the page", options, async (t) => {
  const page = await openFromList(t);
  await openAndDismiss(page);
  await page.getByRole("button", { name: /^Dead \d/ }).click();
  await page.getByRole("link", { name: /welcome-9/ }).waitFor();
  await page.getByRole("button", { name: "Change settings", exact: true }).click();
  await page.getByRole("dialog").waitFor();
  await page.goBack();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await page.evaluate("location.pathname + location.search"), `${QUEUE}?state=dead`);
  assert.notEqual(await page.evaluate("scrollY"), 0);
});

test("a dialog does not stay open over another page", options, async (t) => {
  const page = await openFromList(t);
  await openDrain(page);
  await page.evaluate("history.go(-2)");
  await page.waitForURL("**/queues");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await untilTitle(page, "Queue groups");
});
