import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { AccessRule } from "../../../src/client/index.ts";
import { withoutBrowser } from "../../support/browser.ts";
import { MARKUP } from "./mock-queues.ts";
import { openConsole } from "./open-console.ts";

const options = { skip: withoutBrowser };
const QUEUE = "/queues/orders/mailer";
const placeOf = (at: number) => ({ partition: 7, offset: 48_018_113 + at });
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole("button", { name, exact: true }).press("Enter");

async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

test("a search offers to change only the selected dead letters", options, async (t) => {
  const { page, server } = await openConsole(t, QUEUE);
  await page.getByLabel("Select job welcome-0").check();
  await page.getByRole("searchbox").fill("welcome-2");
  await page.getByText("6 matches").waitFor();
  assert.ok(await page.getByRole("button", { name: "Discard selected", exact: true }).isDisabled());
  await page.getByLabel("Select the 6 shown").check();
  await page.getByLabel("Select job welcome-21").uncheck();
  await press(page, "Discard selected");
  await confirm(page, "Discard 5 jobs");
  assert.deepEqual(server.changes, [
    { path: "queues/orders/mailer/discard-dead", body: { job: [2, 20, 22, 23, 24].map(placeOf) } },
  ]);
  await page.getByText("Discarded 1 of 5 dead letters").waitFor();
});

test("a job shows its trace and result as text, and the failure among its thousand siblings", options, async (t) => {
  const { page, server, open } = await openConsole(t, QUEUE);
  await page.getByLabel("Id of a job").fill("retrying");
  await page.keyboard.press("Enter");
  await page.getByRole("region", { name: "Last error" }).getByText(`at ${MARKUP}`).waitFor();
  const flow = page.getByRole("region", { name: "Flow" });
  await flow.getByText("holds its parent").waitFor();
  assert.deepEqual(await flow.getByRole("link").allTextContents(), [MARKUP, "part-700", "part-0"]);
  await flow.getByRole("button", { name: /^998 more jobs/ }).press("Enter");
  await flow.getByRole("button", { name: /^978 more jobs/ }).waitFor();

  await press(page, "Reschedule");
  await page.getByLabel("Run", { exact: true }).selectOption("at a time");
  await page.getByLabel("Time (local)").fill("2027-01-02T03:04");
  await confirm(page, "Reschedule the job");
  await press(page, "Promote");
  await confirm(page, "Promote the job");
  assert.deepEqual(
    server.changes.map(({ body }) => body),
    [
      { job: placeOf(0), deliverAtMs: Date.UTC(2027, 0, 2, 3, 4) },
      { job: placeOf(0), delayMs: 0 },
    ],
  );

  await open(`${QUEUE}/job?id=finished`);
  await page.getByRole("region", { name: "Result" }).getByText(MARKUP).waitFor();
  assert.equal(await page.locator("main img").count(), 0);
});

test("the editors change only what was edited", options, async (t) => {
  const { page, server } = await openConsole(t, QUEUE);
  await press(page, "Change settings");
  await page.getByLabel("First delay").fill("5");
  await page.getByText("Use a number with ms").waitFor();
  await page.getByLabel("First delay").fill("5 s");
  await confirm(page, "Change the settings");
  assert.deepEqual(server.changes[0]?.body, { retries: { delayMsMin: 5_000 } });

  await press(page, "Change schedule digest");
  await page.getByLabel("After an outage").selectOption("all");
  assert.equal(
    await page.getByLabel("Value 1", { exact: true }).inputValue(),
    "0d 0a",
    "a text field would drop the carriage return",
  );
  assert.deepEqual(await page.getByRole("group", { name: "Value: format" }).getByRole("button").allTextContents(), [
    "None",
    "Hex",
    "Base64",
  ]);
  await confirm(page, "Change the schedule");
  const data = (bytes: string) => ({ encoding: "base64", data: btoa(bytes) });
  assert.deepEqual(server.changes[1]?.body, {
    ...{
      name: "digest",
      isNew: false,
      cron: "30 8 * * mon-fri",
      timeZone: "Europe/Berlin",
      overlap: "skip",
      missed: "all",
      priority: 2,
      tenant: "acme",
    },
    ...{ key: data("k"), value: data("\x00\xff"), headers: [{ name: "a: b", value: data("\r\n") }] },
  });
});

test("a user who may only read sees jobs, but can select and change nothing", options, async (t) => {
  const { page, open } = await openConsole(t, undefined);
  const rules = (["topic", "group"] as const).map(
    (resource): AccessRule => ({ principal: "user:ada", resource, name: "*", operation: "read", deny: false }),
  );
  await page.route("**/api/session", (route) =>
    route.fulfill({
      json: {
        authMode: "required",
        readOnly: false,
        state: "active",
        user: "ada",
        rights: { unrestricted: false, rules },
      },
    }),
  );
  const changes = page.getByRole("button", {
    name: /create|change|send|cancel|retry (all|job)|discard|promote|schedule|edit/i,
    disabled: false,
  });
  await open(QUEUE);
  await page.getByRole("link", { name: /welcome-0/ }).waitFor();
  await page.getByRole("rowheader", { name: "digest" }).waitFor();
  assert.equal(await changes.or(page.getByRole("checkbox")).count(), 0);
  await open(`${QUEUE}/job?id=retrying`);
  await page.getByRole("button", { name: "Promote", exact: true, disabled: true }).waitFor();
  assert.equal(await changes.count(), 0);
});
