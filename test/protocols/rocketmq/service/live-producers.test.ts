import assert from "node:assert/strict";
import { test } from "node:test";
import type { CallContext } from "../../../../src/base/call-context.ts";
import { LiveProducers } from "../../../../src/protocols/rocketmq/service/live-producers.ts";
import { halfMessage } from "../support/half-message.ts";

test("only a connected producer of the sender's user is asked, and only while it may write the topic", () => {
  const producers = new LiveProducers();
  const add = (clientId: string, principal: string, mayWrite = true) => {
    const call = { caller: { principal }, permissions: { allows: () => mayWrite } } as unknown as CallContext;
    return producers.add({ clientId, call, knows: (topic) => topic === "orders", ask: () => true });
  };
  add("colleague", "shop");
  add("sender", "impostor");
  add("denied", "shop", false);
  add("gone", "shop")();
  const message = halfMessage(1);
  assert.deepEqual(producers.candidates("orders", message), ["colleague"]);
  const asked = ["colleague", "sender", "denied", "gone"].filter((id) =>
    producers.check({ topic: "orders", partition: 0 }, id, message),
  );
  assert.deepEqual(asked, ["colleague"]);
});
