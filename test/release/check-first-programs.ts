/** Runs the README's first programs with each kind of installation. `npm run release` makes the installations. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { freePortBase } from "../support/dev-ports.ts";
import { temporaryFolder } from "../support/direct-files.ts";

const { installations, python } = JSON.parse(process.argv[2] ?? "") as {
  /** By their names: the command `quire`, and a project with the package `quiremq`. */
  installations: Record<string, { quire: string; project: string }>;
  /** An interpreter that has the wheel. */
  python: string;
};
const TIMEOUT_MS = 300_000;

function programOf(language: string, port: number): string {
  const [, program] =
    new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, "ms").exec(readFileSync("README.md", "utf8")) ?? [];
  assert.ok(program !== undefined, `the README has no program in ${language}`);
  return program.replace("localhost:9701", `localhost:${port}`);
}

for (const [name, { quire, project }] of Object.entries(installations)) {
  test(`${name}: quire dev serves the README's programs in JavaScript and Python`, async (context) => {
    const port = await freePortBase();
    const cwd = await temporaryFolder(context);
    const options = { cwd, env: { PATH: process.env["PATH"], HOME: cwd }, timeout: TIMEOUT_MS };
    /** Waits for the first output of a program that runs until it is stopped. It must then end with 0. */
    const whileRunning = async (program: string, args: string[], use: (output: string) => Promise<void> | void) => {
      const child = spawn(program, args, { ...options, stdio: ["ignore", "pipe", "inherit"] });
      const exit = once(child, "exit");
      try {
        await use(String(await Promise.race([once(child.stdout, "data"), exit])));
      } finally {
        child.kill();
        await exit;
      }
      assert.equal(child.exitCode, 0);
    };

    await whileRunning(quire, ["dev", "--json", `--port-base=${port}`], async () => {
      const first = join(project, "first.mjs");
      writeFileSync(first, programOf("js", port));
      const { stdout } = await promisify(execFile)(process.execPath, [first], options);
      assert.equal(stdout, "customer-7 { id: 1, sum: 90 }\n");
      await whileRunning(python, ["-u", "-c", programOf("python", port)], (output) => {
        assert.match(output, /^\{'id': 1, 'sum': 90\}/);
      });
    });
  });
}
