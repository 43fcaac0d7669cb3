import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { MIB, queueLimits } from "../../../../src/base/limits.ts";
import { finish } from "../../../../src/base/scheduler/sliced.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import type { CommandOf } from "../../../../src/core/cluster/metadata/section-key.ts";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import { pack } from "../../../../src/protocols/amqp/model/packed.ts";
import { expiryMsOf } from "../../../../src/protocols/amqp/model/queue-ttl.ts";
import type { AmqpQueueSpec } from "../../../../src/protocols/amqp/model/topology.ts";
import type { AmqpMetadataChange } from "../../../../src/protocols/amqp/state/amqp-info.ts";
import { AmqpObjects } from "../../../../src/protocols/amqp/state/amqp-objects.ts";
import { checkPolicyPattern } from "../../../../src/protocols/amqp/state/policy-table.ts";
import { founding, node, spec } from "../../../core/cluster/examples.ts";
import { at, exchangeSpec, policySpec, queueSpec, toExchange, toQueue } from "../support/specs.ts";

const placements = [[1, 2, 3].map(node)];

function metadata(featureLevel = NEWEST_FEATURE_LEVEL) {
  const state = new MetadataState<CommandOf<AmqpObjects>>({ ...founding(1, 2, 3), featureLevel }, [AmqpObjects]);
  const queue = (name: string, vhost = "/") =>
    state.sections.protocols.get(AmqpObjects).vhosts.get(vhost)?.queues.get(name);
  const newTopic = { topicId: "0123456789", createdMs: 0, spec: spec(""), placements };
  return {
    state,
    queue,
    declare(declared: AmqpQueueSpec, mayNameTopic = true) {
      state.apply({ kind: "declare-amqp-queue", queue: pack(declared), topic: { ...newTopic, mayNameTopic } });
      return queue(declared.name, declared.vhost) ?? assert.fail();
    },
    adopt: (name: string, topic: string, group?: string) =>
      state.apply({
        kind: "declare-amqp-queue",
        queue: pack(queueSpec(name)),
        topic: { topic, group, ownsTopic: group !== undefined },
      }),
    createTopic: (name: string) => state.apply({ kind: "create-topic", ...newTopic, spec: spec(name) }),
    bindings: () =>
      state.sections.protocols
        .get(AmqpObjects)
        .vhosts.get("/")
        ?.bindings.all.map(({ source, destination }) => `${source}>${destination}`),
    topics: () => [...state.sections.topics.all.keys()],
    groups: () => state.sections.queues.groups().map(({ topic, name }) => `${topic}/${name}`),
  };
}

test("a snapshot lacks the section until its first change, and a restored one continues alike", () => {
  const [first, second] = [metadata(), metadata()];
  first.state.apply({ kind: "create-vhost", vhost: "/" });
  assert.ok(!first.state.snapshot().includes("amqp"));
  first.state.apply({ kind: "create-vhost", vhost: "shop", defaultQueueType: "quorum" });
  first.state.apply({ kind: "set-policy", policy: policySpec("p", "^q", { "max-length": 2 }) });
  first.declare(queueSpec("q\udc80", {}, { arguments: [["n", { type: "u", value: 7 }]] }));
  first.state.apply({ kind: "bind", binding: pack(toQueue("amq.headers", "q\udc80", "", { b: 1, a: { c: [true] } })) });

  second.state.restore(first.state.snapshot());

  assert.deepEqual(second.queue("q\udc80"), first.queue("q\udc80"));
  for (const { state, declare, bindings } of [first, second]) {
    assert.equal(declare(queueSpec("q2")).rules.lengthMax, 2);
    state.apply({ kind: "unbind", binding: pack(toQueue("amq.headers", "q\udc80", "", { a: { c: [true] }, b: 1 })) });
    assert.deepEqual(bindings(), []);
  }
  assert.deepEqual(JSON.parse(second.state.snapshot().toString()), JSON.parse(first.state.snapshot().toString()));
});

test("a queue takes no topic that exists, is reserved, or that its user may not use", () => {
  const { state, declare, createTopic } = metadata();
  state.apply({ kind: "create-vhost", vhost: "a.b" });
  for (const name of ["taken", "twice", "amqp._2F.twice"]) createTopic(name);
  const names = ["orders", "taken", "twice", "a b_c", "orders.amqp.dead", "quire.schemas"];
  assert.deepEqual(
    names.map((name) => declare(queueSpec(name)).topic),
    [
      "orders",
      "amqp._2F.taken",
      "amqp._2F.twice_-01234567",
      "amqp._2F.a_20b__c",
      "amqp._2F.orders.amqp_2Edead",
      "amqp._2F.quire.schemas",
    ],
  );
  assert.equal(declare(queueSpec("payments"), false).topic, "amqp._2F.payments");
  assert.equal(declare(queueSpec("c", {}, { vhost: "a.b" })).topic, "amqp.a_2Eb.c");
  assert.equal(declare(queueSpec("?".repeat(255))).topic.length, 249);
});

