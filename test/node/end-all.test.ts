import assert from "node:assert/strict";
import { test } from "node:test";
import { endAll } from "../../src/node/end-all.ts";

test("a step that fails does not prevent the next steps, and the first error is thrown", async () => {
  const ended: string[] = [];
  const steps = [
    () => ended.push("server"),
    () => {
      throw new Error("links");
    },
    async () => Promise.reject(new Error("replicas")),
    async () => ended.push("disk"),
  ];
  await assert.rejects(endAll(steps), { message: "links" });
  assert.deepEqual(ended, ["server", "disk"]);
  await endAll([]);
});
