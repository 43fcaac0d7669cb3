import assert from "node:assert/strict";
import { test } from "node:test";
import { type StepLog, StepWriter } from "../../../../../src/protocols/mqtt/service/coordinator/step-writer.js";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.js";
import { FakeClock, settle } from "../../../../support/fake-clock.js";

function setUp() {
  const ending = new AbortController();
  const replica = {
    serving: true,
    term: 1,
    entries: 0,
    propose(_entry: unknown, done: (outcome: object) => void) {
      this.entries += 1;
      done({});
    },
  };
  const routing = { clock: new FakeClock(), time: { now: () => ({ earliestMs: 0, latestMs: 0 }) } };
  const log = { replica, state: { results: [] }, signal: ending.signal, failed: () => ending.abort(new Error("lost")) };
  return { replica, writer: new StepWriter(routing as unknown as MqttRouting, log as unknown as StepLog) };
}

test("no entry is proposed while the state is read in slices", async () => {
  const { replica, writer } = setUp();
  const entries = await writer.whileUnchanged(async () => {
    writer.write({ kind: "confirm" });
    await settle();
    return replica.entries;
  });
  await settle();
  assert.deepEqual([entries, replica.entries], [1, 2]);
});

test("a read fails if the term ends meanwhile", async () => {
  const { replica, writer } = setUp();
  await assert.rejects(
    writer.whileUnchanged(async () => replica.term++),
    /lost/,
  );
});
