import assert from "node:assert/strict";
import { test } from "node:test";
import {
  CoordinatorWriter,
  newStepRounds,
  type StepLog,
  type StepRounds,
} from "../../../../../src/protocols/mqtt/service/coordinator/coordinator-writer.ts";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";

interface Shared {
  readonly clock: FakeClock;
  readonly rounds: StepRounds;
  readonly isInstant: boolean;
}

function setUp({ clock = new FakeClock(), rounds = newStepRounds(clock), isInstant = true }: Partial<Shared> = {}) {
  const ending = new AbortController();
  const replica = {
    isLed: true,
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
    leadership: replica,
    rounds,
    state: { results: [] },
    completing: (steps: readonly unknown[]) => completed.push(steps.length),
    signal: ending.signal,
    failed: () => ending.abort(new Error("lost")),
  };
  return {
    replica,
    completed,
    writer: new CoordinatorWriter(routing as unknown as MqttRouting, log as unknown as StepLog),
  };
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
    writer.whileUnchanged(async () => Object.assign(replica, { isLed: false })),
    /lost/,
  );
});

test("an entry takes no further steps while earlier ones wait for the next entry", async () => {
  const { replica, completed, writer } = setUp();
  for (const length of [300_000, 1, 1]) writer.write({ kind: "delete", clientId: "a".repeat(length) });
  await settle();
  assert.deepEqual([replica.entries, completed], [2, [2]]);
});

type Coordinator = ReturnType<typeof setUp>;

function write(steps: number, ...coordinators: Coordinator[]): Promise<void> {
  for (const { writer } of coordinators) for (let at = 0; at < steps; at++) writer.write({ kind: "confirm" });
  return settle();
}

/** Returns three coordinators of a broker. `other` has an entry in a round, and `busy` has commits of 5 ms. */
async function duringRound(otherCommitMs: number) {
  const clock = new FakeClock();
  const shared = { clock, rounds: newStepRounds(clock), isInstant: false };
  const [other, busy, quiet] = [setUp(shared), setUp(shared), setUp(shared)];
  await write(3, other, busy);
  await write(2, quiet);
  clock.advance(5);
  for (const { replica } of [busy, quiet]) replica.commit();
  clock.advance(otherCommitMs - 5);
  other.replica.commit();
  await write(1, other);
  await write(1, busy, quiet);
  return { clock, other, busy, quiet };
}

test("a busy coordinator waits for the commit of another, and a quiet one does not", async () => {
  const { other, busy, quiet } = await duringRound(5);
  assert.deepEqual([busy.replica.entries, quiet.replica.entries], [1, 2]);
  other.replica.commit();
  await settle();
  assert.equal(busy.replica.entries, 2);
});

test("a coordinator that stalls holds another back for at most two of that one's commits", async () => {
  const { clock, busy } = await duringRound(5);
  clock.advance(10);
  await settle();
  assert.equal(busy.replica.entries, 2);
});

test("a coordinator with slow commits holds no quick one back", async () => {
  const { busy } = await duringRound(11);
  assert.equal(busy.replica.entries, 2);
});

test("a coordinator stops sharing rounds soon after its last large entry", async () => {
  const { clock, other, busy } = await duringRound(5);
  other.replica.commit();
  await write(3, other);
  clock.advance(5);
  busy.replica.commit();
  clock.advance(35);
  other.replica.commit();
  await write(1, other);
  other.replica.commit();
  await write(1, other);
  await write(1, busy);
  assert.equal(busy.replica.entries, 3);
});
