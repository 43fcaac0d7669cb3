import type { TestContext } from "node:test";
import type { BrowserContextOptions, Page } from "playwright-core";
import { openPage, SharedPage } from "../../support/browser.ts";
import { type MockOptions, type MockServer, startMockServer } from "./mock-server.ts";

/** The time in the browser and in the mock cluster. */
export const NOW_MS = Date.UTC(2026, 11, 23, 14, 3, 20);

/** Sizes of windows. */
export const WIDE = { viewport: { width: 1280, height: 800 } };
export const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

interface OpenConsole {
  readonly page: Page;
  readonly server: MockServer;
  /** Goes to another path, and waits until it shows its data. */
  readonly open: (path: string) => Promise<void>;
}

const ZONE = { timezoneId: "UTC" };

async function atFixedTime(opening: Promise<Page>): Promise<Page> {
  const page = await opening;
  await page.clock.setFixedTime(NOW_MS);
  return page;
}

/**
 * Changes the page like a link, which is much cheaper than loading the document again. Resolves when the title of the
 * former page is gone.
 */
async function navigate(page: Page, path: string): Promise<void> {
  const title = await page.getByRole("heading", { level: 1 }).elementHandle();
  await page.evaluate(
    `history.pushState(null, "", ${JSON.stringify(path)}); dispatchEvent(new PopStateEvent("popstate"))`,
  );
  await title?.waitForElementState("hidden");
}

const widePage = new SharedPage((browser) => atFixedTime(browser.newPage({ ...ZONE, ...WIDE })));

/**
 * Opens a page of the console, which shows a mock cluster. Times are in UTC.
 *
 * @param path undefined opens no page yet
 * @param window gives the test a window of its own, which it needs to change the size or the clock, or to add
 *   listeners. Default: a shared, wide one
 */
export async function openConsole(
  t: TestContext,
  path: string | undefined,
  mock: MockOptions = {},
  window?: BrowserContextOptions,
): Promise<OpenConsole> {
  const page = await (window === undefined ? widePage.borrow(t) : atFixedTime(openPage(t, { ...ZONE, ...window })));
  const server = startMockServer({ now: () => NOW_MS, ...mock });
  // A hook would be skipped after an error of the page.
  t.signal.addEventListener("abort", () => server.close());
  let isLoaded = false;
  const open = async (other: string): Promise<void> => {
    await (isLoaded ? navigate(page, other) : page.goto(server.url + other));
    isLoaded = true;
    await page.getByRole("heading", { level: 1 }).waitFor();
    await page.getByRole("status", { name: "Loading" }).first().waitFor({ state: "detached" });
  };
  if (path !== undefined) await open(path);
  return { page, server, open };
}
