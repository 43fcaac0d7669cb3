import type { TestContext } from "node:test";
import { runCommandLine } from "../../../src/cli/command-line/run-command-line.ts";

/** Runs a command line in this process. Only for commands that end before they connect to a cluster. */
export async function ran(
  context: TestContext,
  args: readonly string[],
): Promise<{ code: unknown; stdout: string; stderr: string }> {
  const stdout = context.mock.method(console, "log", () => {});
  const stderr = context.mock.method(console, "error", () => {});
  // After a failed test, the test runner has set its own exit code.
  const codeOfTests = process.exitCode;
  process.exitCode = 0;
  try {
    await runCommandLine(args);
    const written = (console: typeof stdout): string =>
      console.mock.calls.map((call) => `${call.arguments.join(" ")}\n`).join("");
    return { code: process.exitCode, stdout: written(stdout), stderr: written(stderr) };
  } finally {
    process.exitCode = codeOfTests;
    stdout.mock.restore();
    stderr.mock.restore();
  }
}
