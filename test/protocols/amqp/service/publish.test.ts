import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageRouter } from "../../../../src/protocols/amqp/service/publish.js";
import type { TopologyView } from "../../../../src/protocols/amqp/service/topology-port.js";
import { ownSessionCall } from "../../../../src/server/routing/streams/own-session-call.js";
import { exchangeSpec, messageTo } from "../support/specs.js";

function route(queues: number, values: number): unknown {
  const topology = {
    exchange: () => exchangeSpec("x"),
    catchUpIfPossible() {},
    route: () => ({ queues: Array(queues).fill({}), delayed: new Set() }),
  };
  const router = new MessageRouter(topology as unknown as TopologyView, {
    vhost: "/",
    user: "guest",
    call: ownSessionCall(),
  });
  return router.route(messageTo("x", "", { list: Array(values).fill(null) }));
}

test("huge headers and a wide fan-out are each accepted, but not together", () => {
  route(10, 10_000);
  route(50_000, 20);
  assert.throws(() => route(1_000, 10_000), { reason: "PRECONDITION_FAILED" });
});
