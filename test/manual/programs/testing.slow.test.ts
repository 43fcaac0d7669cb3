import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Guide } from "../../support/guide.ts";
import { setUp } from "./set-up.ts";

const guide = new Guide("docs/build/testing.md");

test("the first test passes with node --test", async (t) => {
  const project = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(project, { recursive: true, force: true }));
  mkdirSync(join(project, "node_modules"));
  symlinkSync(process.cwd(), join(project, "node_modules", "quiremq"), "junction");
  for (const file of ["billing.mjs", "billing.test.mjs"]) writeFileSync(join(project, file), guide.take(`// ${file}`));

  // With this variable, the child would report to the runner of this test.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const args = ["--test", "--test-reporter=tap"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project, env });

  assert.match(stdout, /^ok 1 - an order is charged/m);
});

test("a send without a quorum times out while the clock advances", async (t) => {
  const { cluster, run } = await setUp(t, guide, ["orders"], { brokers: 3 });
  cluster.kill(2);
  cluster.kill(3);
  await run("assert.rejects", { assert, cluster });
});

test("a promise waits for a handler that does real I/O", async (t) => {
  const { noted, note, run } = await setUp(t, guide, ["orders"]);
  await run("const saved", { database: { save: (order: unknown) => sleep(10, order).then(note) } });
  assert.deepEqual(noted, [{ id: 7 }]);
});

test("every program of the page has run", () => guide.assertAllRun());
