import assert from "node:assert/strict";
import { test } from "node:test";
import { CompressedBatch } from "../../../../../src/core/broker/queues/leader/job-batch.js";
import { frame } from "../../../../support/frames.js";

test("a cached compressed batch has its bytes, and keeps no more memory alive than it counts", () => {
  for (const index of [1, 3]) {
    const read = frame({ index, baseOffset: 0, versions: "mixed" });
    const cached = new CompressedBatch(read);
    assert.deepEqual(cached.frame, read);
    assert.ok(cached.frame.body.buffer.byteLength <= cached.bytes);
  }
});
