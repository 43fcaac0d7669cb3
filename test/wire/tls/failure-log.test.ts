import assert from "node:assert/strict";
import { test } from "node:test";
import { limitFailureLog } from "../../../src/wire/tls/failure-log.ts";
import { FakeClock } from "../../support/fake-clock.ts";

test("a failure is logged once a minute, a minute has at most 20 lines, and the next line counts the others", () => {
  const [clock, lines] = [new FakeClock(), [] as object[]];
  const report = limitFailureLog(clock, (fields) => lines.push(fields));
  for (let count = 0; count < 3; count++) report("a", "expired");
  assert.deepEqual(lines, [{ address: "a", why: "expired" }]);
  for (let host = 0; host < 100; host++) report(`b${host}`, "expired");
  assert.equal(lines.length, 20);
  clock.advance(60_000);
  report("a", "expired");
  assert.deepEqual(lines.slice(20), [{ address: "a", why: "expired", omitted: 81 }]);
});
