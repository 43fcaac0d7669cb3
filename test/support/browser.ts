/** Chromium for the tests of one file. It starts with the first page, and ends after the tests. */
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import type { TestContext } from "node:test";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

const NAMES = ["chromium", "chromium-browser", "google-chrome"];

const isProgram = (path: string): boolean => {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
};

const executablePath = (process.env["PATH"] ?? "")
  .split(delimiter)
  .flatMap((folder) => NAMES.map((name) => join(folder, name)))
  .find(isProgram);

/** The option `skip` of tests that need the browser: why they cannot run, or false. */
export const withoutBrowser = executablePath === undefined && `needs ${NAMES.join(" or ")} in PATH`;

/** The browser stays open this long without a page, so that the next test or file need not start another. */
const IDLE_MS = 2_000;

let browser: Promise<Browser> | undefined;
let pages = 0;
let idle: NodeJS.Timeout | undefined;

/** Returns the browser, and keeps it open until the test ends. */
function browserFor(t: TestContext): Promise<Browser> {
  clearTimeout(idle);
  pages += 1;
  t.signal.addEventListener("abort", () => {
    pages -= 1;
    if (pages > 0) return;
    idle = setTimeout(() => {
      void browser?.then((opened) => opened.close());
      browser = undefined;
    }, IDLE_MS);
  });
  browser ??= chromium.launch({ ...(executablePath !== undefined && { executablePath }) });
  return browser;
}

/** Opens an empty page with its own storage until the test ends. The test fails if a script of the page throws, or if the page breaks its security policy. */
export async function openPage(t: TestContext, options: BrowserContextOptions = {}): Promise<Page> {
  const context = await (await browserFor(t)).newContext(options);
  const errors: Error[] = [];
  context.on("weberror", (event) => errors.push(event.error()));
  context.on("console", (message) => {
    if (message.type() === "error" && message.text().includes("Content Security Policy")) errors.push(new Error(message.text()));
  });
  t.after(async () => {
    await context.close();
    if (errors[0] !== undefined) throw errors[0];
  });
  return context.newPage();
}
