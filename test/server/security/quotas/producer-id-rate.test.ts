import assert from "node:assert/strict";
import { test } from "node:test";
import type { CallContext } from "../../../../src/base/call-context.ts";
import { limits } from "../../../../src/base/limits.ts";
import { ProducerIdRate } from "../../../../src/server/security/quotas/producer-id-rate.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { refusal } from "../../../support/refusals.ts";

const callOf = (principal: string): CallContext =>
  ({ caller: { principal }, permissions: {}, forwarded: false }) as CallContext;

test("a user who asks for too many producer ids waits and is then refused, and other users do not wait", async () => {
  const clock = new FakeClock();
  const rate = new ProducerIdRate(clock);
  await rate.take(callOf("eve"), limits.producerIdsPerSecond);
  const delayed = rate.take(callOf("eve"), limits.producerIdsPerSecond);
  await refusal("THROTTLED", () => rate.take(callOf("eve")));
  await rate.take(callOf("ada"));
  assert.equal(clock.timers, 1);
  clock.advance(2_000);
  await delayed;
  await rate.take(callOf("eve"));
});
