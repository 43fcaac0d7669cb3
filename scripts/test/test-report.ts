import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

type Result = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

const SLOWEST_FILES = 10;
const SUMMARY = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;
const RUNNER_FRAMES = /\n +at .*node:(internal\/test_runner|async_hooks)[^)\n]*\)?/g;

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
const indented = (text: string): string => text.replace(/^/gm, "    ");

/** Prints a line for each file, and its skipped and failed tests. Ends with the slowest files, the failures and the counts. */
export class TestReport {
  readonly #namesEachTest: boolean;
  readonly #counts = { passed: 0, failed: 0, skipped: 0 };
  readonly #files: { name: string; ms: number }[] = [];
  readonly #failures: string[] = [];
  /** The results of the current file. They arrive before that of the file itself. */
  #results: Result[] = [];

  constructor({ namesEachTest }: { namesEachTest: boolean }) {
    this.#namesEachTest = namesEachTest;
  }

  add(event: TestEvent): void {
    if (event.type === "test:stdout" || event.type === "test:stderr") process.stdout.write(event.data.message);
    else if (event.type === "test:diagnostic" && !SUMMARY.test(event.data.message)) console.log(`ℹ ${event.data.message}`);
    else if (event.type !== "test:pass" && event.type !== "test:fail") return;
    else if (event.data.nesting > 0) this.#results.push(event);
    else this.#endFile(event);
  }

  /** Returns whether tests ran, and all of them passed. */
  end(elapsedMs: number): boolean {
    const { passed, failed, skipped } = this.#counts;
    console.log(`\nThe run took ${seconds(elapsedMs)}. The slowest files:`);
    for (const { name, ms } of this.#files.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST_FILES)) console.log(`${seconds(ms).padStart(10)}  ${name}`);
    for (const failure of this.#failures) console.log(`\n${failure}`);
    console.log(`\n${passed} passed, ${failed} failed, ${skipped} skipped`);
    return failed === 0 && passed + skipped > 0;
  }

  #endFile(file: Result): void {
    const { name, details } = file.data;
    const results = this.#results.splice(0);
    this.#files.push({ name, ms: details.duration_ms });
    console.log(`${file.type === "test:pass" ? "✔" : "✖"} ${name} (${seconds(details.duration_ms)})`);
    for (const result of results) this.#addTest(name, result);
    if (file.type === "test:fail") this.#addFailure(name, file.data.details.error);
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
      if (this.#namesEachTest) console.log(`  ✔ ${data.name} (${Math.round(data.details.duration_ms)} ms)`);
    }
  }

  #addFailure(title: string, error: Error): void {
    // The failed subtest has been reported with its own error.
    if ("failureType" in error && error.failureType === "subtestsFailed" && this.#counts.failed > 0) return;
    this.#counts.failed += 1;
    this.#failures.push(`✖ ${title}\n${indented(inspect(error.cause instanceof Object ? error.cause : error).replace(RUNNER_FRAMES, ""))}`);
  }
}
