import assert from "node:assert/strict";
import { test } from "node:test";
import { SetsByKey } from "../../../../../src/base/algorithms/sets-by-key.ts";
import { finish } from "../../../../../src/base/scheduler/sliced.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { checkBinding, checkExchangeSpec } from "../../../../../src/protocols/amqp/model/exchange-rules.ts";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.ts";
import type {
  AmqpName,
  BindingSpec,
  ExchangeInfo,
  ExchangeSpec,
  PolicySpec,
} from "../../../../../src/protocols/amqp/model/topology.ts";
import type { AmqpQueue } from "../../../../../src/protocols/amqp/service/amqp-queue.ts";
import { type Binding, CREATE_INDEX } from "../../../../../src/protocols/amqp/service/topology/binding-index.ts";
import { Router } from "../../../../../src/protocols/amqp/service/topology/router.ts";
import { exchangeSpec, messageTo, policySpec, toExchange, toQueue } from "../../support/specs.ts";

/** Every queue exists, and is represented by its name. */
function routerOf(specs: readonly ExchangeSpec[], bindings: readonly BindingSpec[]) {
  const exchanges = new Map(specs.map((spec, id): [string, ExchangeInfo] => [spec.name, { ...spec, id }]));
  const exchange = (name: string): ExchangeInfo => exchanges.get(name) ?? assert.fail(name);
  const policies: PolicySpec[] = [];
  const stored = new SetsByKey<number, Binding>();
  const view = {
    nextId: exchanges.size,
    exchange: ({ name }: AmqpName) => exchanges.get(name),
    policyFor: () => policies[0],
    bindingsFrom: ({ id }: ExchangeInfo) => stored.get(id),
  };
  /** The ids of the queues that were declared later. */
  const ids = new Map<string, number>();
  const storedQueue = ({ name }: AmqpName, idLimit = Number.POSITIVE_INFINITY) =>
    (ids.get(name) ?? -1) < idLimit ? (name as unknown as AmqpQueue) : undefined;
  const guard = { refusal: () => undefined, holdsBack: () => false };
  const router = new Router(view, { queue: storedQueue, storedQueue }, guard);
  const add = (spec: BindingSpec) => {
    const binding = { ...spec, exchangeId: exchange(spec.source).id };
    stored.add(binding.exchangeId, binding);
    router.add(binding);
    return binding;
  };
  const remove = (binding: Binding) => {
    stored.delete(binding.exchangeId, binding);
    router.delete(binding);
  };
  for (const binding of bindings) add(binding);
  const walk = (message: AmqpMessage) => router.route(exchange(message.exchange), message);
  const route = (message: AmqpMessage) => finish(walk(message));
  return {
    router,
    exchanges,
    policies,
    add,
    remove,
    declareAgain: (name: string) => ids.set(name, view.nextId++),
    walk,
    route,
    queuesOf: (...message: Parameters<typeof messageTo>) =>
      route(messageTo(...message))
        .queues.toSorted()
        .join(" "),
  };
}

test("the routing key, CC and BCC reach each queue once, and later bindings count", () => {
  const exchanges = [exchangeSpec("", "direct"), exchangeSpec("x", "direct")];
  const { remove, add, queuesOf } = routerOf(exchanges, [
    toQueue("x", "a", "1"),
    toQueue("x", "a", "2"),
    toQueue("x", "b", "3"),
  ]);
  assert.equal(queuesOf("x", "1", { CC: ["2", 3], BCC: ["3"] }), "a b");
  assert.equal(queuesOf("", "a", { CC: ["a", "b"] }), "a b");
  const later = add(toQueue("x", "c", "1"));
  assert.equal(queuesOf("x", "1"), "a c");
  remove(later);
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
  const [index, found] = [CREATE_INDEX.topic(exchangeSpec("x", "topic")), [] as Binding[]];
  for (const pattern of ["#", "b"]) index.add({ ...toQueue("x", "q", pattern), exchangeId: 1 });
  index.match(["a", "b", "c"], messageTo("x"), found);
  assert.deepEqual(
    found.map(({ routingKey }) => routingKey),
    ["#", "b"],
  );
});

const MANY = amqpLimits.routedCopiesPerStep + 1_000;
const manyTo = (exchange: string) => Array.from({ length: MANY }, (_, at) => toQueue(exchange, `q${at}`, `${at}`));

test("a large index is built in slices, by all messages that need it, and follows the changes meanwhile", () => {
  const { add, remove, walk, queuesOf } = routerOf([exchangeSpec("x", "topic")], []);
  const [early, last] = [add(toQueue("x", "early", "0")), manyTo("x").map(add).at(-1) as Binding];
  const first = walk(messageTo("x", "0"));
  assert.equal(first.next().done, false);
  remove(early);
  remove(last);
  add(toQueue("x", "new", "0"));
  assert.deepEqual([queuesOf("x", `${MANY - 2}`), queuesOf("x", `${MANY - 1}`)], [`q${MANY - 2}`, ""]);
  assert.deepEqual(finish(first).queues, ["q0", "new"]);
  assert.equal(walk(messageTo("x", "0")).next().done, true, "a narrow route does not yield");
});

test("a wide route yields, and has the bindings of its beginning, but no queue that was declared again", () => {
  for (const type of ["fanout", "headers"] as const) {
    const { add, remove, declareAgain, walk, route } = routerOf([exchangeSpec("x", type)], manyTo("x"));
    const [moved, replaced] = [add(toQueue("x", "moved", "old")), add(toQueue("x", "replaced"))];
    assert.equal(route(messageTo("x")).queues.length, MANY + 2);
    const walking = walk(messageTo("x"));
    assert.equal(walking.next().done, false);
    add(toQueue("x", "moved", "new"));
    remove(moved);
    remove(replaced);
    declareAgain("replaced");
    assert.deepEqual(finish(walking).queues.slice(MANY - 1), [`q${MANY - 1}`, "moved"]);
  }
});