test("no deletion leaves half a queue", () => {
  const { state, queue, declare, adopt, createTopic, bindings, topics, groups } = metadata();
  const [own] = ["own", "by-topic"].map((name) => declare(queueSpec(name)));
  createTopic("events");
  for (const name of ["adopted", "by-group"]) adopt(name, "events");
  for (const name of ["own", "by-topic", "adopted", "by-group"])
    state.apply({ kind: "bind", binding: pack(toQueue("amq.fanout", name)) });
  assert.throws(() => state.apply({ kind: "delete-queue", topic: "own", name: "amqp" }), {
    reason: "PRECONDITION_FAILED",
  });
  state.apply({ kind: "delete-amqp-queue", ...at("own"), id: -1 });
  assert.equal(groups().length, 4);

  const changes = [
    state.apply({ kind: "delete-amqp-queue", ...at("own"), id: own?.id ?? 0 }),
    state.apply({ kind: "delete-topic", name: "by-topic" }),
    state.apply({ kind: "delete-queue", topic: "events", name: `amqp-${queue("by-group")?.id}` }),
    state.apply({ kind: "delete-amqp-queue", ...at("adopted"), id: queue("adopted")?.id ?? 0 }),
  ];

  for (const { change } of changes)
    assert.equal((change as AmqpMetadataChange).amqp?.map(({ kind }) => kind).join(), "binding,queue");
  assert.deepEqual(
    [topics(), groups(), bindings(), state.sections.protocols.get(AmqpObjects).vhosts.get("/")?.queues.size],
    [["events"], [], [], 0],
  );
});

test("deleting an exchange deletes its bindings in both directions, and deleting a virtual host its topics", () => {
  const { state, declare, adopt, bindings, topics } = metadata();
  declare(queueSpec("q"));
  adopt("second", "q");
  state.apply({ kind: "declare-exchange", exchange: pack(exchangeSpec("x")) });
  for (const binding of [
    toQueue("x", "q"),
    toExchange("x", "x"),
    toExchange("amq.topic", "x"),
    toQueue("amq.topic", "q"),
  ]) {
    state.apply({ kind: "bind", binding: pack(binding) });
  }
  const deletion = {
    kind: "delete-exchange",
    ...at("x"),
    id: state.sections.protocols.get(AmqpObjects).vhosts.get("/")?.exchanges.get("x")?.id ?? 0,
  } as const;
  assert.throws(() => state.apply({ ...deletion, ifUnused: true }), /in use/);
  state.apply({ ...deletion, ifUnused: false });
  assert.deepEqual(bindings(), ["amq.topic>q"]);
  assert.deepEqual(state.apply({ kind: "delete-vhost", vhost: "/" }).change.topics, ["q"]);
  assert.deepEqual(topics(), []);
});

test("a restored group keeps its id and its pause, and a refused adoption changes nothing", () => {
  const { state, queue, adopt, createTopic } = metadata();
  createTopic("q");
  state.apply({ kind: "configure-queue", topic: "q", name: "amqp", create: "earliest", settings: { paused: true } });
  adopt("q", "q", "amqp");
  const group = state.sections.queues.group(1);
  assert.deepEqual([queue("q")?.group, group?.settings.paused, group?.amqp?.name], [1, true, "q"]);
  const before = state.snapshot();
  assert.throws(() => adopt("other", "q", "amqp"), /belongs to another queue/);
  assert.throws(() => adopt("other", "missing"), { reason: "TOPIC_NOT_FOUND" });
  assert.deepEqual(state.snapshot(), before);
});

