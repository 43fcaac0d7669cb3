import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { QUIRE } from "../support/run-quire.ts";

/** Removes a method that older releases of Node do not have. */
const OLD_NODE = ["--import", "data:text/javascript,delete Map.prototype.getOrInsert"];
const SENTENCE = `Quire needs Node 26 or later; this is Node ${process.versions.node}`;

const runInOldNode = (...args: string[]) => spawnSync(process.execPath, [...OLD_NODE, ...args], { encoding: "utf8" });

test("the command refuses a Node that is too old in one line", () => {
  const { status, stderr } = runInOldNode(QUIRE, "--version");
  assert.deepEqual(
    [status, stderr],
    [
      1,
      `${SENTENCE}
`,
    ],
  );
});

test("each entry point refuses a Node that is too old, through `import` and through `require`", () => {
  for (const entry of ["quiremq", "quiremq/testing", "quiremq/outbox", "quiremq/fastify", "quiremq/nestjs"]) {
    for (const load of ["import", "require"])
      assert.ok(
        runInOldNode("--eval", `${load}("${entry}")`).stderr.includes(`Error: ${SENTENCE}
`),
        entry,
      );
  }
});
