import assert from "node:assert/strict";
import { test } from "node:test";
import { SessionTimer } from "../../../../src/core/broker/groups/session-timer.ts";
import { FakeClock } from "../../../support/fake-clock.ts";

test("frequent calls for a session that is about to end do not postpone its check", () => {
  const clock = new FakeClock();
  const dueMs = clock.monotonicMs() + 10;
  let checks = 0;
  const timer = new SessionTimer(clock, () => {
    checks += 1;
    return Number.POSITIVE_INFINITY;
  });
  for (let count = 0; count < 8; count++) {
    timer.arm(dueMs);
    clock.advance(10);
  }
  assert.equal(checks, 1);
});
