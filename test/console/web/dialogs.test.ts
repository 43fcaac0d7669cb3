import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { withoutBrowser } from "../../support/browser.js";
import { openConsole } from "./open-console.js";

const options = { skip: withoutBrowser };
const QUEUE = "/queues/orders/mailer";

/** The browser fires the event `close` with a frame, and Preact runs effects after one. */
const passFrames = (page: Page): Promise<unknown> =>
  page.evaluate(`(async () => {
    for (let frame = 0; frame < 6; frame++) await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
  })()`);

const titles = (page: Page): Promise<string[]> => page.getByRole("dialog").getByRole("heading").allTextContents();

const button = (name: string): string => `[...document.querySelectorAll("button")].find((button) => button.textContent === "${name}")`;

for (const [way, close] of [
  ["its button", `${button("Cancel")}.click()`],
  ["the browser", `document.querySelector("dialog").close()`],
]) {
  test(`a dialog stays open although ${way} has closed another one in the same frame`, options, async (t) => {
    const { page } = await openConsole(t, QUEUE);
    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByRole("dialog").waitFor();
    await page.evaluate(`(async () => { ${close}; await null; await null; ${button("Drain")}.click(); })()`);
    await passFrames(page);
    assert.deepEqual(await titles(page), ["Drain mailer?"]);
  });
}

test("a change that ends after its dialog was closed leaves the next dialog open", options, async (t) => {
  const { page } = await openConsole(t, QUEUE);
  const held = new Promise<() => Promise<void>>((resolve) => void page.route("**/pause", (route) => resolve(() => route.continue())));
  await page.getByRole("button", { name: "Pause" }).click();
  await page.getByRole("dialog").getByRole("button").last().click();
  const release = await held;
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Drain" }).click();
  await page.getByRole("dialog").waitFor();
  await release();
  await page.getByText("mailer is paused").waitFor();
  await passFrames(page);
  assert.deepEqual(await titles(page), ["Drain mailer?"]);
});

test("a closed dialog returns the focus to its button", options, async (t) => {
  const { page } = await openConsole(t, QUEUE);
  await page.getByRole("button", { name: "Drain" }).press("Enter");
  await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).press("Enter");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await passFrames(page);
  assert.equal(await page.evaluate(`document.activeElement === ${button("Drain")}`), true);
});
