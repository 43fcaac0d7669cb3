import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { AttemptTimeout } from "../../../src/client/transaction/attempt-timeout.ts";

test("the timeout grows with slow and large attempts, and returns to one second", () => {
  const timeout = new AttemptTimeout();
  assert.deepEqual([timeout.forBytes(0), timeout.forBytes(20 * MIB)], [1_000, 4_000]);
  timeout.ended(1_000);
  assert.equal(timeout.forBytes(0), 4_000);
  timeout.ended(60_000);
  assert.equal(timeout.forBytes(0), 8_000);
  for (let attempt = 0; attempt < 20; attempt++) timeout.ended(5);
  assert.equal(timeout.forBytes(0), 1_000);
});

test("an attempt with more than 500 partitions gets more than a second from the start", () => {
  const timeout = new AttemptTimeout();
  assert.deepEqual(
    [0, 500, 501, 10_000].map((count) => timeout.forPartitions(count)),
    [1_000, 1_000, 2_000, 32_000],
  );
  assert.equal(timeout.forPartitions(10_000, 4_000), 4_000);
});

test("a quota extends the timeout as far as deadlines and coordinators allow, until attempts are fast again", () => {
  const timeout = new AttemptTimeout();
  timeout.throttled(8_000);
  assert.deepEqual([timeout.forBytes(0), timeout.forBytes(0, 15_000)], [32_000, 16_000]);
  timeout.throttled(512_000);
  assert.equal(timeout.forBytes(0), 512_000);
  for (let attempt = 0; attempt < 60; attempt++) timeout.ended(5);
  assert.equal(timeout.forBytes(0), 1_000);
});

test("an unanswered attempt extends the timeout only if its size can be the cause", () => {
  const timeout = new AttemptTimeout();
  timeout.unanswered({ timeoutMs: 8_000, bytes: 10_000 });
  timeout.unanswered({ timeoutMs: 1_000, bytes: 3_000_000 });
  assert.equal(timeout.forBytes(0), 1_000);
  timeout.unanswered({ timeoutMs: 8_000, bytes: 3_000_000 });
  assert.equal(timeout.forBytes(0), 32_000);
});
