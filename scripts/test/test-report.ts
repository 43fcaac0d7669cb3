import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

type Result = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

const SLOWEST_FILES = 10;
const DOTS_PER_LINE = 80;
const HELD_CHARACTERS_MAX = 20_000;
const SUMMARY = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;
const RUNNER_FRAMES = /\n +at .*node:(internal\/test_runner|async_hooks)[^)\n]*\)?/g;

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
const indented = (text: string): string => text.replace(/^/gm, "    ");

/** `failures` prints a dot for each file that passes, `files` a line, and `tests` a line for each of its tests too. */
export type Detail = "failures" | "files" | "tests";

/** Prints the progress, and each skipped or failed test. Ends with the failures and the counts. */
export class TestReport {
  readonly #detail: Detail;
  readonly #counts = { passed: 0, failed: 0, skipped: 0 };
  readonly #files: { name: string; ms: number }[] = [];
  readonly #failures: string[] = [];
  /** The results of the current file. They arrive before that of the file itself. */
  #results: Result[] = [];
  #dotsInLine = 0;
  /** What the tests have printed, such as expected warnings. The quick run shows it only after a failure. */
  #heldOutput = "";

  constructor(detail: Detail) {
    this.#detail = detail;
  }

  add(event: TestEvent): void {
    if (event.type === "test:stdout" || event.type === "test:stderr") this.#addOutput(event.data.message);
    else if (event.type === "test:diagnostic" && !SUMMARY.test(event.data.message))
      this.#addOutput(`ℹ ${event.data.message}\n`);
    else if (event.type !== "test:pass" && event.type !== "test:fail") return;
    else if (event.data.nesting > 0) this.#results.push(event);
    else this.#endFile(event);
  }

  /** Returns whether tests ran, and all of them passed. */
  end(elapsedMs: number): boolean {
    const { passed, failed, skipped } = this.#counts;
    const slowest = this.#detail === "failures" ? [] : this.#files.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST_FILES);
    this.#endDots();
    console.log(`\nThe run took ${seconds(elapsedMs)}.${slowest.length > 0 ? " The slowest files:" : ""}`);
    for (const { name, ms } of slowest) console.log(`${seconds(ms).padStart(10)}  ${name}`);
    if (failed > 0 && this.#heldOutput !== "")
      console.log(`\nThe tests printed:\n${indented(this.#heldOutput.trimEnd())}`);
    for (const failure of this.#failures) console.log(`\n${failure}`);
    console.log(`\n${passed} passed, ${failed} failed, ${skipped} skipped`);
    return failed === 0 && passed + skipped > 0;
  }

  #endFile(file: Result): void {
    const { name, details } = file.data;
    const results = this.#results.splice(0);
    this.#files.push({ name, ms: details.duration_ms });
    if (
      this.#detail === "failures" &&
      file.type === "test:pass" &&
      results.every(({ data }) => data.skip === undefined)
    )
      this.#addDot();
    else {
      this.#endDots();
      console.log(`${file.type === "test:pass" ? "✔" : "✖"} ${name} (${seconds(details.duration_ms)})`);
    }
    for (const result of results) this.#addTest(name, result);
    if (file.type === "test:fail") this.#addFailure(name, file.data.details.error);
  }

  #addDot(): void {
    process.stdout.write(".");
    if (++this.#dotsInLine === DOTS_PER_LINE) this.#endDots();
  }

  #endDots(): void {
    if (this.#dotsInLine > 0) console.log();
    this.#dotsInLine = 0;
  }

  #addOutput(text: string): void {
    if (this.#detail === "failures") this.#heldOutput = (this.#heldOutput + text).slice(-HELD_CHARACTERS_MAX);
    else process.stdout.write(text);
  }

  #addTest(file: string, { type, data }: Result): void {
    if (type === "test:fail") {
      console.log(`  ✖ ${data.name}\n${indented(data.details.error.message.split("\n")[0] ?? "")}`);
      this.#addFailure(`${file}: ${data.name}`, data.details.error);
    } else if (data.skip !== undefined) {
      this.#counts.skipped += 1;
      console.log(`  - ${data.name} (skipped${data.skip === true ? "" : `: ${data.skip}`})`);
    } else {
      this.#counts.passed += 1;
      if (this.#detail === "tests") console.log(`  ✔ ${data.name} (${Math.round(data.details.duration_ms)} ms)`);
    }
  }

  #addFailure(title: string, error: Error): void {
    // The failed subtest has been reported with its own error.
    if ("failureType" in error && error.failureType === "subtestsFailed" && this.#counts.failed > 0) return;
    this.#counts.failed += 1;
    this.#failures.push(
      `✖ ${title}\n` +
        `${indented(inspect(error.cause instanceof Object ? error.cause : error).replace(RUNNER_FRAMES, ""))}`,
    );
  }
}
