import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { replicaSetId, term } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/core/replica/replica-ports.ts";
import { FakeReplica } from "../../support/fake-replica.ts";

class Timers {
  closings = 0;

  close(): void {
    this.closings += 1;
  }
}

const start = (): Timers => new Timers();

function outcomeOf({ leadership }: Pick<FakeReplica, "leadership">): string | undefined {
  let reason: string | undefined;
  leadership.propose({ kind: EntryKind.noOp, body: Buffer.alloc(0) }, (outcome) => {
    reason = (outcome as QuireError).reason;
  });
  return reason;
}

test("a state lasts for one term, and is closed once", () => {
  const replica = new FakeReplica(replicaSetId(1));
  const { leadership } = replica;
  const timers = leadership.state(Timers, start);
  assert.equal(replica.leadership.state(Timers, start), timers);
  replica.stepDown(null);
  leadership.close();
  assert.deepEqual([timers.closings, leadership.isLed, leadership.signal.aborted], [1, false, true]);
  assert.equal(outcomeOf({ leadership }), "NOT_LEADER");

  Object.assign(replica, { role: "leader", serving: true, term: term(9) });
  assert.notEqual(replica.leadership.state(Timers, start), timers);
  assert.deepEqual([leadership.isLed, replica.leadership.isLed], [false, true]);
  assert.deepEqual([outcomeOf({ leadership }), replica.frames.length], ["NOT_READY", 0]);
});

test("the leadership of a candidate does not begin when it wins that term", () => {
  const replica = Object.assign(new FakeReplica(replicaSetId(1)), { role: "candidate" });
  const { leadership } = replica;
  replica.role = "leader" as typeof replica.role;
  assert.deepEqual([leadership.isLed, replica.leadership.isLed], [false, true]);
});

test("a leadership that a stopping broker has closed starts nothing that lasts, and still writes in its term", () => {
  const replica = new FakeReplica(replicaSetId(1));
  const why = new QuireError("SHUTTING_DOWN", "this broker is stopping");
  replica.leadership.close(why);
  assert.equal(replica.leadership.signal.reason, why);
  assert.equal(replica.leadership.state(Timers, start).closings, 1);
  assert.deepEqual([outcomeOf(replica), replica.frames.length], [undefined, 1]);
});

test("a discarded state is closed, and the next use starts another", () => {
  const { leadership } = new FakeReplica(replicaSetId(1));
  const timers = leadership.state(Timers, start);
  leadership.discard(Timers);
  assert.deepEqual([timers.closings, leadership.find(Timers)], [1, undefined]);
  assert.equal(leadership.state(Timers, start).closings, 0);
});
