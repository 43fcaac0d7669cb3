import assert from "node:assert/strict";
import { test } from "node:test";
import { limits, MIB } from "../../src/base/limits.ts";
import { recordCodec } from "../../src/node/record-codec.ts";
import { batchOf } from "../support/batches.ts";

test("a large body is laid out with a pause after each slice", async () => {
  const { body } = batchOf(new Array(8).fill("x".repeat(MIB / 2)));
  let pauses = 0;
  const layout = await recordCodec.layoutInSlices(body, 8, async () => {
    pauses += 1;
  });
  assert.deepEqual([layout, pauses], [recordCodec.layout(body, 8), 4]);
});

test("a record that no worker could receive makes its batch unreadable", () => {
  assert.throws(() => recordCodec.layout(batchOf(["x", "x".repeat(limits.batchBytes)]).body, 2), {
    reason: "CORRUPT_BATCH",
    message: /limit of 2097152/,
  });
});
