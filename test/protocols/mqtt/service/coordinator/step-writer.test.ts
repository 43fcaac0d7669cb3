import assert from "node:assert/strict";
import { test } from "node:test";
import { STEP_ROUND_MS_MAX, StepRounds } from "../../../../../src/protocols/mqtt/service/coordinator/step-rounds.js";
import { type StepLog, StepWriter } from "../../../../../src/protocols/mqtt/service/coordinator/step-writer.js";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.js";
import { FakeClock, settle } from "../../../../support/fake-clock.js";

interface Shared {
  readonly clock: FakeClock;
  readonly rounds: StepRounds;
  readonly isInstant: boolean;
}

function setUp({ clock = new FakeClock(), rounds = new StepRounds(clock), isInstant = true }: Partial<Shared> = {}) {
  const ending = new AbortController();
  const replica = {
    serving: true,
    term: 1,
    entries: 0,
    commit() {},
    propose(_entry: unknown, done: (outcome: object) => void) {
      this.entries += 1;
      this.commit = () => done({});
      if (isInstant) this.commit();
    },
  };
  const completed: number[] = [];
  const routing = { clock, time: { now: () => ({ earliestMs: 0, latestMs: 0 }) } };
  const log = {
    replica,
    rounds,
    state: { results: [] },
    completing: (steps: readonly unknown[]) => completed.push(steps.length),
    signal: ending.signal,
    failed: () => ending.abort(new Error("lost")),
  };
  return { replica, completed, writer: new StepWriter(routing as unknown as MqttRouting, log as unknown as StepLog) };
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

test("an entry takes no further steps while earlier ones wait for the next entry", async () => {
  const { replica, completed, writer } = setUp();
  for (const length of [300_000, 1, 1]) writer.write({ kind: "delete", clientId: "a".repeat(length) });
  await settle();
  assert.deepEqual([replica.entries, completed], [2, [2]]);
});

for (const end of ["commits", "stalls"]) {
  test(`a busy coordinator waits for another that ${end}, and a quiet one does not`, async () => {
    const clock = new FakeClock();
    const shared = { clock, rounds: new StepRounds(clock) };
    const [slow, busy, quiet] = [setUp({ ...shared, isInstant: false }), setUp(shared), setUp(shared)];
    const write = (steps: number, ...coordinators: (typeof slow)[]): Promise<void> => {
      for (const { writer } of coordinators) for (let at = 0; at < steps; at++) writer.write({ kind: "confirm" });
      return settle();
    };
    await write(3, slow, busy);
    await write(2, quiet);
    slow.replica.commit();
    await write(1, slow);
    await write(1, busy, quiet);
    assert.deepEqual([busy.replica.entries, quiet.replica.entries], [1, 2]);
    if (end === "commits") slow.replica.commit();
    else clock.advance(STEP_ROUND_MS_MAX);
    await settle();
    assert.equal(busy.replica.entries, 2);
  });
}
