/** Finds and runs the programs that the checks need. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { WAIT_MS_MAX } from "../../support/until.ts";

export interface Result {
  readonly code: number | string;
  readonly stdout: string;
  /** Standard output and standard error. */
  readonly output: string;
}

interface RunOptions {
  readonly input?: string;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export const pathOf = (program: string): string | undefined =>
  (process.env["PATH"] ?? "")
    .split(":")
    .map((folder) => join(folder, program))
    .find((path) => existsSync(path));

/** The reason to skip a check that needs these programs; false if the machine has them. */
export function lacks(...programs: readonly string[]): string | false {
  const missing = programs.filter((program) => pathOf(program) === undefined);
  return missing.length > 0 && `needs ${missing.join(", ")}`;
}

export function attempt(
  [program = "", ...args]: readonly string[],
  { input, cwd, env }: RunOptions = {},
): Promise<Result> {
  const child = spawn(program, args, { cwd, env: { ...process.env, ...env } });
  const written = { stdout: "", output: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    written.stdout += text;
    written.output += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    written.output += text;
  });
  // A program may end before it has read its input.
  child.stdin.on("error", () => {}).end(input);
  return new Promise((resolve, reject) =>
    child.once("error", reject).once("close", (code, signal) => resolve({ code: code ?? signal ?? "", ...written })),
  );
}

/** Returns the standard output of a command that must succeed. */
export async function run(command: readonly string[], options?: RunOptions): Promise<string> {
  const { code, stdout, output } = await attempt(command, options);
  assert.equal(code, 0, `${command.join(" ")} ended with ${code}:\n${output}`);
  return stdout;
}

/** Like `until`, for conditions that start processes or ask servers: it pauses longer, and an error counts as false. */
export async function eventually(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const endMs = performance.now() + WAIT_MS_MAX;
  let cause: unknown;
  for (; performance.now() < endMs; await sleep(250)) {
    try {
      if (await condition()) return;
    } catch (thrown) {
      cause = thrown;
    }
  }
  throw new Error(`this did not happen within ${WAIT_MS_MAX / 1_000} s: ${what}`, { cause });
}
