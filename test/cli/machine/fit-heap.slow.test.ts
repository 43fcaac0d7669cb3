import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { fastClientFlags } from "../../../src/base/heap/buffer-flags.ts";
import { V8_THREADS_MAX } from "../../../src/base/heap/heap-plan.ts";
import { measureMachine } from "../../../src/node/machine-size.ts";
import { QUIRE } from "../../support/run-quire.ts";

const canRestart = process.platform !== "win32";

/** Runs a broker until it serves, stops it with SIGTERM, and returns its line about the heap. */
async function heapLine(context: TestContext, nodeOptions: string, flags: string[]): Promise<Record<string, unknown>> {
  const folder = mkdtempSync(join(tmpdir(), "quire-heap-"));
  const addresses = ["--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0", "--http-listen", "off"];
  const child = spawn(process.execPath, [QUIRE, "server", "--data-folder", folder, ...addresses, ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, NODE_OPTIONS: nodeOptions, UV_THREADPOOL_SIZE: undefined },
  });
  context.after(() => {
    child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });
  const exit = once(child, "exit");
  const lines: Record<string, unknown>[] = [];
  for await (const text of createInterface({ input: child.stdout })) {
    lines.push(JSON.parse(text));
    if (text.includes('"msg":"serving"')) child.kill("SIGTERM");
  }
  assert.deepEqual(await exit, [0, null]);
  const [line, ...others] = lines.filter(({ msg }) => msg === "sized the heap");
  assert.ok(line !== undefined && others.length === 0);
  return line;
}

test("a plain broker sizes its heap in the process that was started, keeps the user's limit, and logs the result", async (context) => {
  const line = await heapLine(context, "--max-old-space-size=200", ["--memory-bytes", "256MiB"]);
  assert.equal(line["memoryMib"], 256);
  if (canRestart) assert.deepEqual([line["heapMibMax"], line["threads"]], [200 + 3 * 4, 16]);
  else assert.deepEqual([line["nodeFlags"], line["threads"]], ["--max-old-space-size=200", 4]);
});

test("with the options that quire config prints, a broker has its planned heap", async (context) => {
  const flags = ["--memory-bytes", "1GiB"];
  const nodeOptions = execFileSync(process.execPath, [QUIRE, "config", "--node-options", ...flags], {
    encoding: "utf8",
    env: { ...process.env, NODE_OPTIONS: "" },
  });
  const line = await heapLine(context, nodeOptions.trim(), flags);
  assert.equal(line["heapMibMax"], 696 + 3 * 16);
  assert.equal(String(line["nodeFlags"]).includes("--v8-pool-size"), measureMachine().cores < V8_THREADS_MAX + 1);
});

test("a broker's sizes do not replace the heap limit of a thread, and its small buffers keep 8 KiB alive", () => {
  const program = join(import.meta.dirname, "fit-heap-program.ts");
  const flags = ["--max-semi-space-size=32", "--max-old-space-size=900"];
  assert.equal(execFileSync(process.execPath, [...flags, program], { encoding: "utf8" }), "[106,8]\n");
});

test("V8 enlarges the space for new objects only when the broker has seen frequent collections", () => {
  const program = join(import.meta.dirname, "young-growth-program.ts");
  const flags = ["--expose-gc", "--max-semi-space-size=32"];
  const output = execFileSync(process.execPath, [...flags, program], { encoding: "utf8" });
  const [atStart, afterRare, afterFrequent] = JSON.parse(output);
  assert.ok(afterRare === atStart && afterFrequent > afterRare, output);
});

test("this version of Node knows the flags for fast clients", () => {
  assert.equal(execFileSync(process.execPath, [...fastClientFlags, "--print", "1 + 1"], { encoding: "utf8" }), "2\n");
});
