import assert from "node:assert/strict";
import { test } from "node:test";
import { Confirms } from "../../../../../src/protocols/amqp/listener/channel/confirms.ts";
import type { Method } from "../../../../../src/protocols/amqp/listener/codec/methods.ts";
import * as fc from "../../../../support/fast-check.ts";

type Confirm = Method<"basic.ack" | "basic.nack">;

function confirmsOf(count: number) {
  const sent: Confirm[] = [];
  const confirms = new Confirms({ send: (method) => sent.push(method as Confirm) });
  for (let at = 0; at < count; at++) confirms.next();
  return { confirms, sent };
}

test("messages that are confirmed together share one ack, and a later one does not wait for a slow one", () => {
  const { confirms, sent } = confirmsOf(5);
  for (const tag of [2, 1, 3, 5]) confirms.ack(tag);
  confirms.flush();
  assert.deepEqual(sent, [
    { kind: "basic.ack", deliveryTag: 3, multiple: true },
    { kind: "basic.ack", deliveryTag: 5, multiple: false },
  ]);
});

test("in any order of outcomes, a client that reads a shared ack as all tags since its first open one learns each outcome once", async () => {
  const outcome = fc.record({ isAck: fc.boolean(), flushes: fc.boolean(), place: fc.nat(20) });
  const check = (outcomes: readonly { isAck: boolean; flushes: boolean; place: number }[]) => {
    const { confirms, sent } = confirmsOf(outcomes.length);
    for (const { tag, isAck, flushes } of outcomes
      .map((each, at) => ({ ...each, tag: at + 1 }))
      .sort((a, b) => a.place - b.place)) {
      confirms[isAck ? "ack" : "nack"](tag);
      if (flushes) confirms.flush();
    }
    confirms.flush();
    const learned = outcomes.map((): boolean[] => []);
    for (const { kind, deliveryTag, multiple } of sent) {
      const first = multiple ? learned.findIndex((answers) => answers.length === 0) : deliveryTag - 1;
      for (let at = first; at < deliveryTag; at++)
        (learned[at] ?? assert.fail(`tag ${at + 1} was never published`)).push(kind === "basic.ack");
    }
    assert.deepEqual(
      learned,
      outcomes.map(({ isAck }) => [isAck]),
    );
  };
  await fc.assert(fc.property(fc.array(outcome, { maxLength: 12 }), check), { seed: 53, numRuns: 500 });
});
