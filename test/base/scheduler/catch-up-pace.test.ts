import assert from "node:assert/strict";
import { test } from "node:test";
import { CatchUpPace } from "../../../src/base/scheduler/catch-up-pace.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

test("paced reads wait for their bytes and for a turn, and appear in the accounts", async () => {
  const clock = new FakeClock();
  const scheduler = new Scheduler(clock);
  const lane = scheduler.background("catch-up");
  const pace = new CatchUpPace({ clock, lane, lowest: () => 1, throttle: () => 1_000, savedMsMax: 0 });
  const begun: boolean[] = [];
  scheduler.client("bulk", "1").run(() => clock.stall(10));
  for (const _ of [1, 2]) {
    pace.whenAllowed((wasPaced) => {
      begun.push(wasPaced);
      pace.count(100);
    });
  }
  assert.equal(begun.length, 0, "the client has used up the slice");
  await settle();
  clock.advance(99);
  assert.deepEqual(begun, [false]);
  clock.advance(1);
  assert.deepEqual(begun, [false, true]);
  const { work, waitedMs } = new Map(scheduler.loads().background).get("catch-up") ?? {};
  assert.deepEqual({ work, waitedMs }, { work: 2, waitedMs: 100 });
});
