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

/** Without a graphics card, Chromium would emulate one. */
const WITHOUT_GPU = ["--disable-gpu", "--disable-software-rasterizer"];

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
  browser ??= chromium.launch({ args: WITHOUT_GPU, ...(executablePath !== undefined && { executablePath }) });
  return browser;
}

/**
 * Returns a check that fails if a script of the page has thrown since, or if the page has broken its security policy.
 */
function watchErrors(page: Page): () => void {
  const errors: Error[] = [];
  page.on("pageerror", (error) => errors.push(error));
  page.on("console", (message) => {
    if (message.type() === "error" && message.text().includes("Content Security Policy"))
      errors.push(new Error(message.text()));
  });
  return () => {
    if (errors[0] !== undefined) throw errors[0];
  };
}

/**
 * Opens an empty page with its own storage until the test ends. The test fails if a script of the page throws, or if
 * the page breaks its security policy.
 */
export async function openPage(t: TestContext, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await (await browserFor(t)).newPage(options);
  const checkErrors = watchErrors(page);
  t.after(async () => {
    await page.close();
    checkErrors();
  });
  return page;
}

/** A page that tests use one after another, because a new window costs Chromium more CPU time than most tests do. */
export class SharedPage {
  readonly #pages = new WeakMap<Browser, Page>();
  readonly #create: (browser: Browser) => Promise<Page>;

  constructor(create: (browser: Browser) => Promise<Page>) {
    this.#create = create;
  }

  /**
   * Like `openPage`. The page still shows the previous test's document, but has lost its routes and storage, and makes
   * no further requests.
   */
  async borrow(t: TestContext): Promise<Page> {
    const opened = await browserFor(t);
    const page = this.#pages.get(opened) ?? (await this.#create(opened));
    this.#pages.delete(opened);
    const checkErrors = watchErrors(page);
    t.after(async () => {
      await page.evaluate("window.fetch = () => new Promise(() => {}); localStorage.clear()");
      await page.unrouteAll({ behavior: "ignoreErrors" });
      for (const event of ["pageerror", "console"]) page.removeAllListeners(event);
      this.#pages.set(opened, page);
      checkErrors();
    });
    return page;
  }
}
