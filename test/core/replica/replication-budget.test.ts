import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { Inflight, ReplicationBudget } from "../../../src/core/replica/replication-budget.ts";
import * as fc from "../../support/fast-check.ts";

const [near, far] = [nodeId(1), nodeId(2)];

test("sends to a broker without room wait in order, and do not delay sends to other brokers", () => {
  const inflight = new Inflight(100);
  const sent: string[] = [];
  const send = (name: string, bytes: number) => (): void => {
    sent.push(name);
    inflight.count(near, bytes);
  };
  inflight.whenRoom(near, send("a", 90));
  inflight.whenRoom(near, send("b", 90));
  for (const name of ["c", "d", "e"]) inflight.whenRoom(near, send(name, 60));
  inflight.whenRoom(far, () => sent.push("elsewhere"));
  assert.deepEqual(sent, ["a", "b", "elsewhere"], "the send that reaches the limit may exceed it");
  inflight.count(near, -80);
  assert.deepEqual(sent.slice(3), []);
  inflight.count(near, -80);
  assert.deepEqual(sent.slice(3), ["c", "d"]);
  inflight.count(near, -140);
  assert.deepEqual(sent.slice(3), ["c", "d", "e"]);
});

test("no send waits while there is room, and all run once, in order", async () => {
  const step = fc.oneof(fc.record({ ask: fc.integer({ min: 0, max: 150 }) }), fc.record({ answer: fc.nat(20) }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const inflight = new Inflight(100);
      const [underWay, served]: [number[], number[]] = [[], []];
      let asked = 0;
      const total = (): number => underWay.reduce((sum, bytes) => sum + bytes, 0);
      const check = (): void => {
        assert.deepEqual(
          served,
          Array.from({ length: served.length }, (_, at) => at),
        );
        assert.ok(served.length === asked || total() >= 100, `${asked - served.length} wait with ${total()} under way`);
      };
      for (const next of steps) {
        if ("ask" in next) {
          const turn = asked++;
          inflight.whenRoom(near, () => {
            served.push(turn);
            underWay.push(next.ask);
            inflight.count(near, next.ask);
          });
        } else if (underWay.length > 0)
          inflight.count(near, -(underWay.splice(next.answer % underWay.length, 1)[0] ?? 0));
        check();
      }
      while (underWay.length > 0) inflight.count(near, -(underWay.pop() ?? 0));
      assert.equal(served.length, asked);
    }),
  );
});

test("at most 16 reads run at a time", () => {
  const budget = new ReplicationBudget(100);
  assert.deepEqual(Array.from({ length: 17 }, () => budget.tryBeginRead()).filter((isTurn) => isTurn).length, 16);
  budget.endRead();
  assert.deepEqual([budget.tryBeginRead(), budget.tryBeginRead()], [true, false]);
});

test("followers that catch up have a budget of their own, half as large", () => {
  const budget = new ReplicationBudget(200);
  const sent: string[] = [];
  budget.catchUp.count(near, 100);
  budget.catchUp.whenRoom(near, () => sent.push("behind"));
  budget.cached.whenRoom(near, () => sent.push("tail"));
  assert.deepEqual(sent, ["tail"]);
  budget.cached.count(near, 200);
  budget.catchUp.count(near, -1);
  assert.deepEqual(sent, ["tail", "behind"]);
});

test("a hundred thousand waiting sends do not nest on the stack", () => {
  const inflight = new Inflight(100);
  let served = 0;
  inflight.count(near, 100);
  for (let waiting = 0; waiting < 100_000; waiting++) {
    inflight.whenRoom(near, () => {
      served += 1;
      inflight.count(near, 0);
    });
  }
  inflight.count(near, -1);
  assert.equal(served, 100_000);
});
