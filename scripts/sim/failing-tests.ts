import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { locatedFiles, ROOT, testFilesIn, writeProgram } from "../test/group-program.ts";

/** A mistake may stop a test from ever ending. No test that is left to find a mistake takes nearly as long. */
const TIMEOUT_MS_PER_FILE = 240_000;

/** Runs the tests whose path begins with `part`, until one fails. Returns whether one did. */
export async function failsTests(part: string, environment = {}): Promise<boolean> {
  const files = testFilesIn(ROOT).filter((file) => file.startsWith(part));
  if (files.length === 0) throw new Error(`there is no test ${part}`);
  // A test that is killed cannot remove its files.
  const scratch = mkdtempSync(join(tmpdir(), "quire-mutant-"));
  try {
    const group = { files: locatedFiles(ROOT, files), timeoutMsPerFile: TIMEOUT_MS_PER_FILE };
    const tests = spawn(process.execPath, ["--test-reporter=tap", writeProgram(scratch, group)], {
      env: { ...process.env, ...environment, TMPDIR: scratch },
      stdio: ["ignore", "pipe", "ignore"],
      // Also ends a process that is stuck in a loop.
      timeout: 1.5 * TIMEOUT_MS_PER_FILE,
    });
    createInterface({ input: tests.stdout }).on("line", (line) => {
      if (/^\s*not ok /.test(line)) tests.kill("SIGKILL");
    });
    const [code] = await once(tests, "exit");
    return code !== 0;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
