import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { Inbox } from "../../../src/core/replica/inbox.ts";
import { PACE_LIMITS } from "../../../src/core/replica/pace-limits.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

const URGENT = 9;

function setUp() {
  const clock = new FakeClock();
  const done: string[] = [];
  const inbox = new Inbox({
    clock,
    limits: PACE_LIMITS,
    lane: new Scheduler(clock).replication,
    deliver: (_from, { replicaSetId, message }) => done.push(`${replicaSetId}/${message.term}`),
    isUrgent: (id) => id === URGENT,
  });
  const receive = (set: number, at: number, isInBurst: boolean): void => {
    const message = { kind: "timeout-now", term: term(at) } as const;
    const envelope = { replicaSetId: replicaSetId(set), from: replicaId(1), to: replicaId(2), message };
    inbox.receive(nodeId(1), envelope, isInBurst ? PACE_LIMITS.directMax : 0);
  };
  return { inbox, done, receive };
}

test("single and urgent messages pass a burst, but nothing passes a message of its own replica set", async () => {
  const { inbox, done, receive } = setUp();
  receive(1, 1, true);
  receive(1, 2, false);
  inbox.run(
    (function* () {
      yield void done.push("loop");
    })(),
  );
  receive(2, 1, false);
  receive(URGENT, 1, true);
  assert.deepEqual(done, ["2/1", "9/1"]);
  await settle();
  assert.deepEqual(done.slice(2), ["1/1", "1/2", "loop"]);
});

test("a burst takes several turns of the event loop, and the oldest messages make room in a full inbox", async () => {
  const { done, receive } = setUp();
  for (let at = 1; at <= 33_000; at++) receive(1, at, true);
  assert.equal(done.length, 33_000 - 32_768);
  await new Promise(setImmediate);
  assert.ok(done.length < 10_000);
  for (let round = 0; round < 10; round++) await settle();
  assert.equal(done.length, 33_000);
  assert.ok(done.every((each, at) => each === `1/${at + 1}`));
});
