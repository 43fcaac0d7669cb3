import assert from "node:assert/strict";
import { test } from "node:test";
import { LoginThrottle } from "../../../../src/console/api/login/login-throttle.ts";
import { FakeClock } from "../../../support/fake-clock.ts";

test("failures slow one IPv4 address or one IPv6 network, and a success forgives only itself", () => {
  const clock = new FakeClock();
  const throttle = new LoginThrottle(clock);
  for (let count = 1; count <= 5; count++)
    assert.deepEqual([throttle.attempt("192.0.2.1"), throttle.attempt(`2001:db8::${count}`)], [0, 0]);
  const waits = ["192.0.2.1", "192.0.2.2", "2001:db8:0:0:a:b:c:d", "2001:db8:0:1::1"].map((address) =>
    throttle.attempt(address),
  );
  assert.deepEqual(waits, [10_000, 0, 10_000, 0]);
  clock.advance(10_000);
  assert.equal(throttle.attempt("192.0.2.1"), 0);
  throttle.forgive("192.0.2.1");
  assert.deepEqual([throttle.attempt("192.0.2.1"), throttle.attempt("192.0.2.1")], [0, 10_000]);
});
