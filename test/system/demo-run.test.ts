import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { runDemo } from "../../scripts/demo/run-demo.ts";

test("all acknowledged lines survive the death of two brokers, unchanged and in order for each key", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-demo-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const lines = Array.from({ length: 1_500 }, (_, number) =>
    Buffer.from(number % 100 === 0 ? "" : `line ${number} \u00e4 ${"x".repeat(number % 300)}`),
  );
  const messages: string[] = [];
  const result = await runDemo({ lines, folder, sendForMs: 3_000, printMessage: (text) => messages.push(text) });
  assert.deepEqual(result.differences, [], messages.join("\n"));
  assert.deepEqual([result.sent, result.acknowledged, result.refused], [1_500, 1_500, 0]);
  assert.ok(result.readersAgree, "both readers got the same lines");
  assert.equal(new Set(result.kills.map((kill) => kill.nodeId)).size, 2, "two different brokers were killed");
});
