import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { mqttLimits } from "../../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { inWindow } from "../../../../../src/protocols/mqtt/service/host/in-window.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

function scene() {
  const clock = new FakeClock();
  const routing = { clock, scheduler: new Scheduler(clock) };
  const begun: string[] = [];
  const change = (name: string, isDown: boolean, signal?: AbortSignal): Promise<never> =>
    inWindow(routing, { call: {}, line: { isDown }, ...(signal && { signal }) }, () => {
      begun.push(name);
      return new Promise(() => {});
    });
  const pass = async (steps: number, ms: number): Promise<void> => {
    for (let step = 0; step < steps; step++) {
      clock.advance(ms);
      await setImmediate();
    }
  };
  return { begun, change, pass };
}

test("the clients of a coordinator that is out of reach hold up no others", async () => {
  const { begun, change, pass } = scene();
  for (let count = 0; count < 3_000; count++) void change("stuck", true);
  void change("healthy", false);
  await pass(50, 0);
  assert.equal(begun.at(-1), "healthy");
});

test("a CONNECT that waits for the window ends with its connection or its time limit, and never begins", async () => {
  const { begun, change, pass } = scene();
  for (let count = 0; count < 8_000; count++) void change("slow", false);
  const leaving = new AbortController();
  const left = assert.rejects(change("left", false, leaving.signal), /gone/);
  const late = assert.rejects(change("late", false, new AbortController().signal), { reason: "THROTTLED" });
  leaving.abort(new Error("gone"));
  await left;
  await pass(mqttLimits.requestMs / 100, 100);
  await late;
  await pass(200, 100);
  assert.deepEqual([begun.length, new Set(begun).size], [8_000, 1]);
});
