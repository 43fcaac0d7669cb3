import assert from "node:assert/strict";
import { test } from "node:test";
import { HandshakePacer } from "../../../src/wire/tls/handshake-pacer.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

test("a flood of handshakes gets a fifth of the time after a first burst, in the order of arrival", async () => {
  const clock = new FakeClock(0);
  const pacer = new HandshakePacer(clock);
  const started: number[] = [];
  for (let index = 0; index < 1_000; index++) {
    pacer.add(() => {
      started.push(index);
      // Node computes in the tick after the start.
      process.nextTick(() => clock.stall(1));
    });
  }
  while (clock.monotonicMs() < 1_000) {
    await settle();
    if (clock.timers > 0) clock.advance(1);
  }
  assert.ok(started.length >= 245 && started.length <= 255, `${started.length} handshakes have started`);
  assert.deepEqual(started, [...started.keys()]);
});

test("other work runs between two handshakes, and a removed one does not start", async () => {
  const pacer = new HandshakePacer(new FakeClock());
  const events: string[] = [];
  const removed = (): number => events.push("removed");
  pacer.add(() => setImmediate(() => events.push("other")) && events.push("first"));
  pacer.add(removed);
  pacer.add(() => events.push("second"));
  pacer.remove(removed);
  await settle();
  assert.deepEqual(events, ["first", "other", "second"]);
});

test("a very long queue starts its newest handshakes, whose clients have not given up", async () => {
  const pacer = new HandshakePacer(new FakeClock());
  const started: number[] = [];
  for (let index = 0; index < 1_002; index++) pacer.add(() => started.push(index));
  while (pacer.waiting > 0) await settle();
  assert.deepEqual(started.slice(0, 4), [1_001, 1_000, 0, 1]);
});
