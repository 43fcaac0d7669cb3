import assert from "node:assert/strict";
import { test } from "node:test";
import type { Sliced } from "../../../../src/base/scheduler/sliced.ts";
import type { AmqpMessage } from "../../../../src/protocols/amqp/model/message.ts";
import { MessageRouter, type RoutedMessage } from "../../../../src/protocols/amqp/service/publish.ts";
import type { TopologyView } from "../../../../src/protocols/amqp/service/topology-port.ts";
import { ownSessionCall } from "../../../../src/server/routing/streams/own-session-call.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { exchangeSpec, messageTo } from "../support/specs.ts";

function* sliced<Result>(yields: number, result: Result): Sliced<Result> {
  for (let count = 0; count < yields; count++) yield;
  return result;
}

function route(queues: number, values: number): unknown {
  const topology = {
    exchange: () => exchangeSpec("x"),
    catchUpIfPossible() {},
    route: () => sliced(0, { queues: Array(queues).fill({}), delayed: new Set() }),
  };
  const router = new MessageRouter(topology as unknown as TopologyView, {
    vhost: "/",
    user: "guest",
    call: ownSessionCall(),
    lane: immediateLane,
  });
  return router.route(messageTo("x", "", { list: Array(values).fill(null) }));
}

test("huge headers and a wide fan-out are each accepted, but not together", () => {
  route(10, 10_000);
  route(50_000, 20);
  assert.throws(() => route(1_000, 10_000), { reason: "PRECONDITION_FAILED" });
});

test("a route of several turns is not trusted more because the broker has caught up meanwhile", async () => {
  const results = [[{}], [], [{}]];
  const topology = {
    isCurrent: false,
    exchange: () => exchangeSpec("x"),
    catchUpIfPossible() {},
    catchUp() {},
    *route() {
      const route = yield* sliced(1, { queues: results.shift(), delayed: new Set() });
      this.isCurrent = true;
      return route;
    },
  };
  const publisher = { vhost: "/", user: "guest", call: ownSessionCall(), lane: immediateLane };
  const router = new MessageRouter(topology as unknown as TopologyView, publisher);
  assert.equal((await router.route(messageTo("x"))).wasBehind, true);
  assert.equal((await router.route(messageTo("x"))).queues.length, 1, "an empty route is walked again");
});

test("plain messages with the same exchange and key share a walk, unless an exchange hashes", () => {
  const walksFor = (type: "direct" | "x-consistent-hash", messages: readonly AmqpMessage[]): number => {
    let walks = 0;
    const topology = {
      exchange: () => exchangeSpec("x"),
      catchUpIfPossible() {},
      route() {
        walks += 1;
        return sliced(0, { queues: [{}], delayed: new Set(), exchanges: [exchangeSpec("x"), exchangeSpec("y", type)] });
      },
    };
    const publisher = { vhost: "/", user: "guest", call: ownSessionCall(), lane: immediateLane };
    const router = new MessageRouter(topology as unknown as TopologyView, publisher);
    for (const message of messages) assert.equal((router.route(message) as RoutedMessage).message, message);
    return walks;
  };
  const plain = messageTo("x", "a");
  const like = (properties: AmqpMessage["properties"]): AmqpMessage => ({ ...plain, properties });
  assert.equal(walksFor("direct", [plain, like({ messageId: "1" }), like({ headers: [] })]), 1);
  assert.equal(walksFor("x-consistent-hash", [plain, like({ messageId: "1" })]), 2);
  const checked = [like({ expiration: "1" }), like({ priority: 1 }), like({ userId: "guest" })];
  for (const other of [messageTo("x", "b"), messageTo("z", "a"), messageTo("x", "a", { CC: ["b"] }), ...checked])
    for (const pair of [
      [plain, other],
      [other, plain],
    ])
      assert.equal(walksFor("direct", pair), 2);
});