test("a queue that moves to another exchange during a wide route does not miss the message", () => {
  const { add, remove, walk, route } = routerOf([exchangeSpec("x", "fanout"), exchangeSpec("y")], manyTo("x"));
  add(toExchange("x", "y"));
  const former = add(toQueue("y", "moved"));
  assert.equal(route(messageTo("x")).queues.length, MANY + 1);
  const walking = walk(messageTo("x"));
  assert.equal(walking.next().done, false);
  add(toQueue("x", "moved"));
  remove(former);
  assert.deepEqual(finish(walking).queues.slice(MANY), ["moved"]);
});

test("a wide route ends and misses nothing, although a queue moves in each of its slices", () => {
  const { add, remove, walk } = routerOf([exchangeSpec("x", "fanout"), exchangeSpec("y", "fanout")], manyTo("x"));
  add(toExchange("x", "y"));
  for (const binding of manyTo("y")) add(binding);
  for (const sources of ["xy", "yx", "xxy", "xyx", "yxx", "xyy", "yxy", "yyx"]) {
    let bound = add(toQueue(sources[0] ?? "", "moving"));
    const walking = walk(messageTo("x"));
    let step = walking.next();
    for (let slices = 1; step.done !== true; slices++, step = walking.next()) {
      assert.ok(slices < MANY);
      const former = bound;
      bound = add(toQueue(sources[slices % sources.length] ?? "", "moving"));
      remove(former);
    }
    assert.ok(step.value.queues.map(String).includes("moving"));
    remove(bound);
  }
});

test("an exchange that is deleted while its index is built passes nothing to its alternate", () => {
  const { exchanges, walk } = routerOf(
    [exchangeSpec("x", "direct", { "alternate-exchange": "y" }), exchangeSpec("y", "fanout")],
    [...manyTo("x"), toQueue("y", "unroutable")],
  );
  const walking = walk(messageTo("x", "0"));
  assert.equal(walking.next().done, false);
  exchanges.delete("x");
  assert.deepEqual(finish(walking).queues, []);
});

const hashing = (json: object = {}) => exchangeSpec("h", "x-consistent-hash", json);
const weighted = (weights: object) => Object.entries(weights).map(([name, weight]) => toQueue("h", name, `${weight}`));
const KEYS = Array.from({ length: 3_000 }, (_, at) => `key-${at}`);

test("a consistent hash follows the weights in any order of the bindings, and a new binding takes only its share", () => {
  const bindings = weighted({ a: 1, b: 2, c: 3 });
  const { add, remove, queuesOf } = routerOf([hashing()], bindings);
  const spread = (of = queuesOf) => KEYS.map((key) => of("h", key, { CC: ["other"] }));
  const assertShares = (queues: string[], shares: Record<string, number>) => {
    for (const [name, share] of Object.entries(shares))
      assert.ok(Math.abs(queues.filter((each) => each === name).length / KEYS.length - share) < 0.025, name);
  };
  const before = spread();
  assertShares(before, { a: 1 / 6, b: 2 / 6, c: 3 / 6 });
  assert.equal(before.slice(0, 24).join(""), "caccccbbcbbcbccaacccccbc", "every release chooses alike");
  assert.deepEqual(spread(routerOf([hashing()], [...weighted({ c: 1 }), ...bindings.toReversed()]).queuesOf), before);

  const added = add(toQueue("h", "d", "2"));
  const after = spread();
  assertShares(after, { d: 2 / 8 });
  assert.ok(after.every((queue, at) => queue === "d" || queue === before[at]));
  remove(added);
  assert.deepEqual(spread(), before);
});

test("a header or a property replaces the routing key, and messages without it stay together", () => {
  const properties: [object, (value: number) => AmqpMessage["properties"]][] = [
    [{ "hash-header": "user" }, (user) => messageTo("h", "", { user }).properties],
    [{ "hash-property": "message_id" }, (id) => ({ messageId: `${id}` })],
    [{ "hash-property": "correlation_id" }, (id) => ({ correlationId: `${id}` })],
    [{ "hash-property": "timestamp" }, (seconds) => ({ timestamp: BigInt(seconds) })],
  ];
  for (const [json, propertiesOf] of properties) {
    const { route } = routerOf([hashing(json)], weighted({ a: 1, b: 1, c: 1 }));
    const reached = (of: typeof propertiesOf) =>
      new Set(KEYS.slice(0, 40).flatMap((key, at) => route({ ...messageTo("h", key), properties: of(at) }).queues))
        .size;
    assert.deepEqual([reached(propertiesOf), reached(() => propertiesOf(7)), reached(() => ({}))], [3, 1, 1]);
  }
});

test("a consistent-hash exchange needs one known source of its hash, and weights", () => {
  const refused = { reason: "PRECONDITION_FAILED" };
  for (const spec of [hashing(), exchangeSpec("h", "x-delayed-message", { "x-delayed-type": "x-consistent-hash" })]) {
    for (const key of ["", "0", "-1", "1.5", "1e3", "#"])
      assert.throws(() => checkBinding(spec, toQueue("h", "q", key)), refused);
  }
  const both = { "hash-header": "a", "hash-property": "timestamp" };
  for (const json of [both, { "hash-header": 1 }, { "hash-property": "type" }])
    assert.throws(() => checkExchangeSpec(hashing(json)), refused);
});