test("groups and the retention of streams follow the policies", () => {
  const { state, declare } = metadata();
  const { group = 0 } = declare(queueSpec("jobs"));
  declare(queueSpec("log", { "x-queue-type": "stream", "x-max-length-bytes": 5 * MIB }));
  const seen = () => {
    const { retentionMs, retentionBytes } = state.sections.topics.all.get("log")?.settings ?? assert.fail();
    return [state.sections.queues.group(group)?.amqp?.rules.messageTtlMs, retentionMs, retentionBytes];
  };
  state.apply({ kind: "set-policy", policy: policySpec("high", "o", { "message-ttl": 1 }, { priority: 1 }) });
  state.apply({ kind: "set-policy", policy: policySpec("low", "s$", { "message-ttl": 2 }) });
  state.apply({ kind: "set-policy", policy: policySpec("streams", "", { "max-age": "1h" }) });
  assert.deepEqual(seen(), [1, 3_600_000, 5 * MIB]);
  for (const name of ["high", "streams"]) state.apply({ kind: "delete-policy", ...at(name) });
  assert.deepEqual(seen(), [2, 0, 5 * MIB]);
  assert.throws(() => checkPolicyPattern(policySpec("p", "a(?!mq)", {})), /not valid in RE2's syntax.*higher priority/);
});

test("ignored keys select the policy, and a policy overrides a stream's retention, but not when a log of level 9 is replayed", () => {
  const seen = [9, NEWEST_FEATURE_LEVEL].map((level) => {
    const { state, declare } = metadata(level);
    state.apply({ kind: "set-policy", policy: policySpec("mirrored", "q", { "ha-mode": "all" }, { priority: 1 }) });
    state.apply({ kind: "set-policy", policy: policySpec("large", "", { "max-length-bytes": 9 }) });
    const stream = declare(queueSpec("log", { "x-queue-type": "stream", "x-max-length-bytes": 5 }));
    return [
      declare(queueSpec("q1")).policy,
      declare(queueSpec("q2", { "x-queue-type": "quorum" })).policy,
      stream.rules.lengthBytesMax,
    ].join();
  });
  assert.deepEqual(seen, ["mirrored,mirrored,5", "mirrored,large,9"]);
});

test("a queue remembers a bounded number of former TTLs, and no message expires early for that", () => {
  const { state, queue, declare } = metadata();
  declare(queueSpec("q"));
  for (let step = 1; step <= 20; step++)
    state.apply({ kind: "set-policy", policy: policySpec("p", "q", { "message-ttl": step }) }, 100 * step);
  const { rules } = queue("q") ?? assert.fail();
  assert.equal(rules.formerTtls?.length, amqpLimits.formerTtls);
  assert.deepEqual(
    [50, 1_850, 2_050].map((readyMs) => expiryMsOf(rules, readyMs) - readyMs),
    [Number.POSITIVE_INFINITY, 18, 20],
  );
});

test("the bytes of all objects are bounded, and a deletion makes room", () => {
  const { state } = metadata();
  const binding = (routingKey: string) => pack(toExchange("amq.direct", "amq.topic", routingKey));
  const large = "x".repeat(amqpLimits.storedBytes - 1_000);
  state.apply({ kind: "declare-exchange", exchange: pack(exchangeSpec(large)) });
  state.apply({ kind: "bind", binding: binding("a".repeat(500)) });
  assert.throws(() => state.apply({ kind: "bind", binding: binding("b".repeat(500)) }), { reason: "QUOTA_EXCEEDED" });
  state.apply({ kind: "unbind", binding: binding("a".repeat(500)) });
  state.apply({ kind: "bind", binding: binding("b".repeat(500)) });
});

test("deleting an exchange frees exactly the bytes of its bindings, without measuring each of them", (t) => {
  const { state, declare } = metadata();
  declare(queueSpec("q"));
  for (const name of ["x", "y"]) state.apply({ kind: "declare-exchange", exchange: pack(exchangeSpec(name)) });
  const bind = (source: string, key: string) => state.apply({ kind: "bind", binding: pack(toQueue(source, "q", key)) });
  for (let key = 0; key < 100; key++) bind("x", `${key}`.padEnd(100));
  bind("y", "k".repeat(5_000));
  state.apply({ kind: "unbind", binding: pack(toQueue("x", "q", "0".padEnd(100))) });
  const id = state.sections.protocols.get(AmqpObjects).vhosts.get("/")?.exchanges.get("x")?.id ?? 0;
  const measured = t.mock.method(Buffer, "byteLength");

  state.apply({ kind: "delete-exchange", ...at("x"), id, ifUnused: false });

  assert.equal(measured.mock.callCount(), 2, "the names of the exchange and its virtual host");
  measured.mock.restore();
  const restored = metadata().state;
  restored.restore(state.snapshot());
  const tooLarge = pack(exchangeSpec("x".repeat(amqpLimits.storedBytes)));
  const [refusal, expected] = [state, restored].map((each) => {
    try {
      return each.apply({ kind: "declare-exchange", exchange: tooLarge });
    } catch (thrown) {
      return String(thrown);
    }
  });
  assert.match(String(refusal), /has 5\d{3} bytes/);
  assert.equal(refusal, expected);
});

test("deleting a queue with many bindings computes none of their keys, and leaves those of an exchange of its name", (t) => {
  for (const others of [1, 300]) {
    const { state, declare, bindings } = metadata();
    const { id } = declare(queueSpec("amq.topic"));
    for (let key = 0; key < 100; key++)
      state.apply({ kind: "bind", binding: pack(toQueue("amq.direct", "amq.topic", `${key}`)) });
    for (let key = 0; key < others; key++)
      state.apply({ kind: "bind", binding: pack(toExchange("amq.direct", "amq.topic", `${key}`)) });
    const keys = t.mock.method(JSON, "stringify");

    state.apply({ kind: "delete-amqp-queue", ...at("amq.topic"), id });

    assert.equal(keys.mock.callCount(), 0);
    keys.mock.restore();
    const { totals, vhosts } = state.sections.protocols.get(AmqpObjects);
    assert.deepEqual(
      [bindings()?.length, totals.storedBindings, vhosts.get("/")?.bindings.from("amq.direct").size],
      [others, others, others],
    );
  }
});

test("AMQP queues leave the limit of queue groups to others, and recent changes are listed", () => {
  const { state, declare } = metadata();
  const [amqp = assert.fail()] = ["q0", "q1"].map((name) => declare(queueSpec(name)));
  const { queues } = state.sections;
  for (let count = 0; count < queueLimits.groups; count++)
    queues.createForAmqp({ topic: `other${count}`, name: "amqp", amqp });
  const { version } = queues;
  state.apply({ kind: "configure-queue", topic: "q0", name: "workers", create: "earliest", settings: {} });
  state.apply({ kind: "delete-topic", name: "q1" });
  assert.deepEqual(
    [version + 2, version, 0].map((since) => queues.changedSince(since)?.map(({ topic }) => topic)),
    [[], ["q0", "q1"], undefined],
  );
});

test("a snapshot that is written later lacks the authors that have joined meanwhile", () => {
  const { state, declare } = metadata();
  const { id } = declare({ ...queueSpec("q"), authors: [{ user: "ann" }] });
  const [expected, slices] = [state.snapshot(), state.snapshotInSlices()];
  state.apply({ kind: "join-authors", object: { vhost: "/", name: "q", id }, authors: [{ user: "bob" }] });
  assert.match(state.snapshot().toString(), /bob/);
  assert.equal(finish(slices).toString(), expected.toString());
});

test("the totals follow declarations, deletions and snapshots", () => {
  const [first, second] = [metadata(), metadata()];
  const totalsOf = ({ state }: typeof first) => ({ ...state.sections.protocols.get(AmqpObjects).totals });
  const empty = totalsOf(first);
  first.state.apply({ kind: "declare-exchange", exchange: pack(exchangeSpec("x")) });
  first.declare(queueSpec("q"));
  first.declare(queueSpec("s", { "x-queue-type": "stream" }));
  first.state.apply({ kind: "bind", binding: pack(toQueue("x", "s")) });
  first.state.apply({ kind: "set-policy", policy: policySpec("p", ".*", { "max-length-bytes": 10 * MIB }) });
  second.state.restore(first.state.snapshot());
  const full = { exchanges: 7, builtInExchanges: 6, storedQueues: 2, streams: 1, storedBindings: 1, policies: 1 };
  assert.deepEqual([totalsOf(first), totalsOf(second)], [full, full]);
  first.state.apply({ kind: "delete-vhost", vhost: "/" });
  first.state.apply({ kind: "create-vhost", vhost: "/" });
  assert.deepEqual(totalsOf(first), empty);
});

test("a policy gives each of many queues the rules that the queue would get alone", () => {
  const specs = [{}, { "x-message-ttl": 7 }, { "x-max-length": 3 }, { "x-queue-type": "stream" }].flatMap((json, at) =>
    ["a", "b", "c"].map((prefix) => queueSpec(`${prefix}${at}`, json)),
  );
  const commands = [
    { kind: "set-policy", policy: policySpec("of-a", "^a", { "message-ttl": 10 }) },
    { kind: "set-policy", policy: policySpec("all", ".*", { "message-ttl": 20, "max-length-bytes": 5_000_000 }) },
    { kind: "set-policy", policy: policySpec("all", ".*", { "message-ttl": 30 }) },
    { kind: "set-policy", policy: policySpec("of-b", "^b", { "max-length": 1 }) },
    { kind: "delete-policy", ...at("all") },
  ] as const;
  for (const level of [9, NEWEST_FEATURE_LEVEL]) {
    const historyOf = (declared: readonly AmqpQueueSpec[]) => {
      const { state, declare, queue } = metadata(level);
      for (const each of declared) declare(each);
      const steps = commands.map((command, step) => {
        state.apply(command, 1_000 * step);
        return declared.map(({ name }) => {
          const { policy, rules, topic } = queue(name) ?? assert.fail();
          const { topics, queues } = state.sections;
          return { policy, rules, served: queues.groupsOf(topic)[0]?.amqp, settings: topics.all.get(topic)?.settings };
        });
      });
      return declared.map((_, position) => steps.map((step) => step[position]));
    };
    assert.deepEqual(
      historyOf(specs),
      specs.flatMap((each) => historyOf([each])),
    );
  }
});

test("deleting an exchange or a virtual host leaves the same objects as removing its bindings first", () => {
  const all = [
    ...Array.from({ length: 80 }, (_, key) => toQueue("large", "q", `${key}`, key % 2 === 0 ? {} : { key })),
    ...[toQueue("small", "q"), toQueue("amq.direct", "q"), toExchange("large", "small"), toExchange("small", "large")],
  ];
  for (const name of ["large", "small", undefined]) {
    const outcomes = [false, true].map((unbindsFirst) => {
      const { state, declare, bindings } = metadata();
      const objects = state.sections.protocols.get(AmqpObjects);
      const create = () => {
        state.apply({ kind: "create-vhost", vhost: "/" });
        declare(queueSpec("q"));
        for (const each of ["large", "small"])
          state.apply({ kind: "declare-exchange", exchange: pack(exchangeSpec(each)) });
        for (const binding of all) state.apply({ kind: "bind", binding: pack(binding) });
      };
      const look = () => {
        const table = objects.vhosts.get("/")?.bindings;
        const sizes = [
          table?.from("large"),
          table?.from("small"),
          table?.to("queue", "q"),
          table?.to("exchange", "small"),
        ];
        return [bindings(), { ...objects.totals }, sizes.map((set) => set?.size)];
      };
      create();
      for (const binding of unbindsFirst ? all : [])
        if (name === undefined || name === binding.source) state.apply({ kind: "unbind", binding: pack(binding) });
      const id = objects.vhosts.get("/")?.exchanges.get(name ?? "")?.id ?? 0;
      state.apply(
        name === undefined
          ? { kind: "delete-vhost", vhost: "/" }
          : { kind: "delete-exchange", ...at(name), id, ifUnused: false },
      );
      const deleted = look();
      create();
      return [deleted, look()];
    });
    assert.deepEqual(outcomes[0], outcomes[1]);
  }
});

test("a virtual host is deleted in portions, and leaves no topic that one of its queues has adopted", () => {
  const { state, declare, adopt, queue, topics, groups } = metadata();
  for (const name of ["a", "b", "c"]) declare(queueSpec(name));
  adopt("second", "a");
  const left = () => {
    state.apply({ kind: "delete-vhost", vhost: "/", queuesMax: 2 });
    return ["a", "b", "c", "second"].filter((name) => queue(name) !== undefined);
  };
  assert.deepEqual(left(), ["b", "c"]);
  assert.deepEqual([left(), topics(), groups()], [[], [], []]);
  assert.equal(state.sections.protocols.get(AmqpObjects).vhosts.has("/"), false);
});

test("a restored virtual host refuses stored queues beyond its limit, until the limit is removed", () => {
  const [first, second] = [metadata(), metadata()];
  first.state.apply({ kind: "change-vhost", vhost: "/", details: { description: "Shop", maxQueues: 1 } });
  first.declare(queueSpec("a"));
  second.state.restore(first.state.snapshot());
  second.declare(queueSpec("a"));
  assert.throws(() => second.declare(queueSpec("b")), { reason: "PRECONDITION_FAILED" });
  second.state.apply({ kind: "change-vhost", vhost: "/", details: { maxQueues: -1 } });
  second.declare(queueSpec("b"));
  assert.match(String(second.state.snapshot()), /"details":\[\["\/",\{"description":"Shop"\}\]\]/);
});
