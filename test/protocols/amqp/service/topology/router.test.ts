import assert from "node:assert/strict";
import { test } from "node:test";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.js";
import type {
  BindingSpec,
  ExchangeInfo,
  ExchangeSpec,
  PolicySpec,
} from "../../../../../src/protocols/amqp/model/topology.js";
import type { AmqpQueue } from "../../../../../src/protocols/amqp/service/amqp-queue.js";
import { type Binding, CREATE_INDEX } from "../../../../../src/protocols/amqp/service/topology/binding-index.js";
import { Router } from "../../../../../src/protocols/amqp/service/topology/router.js";
import { exchangeSpec, messageTo, policySpec, toExchange, toQueue } from "../../support/specs.js";

/** Every queue exists, and is represented by its name. */
function routerOf(specs: readonly ExchangeSpec[], bindings: readonly BindingSpec[]) {
  const exchanges = new Map(specs.map((spec, id): [string, ExchangeInfo] => [spec.name, { ...spec, id }]));
  const exchange = (name: string): ExchangeInfo => exchanges.get(name) ?? assert.fail(name);
  const policies: PolicySpec[] = [];
  const router = new Router(
    { exchange: ({ name }) => exchanges.get(name), policyFor: () => policies[0] },
    ({ name }) => name as unknown as AmqpQueue,
    {
      refusal: () => undefined,
      holdsBack: () => false,
    },
  );
  const add = (spec: BindingSpec) => {
    const binding = { ...spec, exchangeId: exchange(spec.source).id };
    router.add(binding);
    return binding;
  };
  for (const binding of bindings) add(binding);
  const route = (message: AmqpMessage) => router.route(exchange(message.exchange), message);
  return {
    router,
    policies,
    add,
    route,
    queuesOf: (...message: Parameters<typeof messageTo>) =>
      route(messageTo(...message))
        .queues.toSorted()
        .join(" "),
  };
}

test("the routing key, CC and BCC reach each queue once, and later bindings count", () => {
  const exchanges = [exchangeSpec("", "direct"), exchangeSpec("x", "direct")];
  const { router, add, queuesOf } = routerOf(exchanges, [
    toQueue("x", "a", "1"),
    toQueue("x", "a", "2"),
    toQueue("x", "b", "3"),
  ]);
  assert.equal(queuesOf("x", "1", { CC: ["2", 3], BCC: ["3"] }), "a b");
  assert.equal(queuesOf("", "a", { CC: ["a", "b"] }), "a b");
  const later = add(toQueue("x", "c", "1"));
  assert.equal(queuesOf("x", "1"), "a c");
  router.delete(later);
  assert.equal(queuesOf("x", "1"), "a");
});

test("cycles of bindings and alternate exchanges end, and an alternate is used only if no binding matches", () => {
  const { router, policies, queuesOf } = routerOf(
    [
      exchangeSpec("x", "topic", { "alternate-exchange": "y" }),
      exchangeSpec("y", "direct"),
      exchangeSpec("z"),
      exchangeSpec("empty"),
    ],
    [
      toExchange("x", "empty", "lost"),
      toQueue("y", "by-y", "k"),
      toQueue("y", "never", "lost"),
      toExchange("z", "x"),
      toQueue("z", "by-z"),
    ],
  );
  assert.deepEqual([queuesOf("x", "k"), queuesOf("x", "lost"), queuesOf("x", "other")], ["by-y", "", ""]);
  policies.push(policySpec("p", "", { "alternate-exchange": "z" }));
  router.policiesChanged();
  assert.deepEqual([queuesOf("x", "k"), queuesOf("x", "other")], ["by-y", "by-z"]);
});

test("headers match in all four modes, and integers match in any width", () => {
  const wanted = { n: 1, present: null, "x-a": "b" };
  const modes = ["all", "any", "all-with-x", "any-with-x"].map((mode) =>
    toQueue("h", mode, "", { "x-match": mode, ...wanted }),
  );
  const { route, queuesOf } = routerOf([exchangeSpec("h", "headers")], modes);
  assert.equal(queuesOf("h", "", { n: 1, present: "", "x-a": "b" }), "all all-with-x any any-with-x");
  assert.equal(queuesOf("h", "", { n: 1, present: 0 }), "all any any-with-x");
  assert.equal(queuesOf("h", "", { n: "1", "x-a": "b" }), "any-with-x");
  assert.equal(queuesOf("h"), "");
  const countFor = (type: "b" | "d") =>
    route({ ...messageTo("h"), properties: { headers: [["n", { type, value: 1 }]] } }).queues.length;
  assert.deepEqual([countFor("b"), countFor("d")], [2, 0]);
});

test("only the queues that are reached solely through a delaying exchange are delayed", () => {
  const { route } = routerOf(
    [
      exchangeSpec("x"),
      exchangeSpec("later", "x-delayed-message", { "x-delayed-type": "topic" }),
      exchangeSpec("y"),
      exchangeSpec("z"),
    ],
    [
      toExchange("x", "later"),
      toExchange("x", "y"),
      toQueue("y", "both"),
      toQueue("later", "both", "#"),
      toExchange("later", "z", "*"),
      toQueue("z", "behind"),
    ],
  );
  const { queues, delayed } = route(messageTo("x", "k"));
  assert.deepEqual({ queues, delayed }, { queues: ["both", "behind"], delayed: new Set(["behind"]) });
});

test("a binding that matches many keys of a message is found once", () => {
  const [index, found] = [CREATE_INDEX.topic(), [] as Binding[]];
  for (const pattern of ["#", "b"]) index.add({ ...toQueue("x", "q", pattern), exchangeId: 1 });
  index.match(["a", "b", "c"], undefined, found);
  assert.deepEqual(
    found.map(({ routingKey }) => routingKey),
    ["#", "b"],
  );
});
