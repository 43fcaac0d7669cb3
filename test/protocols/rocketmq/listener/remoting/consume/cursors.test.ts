import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../../../src/base/limits.ts";
import { Cursors, type Slot } from "../../../../../../src/protocols/rocketmq/listener/remoting/consume/cursors.ts";
import { pullLimits } from "../../../../../../src/protocols/rocketmq/listener/remoting/consume/pull-limits.ts";
import type { Peer } from "../../../../../../src/protocols/rocketmq/listener/remoting/edge.ts";
import { FakeClock } from "../../../../../support/fake-clock.ts";

class FakeCursor {
  heldBytes = 0;
  isClosed = false;
  onRead = (): void => {};

  close(): void {
    this.isClosed = true;
  }
}

function scene() {
  const clock = new FakeClock();
  const cursors = new Cursors<FakeCursor>(clock);
  function connect() {
    const closing = new AbortController();
    let state: unknown;
    const peer = { closed: closing.signal, state: (create) => (state ??= create(peer)) } as Peer;
    const take = (key: unknown) => cursors.take(peer, String(key));
    function keep(key: unknown, heldBytes = 0): FakeCursor {
      const slot = take(key);
      slot.cursor ??= new FakeCursor();
      slot.cursor.heldBytes = heldBytes;
      slot.release();
      return slot.cursor;
    }
    return { take, keep, close: () => closing.abort() };
  }
  return { clock, connect };
}

const closedOf = (cursors: readonly FakeCursor[]): number[] =>
  cursors.flatMap(({ isClosed }, at) => (isClosed ? [at] : []));

test("a cursor serves one pull at a time, and a queue keeps only the last of overlapping ones", () => {
  const { take, keep } = scene().connect();
  const kept = keep("a");
  const [first, second] = [take("a"), take("a")];
  assert.deepEqual([first.cursor === kept, second.cursor], [true, undefined]);
  second.cursor = new FakeCursor();
  first.release();
  second.release();
  assert.deepEqual([kept.isClosed, take("a").cursor === second.cursor], [true, true]);
});

test("cursors end when they are idle, and with their connection", () => {
  const { clock, connect } = scene();
  const [one, other] = [connect(), connect()];
  const all = [one.keep("idle"), one.keep("used"), other.keep("used")];
  for (let round = 0; round < 4; round++) {
    clock.advance(pullLimits.idleMs / 2);
    for (const { keep } of [one, other]) keep("used");
  }
  assert.deepEqual(closedOf(all), [0]);
  other.close();
  assert.deepEqual(closedOf(all), [0, 2]);
});

test("short memory first shrinks the portions, and then ends the oldest cursors that hold records", () => {
  const { connect } = scene();
  const { take, keep } = connect();
  const all = [keep("empty"), keep("old", 16 * MIB)];
  assert.equal(take("other").portionBytes(), MIB);
  all.push(keep("new", 16 * MIB), keep("waiting"));
  assert.deepEqual([take("other").portionBytes(), closedOf(all)], [16 * KIB, []]);
  Object.assign(all[3] as FakeCursor, { heldBytes: 1 }).onRead();
  assert.deepEqual(closedOf(all), [1]);
  all.push(...[1, 2, 3, 4].map(() => connect().keep("large", 30 * MIB)));
  assert.deepEqual(closedOf(all), [1, 2], "the broker has a limit too");
});

test("at the limit of cursors, an idle one gives way, and a pull is refused only if none is idle", () => {
  const { connect } = scene();
  const { take, keep } = connect();
  const idle = keep("idle");
  const slots = Array.from({ length: pullLimits.connection.cursors - 1 }, (_, at) => take(at));
  assert.equal(idle.isClosed, false);
  take("last");
  assert.equal(idle.isClosed, true);
  assert.throws(() => take("more"), { reason: "THROTTLED" });
  connect().take("another connection");
  slots[0]?.release();
  take("more");
});

test("the records of running pulls shrink the portions, and reads wait for room in their connection and broker", () => {
  const { connect } = scene();
  const begun: string[] = [];
  const read = ({ memory }: Slot<FakeCursor>, name: string) => void memory.whenFree(() => begun.push(name));
  const { take, keep } = connect();
  keep("held", 32 * MIB);
  const [held, waiting, other] = [take("held"), take("waiting"), connect().take("other")];
  assert.equal(waiting.portionBytes(), 16 * KIB);
  read(waiting, "same connection");
  read(other, "other connection");
  assert.deepEqual(begun, ["other connection"]);
  other.charge(128 * MIB);
  read(connect().take("third"), "full broker");
  held.release();
  assert.equal(begun.length, 1);
  other.release();
  assert.deepEqual(begun.slice(1), ["full broker", "same connection"]);
});
