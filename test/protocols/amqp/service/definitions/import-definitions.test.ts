/** Imports and the administration of AMQP's objects, through the client of a cluster in memory. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { ImportEntry, Quire } from "../../../../../src/client/index.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { startTestCluster, type TestCluster } from "../../../../../src/testing/index.ts";
import { SHOP, userEntry } from "../../support/amqp-definitions.ts";

let cluster: TestCluster;
let quire: Quire;

before(async () => {
  cluster = await startTestCluster({
    seed: 1,
    settings: { "auth.mode": "optional", "auth.allowPlaintext": true, "auth.administrators": ["root"] },
  });
  quire = await cluster.connect({ allowPlaintext: true });
});
after(() => cluster.stop());

const lines = (entries: readonly ImportEntry[]): string[] =>
  entries.map(({ outcome, kind, name }) => `${outcome} ${kind} ${name}`);
const importing = (json: object, dryRun = false): Promise<ImportEntry[]> =>
  quire.amqp().importDefinitions(json, { dryRun });
const logIn = (user: string, password: string): Promise<Quire> =>
  cluster.connect({ user, password, allowPlaintext: true });
const userOf = async (user: string, password: string): Promise<string> =>
  (await (await logIn(user, password)).security.caller()).user;

test("a dry run predicts the import, a repetition changes nothing, and the export has the same objects", async () => {
  const predicted = await importing(SHOP, true);
  assert.deepEqual(new Set(predicted.map(({ outcome }) => outcome)), new Set(["created"]));
  assert.equal((await quire.amqp().list("vhost", { contains: "shop" })).length, 0);
  assert.deepEqual(await importing(SHOP), predicted);
  assert.deepEqual(new Set((await importing(SHOP)).map(({ outcome }) => outcome)), new Set(["exists"]));
  const { policies, exchanges, queues, bindings } = await quire.amqp().exportDefinitions();
  assert.deepEqual({ vhosts: SHOP.vhosts, policies, exchanges, queues, bindings }, SHOP);
});

test("conflicts, refusals and what Quire lacks are listed alike in a dry run and an import, and stop nothing else", async () => {
  const vhost = "mixed";
  await quire.amqp().declare("vhost", { name: vhost });
  await quire.amqp().declare("exchange", { vhost, name: "taken", type: "fanout" });
  await quire.amqp().declare("policy", { vhost, name: "tuned", pattern: "x", definition: { "max-length": 5 } });
  const definitions = {
    vhosts: [{ name: vhost, metadata: { default_queue_type: "quorum" } }],
    parameters: [{ vhost, component: "shovel", name: "away", value: {} }],
    global_parameters: [{ name: "internal_cluster_id" }, { name: "mqtt_port_to_vhost_mapping" }],
    policies: [
      { vhost, name: "tuned", pattern: "x", definition: { "max-length": 9 } },
      { vhost, name: "ha", pattern: "x", definition: { "ha-mode": "all" } },
      { vhost, name: "ahead", pattern: "a(?!mq)", definition: { expires: 1 } },
    ],
    exchanges: [
      { vhost, name: "taken", type: "topic" },
      { vhost, name: "hash", type: "x-modulus-hash" },
    ],
    queues: [
      { vhost, name: "good" },
      { vhost, name: "bad", arguments: { "x-message-ttl": "soon" } },
      { vhost, name: "brief", durable: false, auto_delete: true },
    ],
    bindings: ["hash", "taken", "absent", "amq.direct"].map((source) => ({ vhost, source, destination: "good" })),
  };
  const predicted = await importing(definitions, true);
  assert.deepEqual(await importing(definitions), predicted);
  assert.deepEqual(
    lines(predicted).map((line) => line.replace(/ to queue.*/, "")),
    [
      ...["created vhost mixed", "skipped shovel away", "skipped global parameter mqtt_port_to_vhost_mapping"],
      ...[
        "conflict policy tuned",
        "created policy ha",
        "failed policy ahead",
        "conflict exchange taken",
        "skipped exchange hash",
      ],
      ...["created queue good", "failed queue bad", "skipped queue brief"],
      ...[
        'skipped binding "hash"',
        'skipped binding "taken"',
        'failed binding "absent"',
        'created binding "amq.direct"',
      ],
    ],
  );
  assert.equal(predicted.find(({ name }) => name === "ha")?.reason, "Quire ignores ha-mode");
  assert.equal((await quire.amqp().list("queue", { vhost }))[0]?.type, "quorum");
  assert.deepEqual((await quire.amqp().list("policy", { vhost, contains: "TUNED" }))[0]?.definition, {
    "max-length": 5,
  });
});

test("later queues get the imported default type and its policies, and an export keeps the type of each queue", async () => {
  const [amqp, vhost] = [quire.amqp(), "typed"];
  const queues = async () =>
    (await amqp.list("queue", { vhost })).map(({ name, type, policy = "none" }) => `${name} ${type} ${policy}`);
  await importing({ vhosts: [{ name: vhost }], queues: [{ vhost, name: "older" }] });
  await importing({
    vhosts: [{ name: vhost, default_queue_type: "quorum" }],
    policies: [{ vhost, name: "retries", pattern: ".", definition: { "delivery-limit": 3 } }],
    queues: [
      { vhost, name: "amq.gen-a" },
      { vhost, name: "auto", auto_delete: true },
      { vhost, name: "mqtt-subscription-sensorqos1" },
    ],
  });
  for (const name of ["older", "later", "later"]) await amqp.declare("queue", { vhost, name });
  const expected = ["amq.gen-a classic none", "auto classic none", "later quorum retries", "older classic none"];
  assert.deepEqual(await queues(), expected);

  const exported = await amqp.exportDefinitions();
  await amqp.delete("vhost", { name: vhost });
  await amqp.importDefinitions(exported, { vhost });
  assert.deepEqual(await queues(), expected);
  assert.deepEqual(lines(await importing({ vhosts: [{ name: vhost, default_queue_type: "stream" }] })), [
    "conflict vhost typed",
  ]);
});

test("users log in with their old passwords, and no existing password or special name is taken over", async () => {
  await quire.security.createUser("resident", { password: "its own password" });
  const users = [
    userEntry("u256", "pâss"),
    userEntry("u512", "other", "sha512"),
    userEntry("umd5", "weak", "md5"),
    { name: "plain", password: "given" },
  ];
  const refused = ["resident", "guest", "root", "role:ops"].map((name) =>
    userEntry(name, "intruder", "sha256", name === "resident" ? [] : ["administrator"]),
  );
  const entries = await importing({ users: [...users, ...refused] });
  assert.deepEqual(lines(entries).slice(4, 8), [
    "exists user resident",
    "skipped user guest",
    "skipped user root",
    "skipped user role:ops",
  ]);
  assert.deepEqual(new Set(entries.slice(8).map(({ outcome }) => outcome)), new Set(["skipped"]));
  assert.match(entries[2]?.reason ?? "", /no password/);
  assert.deepEqual(
    [await userOf("u256", "pâss"), await userOf("u512", "other"), await userOf("plain", "given")],
    ["u256", "u512", "plain"],
  );
  for (const [user, password] of [
    ["u512", "pâss"],
    ["umd5", "weak"],
    ["resident", "intruder"],
  ] as const) {
    await assert.rejects(userOf(user, password), { reason: "CREDENTIALS_REFUSED" });
  }
});

test("permissions become rules that allow no more, and lists show only what they allow", async () => {
  await importing(SHOP);
  const access = { vhost: "shop", user: "app" };
  const permissions = [{ ...access, configure: "^orders$", write: "events", read: "" }];
  const entries = await importing({
    users: [userEntry("app", "secret")],
    permissions,
    topic_permissions: [{ ...access, exchange: "events", write: "^eu", read: ".*" }],
  });
  assert.match(
    entries.find(({ kind }) => kind === "permission")?.reason ?? "",
    /^write "events" is narrowed to events\*/,
  );
  const rules = (await quire.security.rules({ principal: "user:app" })).map(
    ({ deny, operation, resource, name }) => `${deny ? "deny " : ""}${operation} ${resource} ${name}`,
  );
  const onBoth = (operation: string, name: string): string[] => [
    `${operation} exchange shop:${name}`,
    `${operation} queue shop:${name}`,
  ];
  const expected = [
    "describe vhost shop",
    ...onBoth("create", "orders"),
    ...onBoth("delete", "orders"),
    ...onBoth("write", "events*"),
    "deny write exchange shop:events",
  ];
  assert.deepEqual(new Set(rules), new Set(expected));
  const amqp = (await logIn("app", "secret")).amqp();
  assert.deepEqual(await amqp.list("vhost"), [{ name: "shop", policies: 1, exchanges: 1, queues: 1, bindings: 1 }]);
  await assert.rejects(amqp.list("queue", { vhost: "/" }), { reason: "VHOST_NOT_FOUND" });
  for (const name of ["graveyard", "absent"])
    await assert.rejects(amqp.delete("queue", { vhost: "shop", name }), { reason: "PERMISSION_DENIED" });
  await assert.rejects(amqp.importDefinitions(SHOP, { dryRun: true }), { reason: "PERMISSION_DENIED" });
});

test("an expression that needs a further character carries over exactly, and server-named queues still work", async () => {
  const entries = await importing({
    vhosts: [{ name: "exact" }],
    users: [userEntry("core", "secret")],
    permissions: [{ vhost: "exact", user: "core", configure: "^core(\\..+)?$", read: "^amq\\.gen-.+" }],
  });
  assert.deepEqual(
    entries.filter(({ reason }) => reason !== ""),
    [],
  );
  const amqp = (await logIn("core", "secret")).amqp();
  const declare = (name: string) => amqp.declare("exchange", { vhost: "exact", name, type: "fanout" });
  for (const name of ["core", "core.a"]) await declare(name);
  for (const name of ["core.", "cores"]) await assert.rejects(declare(name), { reason: "PERMISSION_DENIED" });
  const denied = (await quire.security.rules({ principal: "user:core" })).filter(({ deny }) => deny);
  assert.deepEqual(new Set(denied.map(({ name }) => name)), new Set(["exact:core."]));
});

test("a tag is reported with what it loses, also if the user's permissions come in a later request", async () => {
  const entries = await importing(
    {
      users: [
        userEntry("late", "secret", "sha256", ["monitoring"]),
        ...Array.from({ length: amqpLimits.importEntriesAtOnce }, (_, at) => ({ name: `filler${at}` })),
      ],
      permissions: [{ vhost: "/", user: "late" }],
      queues: [{ vhost: "/", name: "wide", arguments: { "x-queue-leader-locator": "balanced" } }],
    },
    true,
  );
  const reasonOf = (kind: string) => entries.find((entry) => entry.kind === kind)?.reason ?? "";
  assert.match(reasonOf("tag"), /^connections and consumers need/);
  assert.equal(reasonOf("queue"), "Quire ignores x-queue-leader-locator");
});

test("a user for monitoring sees the queues of its virtual hosts, and can change none", async () => {
  await importing(SHOP);
  await importing({
    vhosts: [{ name: "other" }],
    users: [userEntry("scaler", "secret", "sha256", ["monitoring"])],
    permissions: [{ vhost: "shop", user: "scaler", configure: "^$", write: "^$", read: "^$" }],
  });
  const amqp = (await logIn("scaler", "secret")).amqp();
  const names = async (of: typeof amqp): Promise<string[]> =>
    (await of.list("queue", { vhost: "shop" })).map(({ name }) => name);
  assert.deepEqual(await names(amqp), await names(quire.amqp()));
  await assert.rejects(amqp.list("queue", { vhost: "other" }), { reason: "VHOST_NOT_FOUND" });
  await assert.rejects(amqp.delete("queue", { vhost: "shop", name: "orders" }), { reason: "PERMISSION_DENIED" });
});

test("a queue is listed with its numbers, and its topic and group name it", async () => {
  const amqp = quire.amqp();
  for (const name of ["a-empty", "a-full"]) await amqp.declare("queue", { name });
  for (const value of [1, 2]) await quire.topic("a-full").send(value);
  await cluster.clock.advance("3 seconds");
  const first = await amqp.page("queue", { vhost: "/", order: "ready", pageSize: 1 });
  const { name, ready, consumers, topic, group, nodeId } = first.items[0] ?? assert.fail();
  assert.deepEqual(
    [name, ready, consumers, topic, group, nodeId !== undefined, first.total],
    ["a-full", 2, 0, "a-full", "amqp", true, 2],
  );
  const marks = [
    (await quire.topic("a-full").describe()).amqpQueue,
    (await quire.queues({ topic: "a-full" }))[0]?.amqpQueue,
  ];
  assert.deepEqual(marks, Array(2).fill({ vhost: "/", name: "a-full" }));
  await assert.rejects(amqp.delete("queue", { name }, { ifEmpty: true }), { reason: "PRECONDITION_FAILED" });
  assert.equal(await amqp.purge({ name }), 2);
  await amqp.delete("queue", { name });
  await assert.rejects(amqp.delete("queue", { name }), { reason: "QUEUE_NOT_FOUND" });
});

test("pages of bindings miss none that differ only in their arguments, and a binding is deleted by its JSON", async () => {
  const [amqp, vhost] = [quire.amqp(), "paged"];
  await amqp.declare("vhost", { name: vhost });
  const ends = { vhost, source: "amq.headers", destination: "amq.fanout", destinationType: "exchange" } as const;
  await amqp.declare("binding", { ...ends, arguments: { n: 1 } });
  await amqp.declareExactly(
    { kind: "binding", spec: { ...ends, routingKey: "", arguments: [["n", { type: "b", value: 2 }]] } },
    undefined,
    {},
  );
  const first = await amqp.page("binding", { vhost, pageSize: 1 });
  const second = await amqp.page("binding", { vhost, pageSize: 1, after: first.next });
  assert.deepEqual(
    [new Set([...first.items, ...second.items].map((binding) => binding.arguments["n"])), second.next],
    [new Set([1, 2]), undefined],
  );
  await amqp.delete("binding", { ...ends, arguments: { n: 2 } });
  await assert.rejects(amqp.delete("binding", { ...ends, arguments: { n: 2 } }), { reason: "BINDING_NOT_FOUND" });
  await assert.rejects(amqp.delete("policy", { vhost, name: "absent" }), { reason: "POLICY_NOT_FOUND" });
});

test("the hash of an empty password admits nobody, as in RabbitMQ", async () => {
  await importing({ users: [userEntry("blank", ""), userEntry("filled", "x")] });
  const users = await quire.security.users();
  const hasPassword = (user: string) => users.find(({ name }) => name === user)?.hasPassword;
  assert.deepEqual([hasPassword("blank"), hasPassword("filled")], [false, true]);
});

test("an expression that needs a further character takes away no name that the user may use", async () => {
  const permit = (read: string) => importing({ permissions: [{ user: "elder", vhost: "/", read }] });
  await quire.security.createUser("elder");
  await permit("^a$");
  assert.match((await permit("^(a|b).+"))[0]?.reason ?? "", /exclude \/:a, which/);
  const denied = (await quire.security.rules({ principal: "user:elder" })).filter(({ deny }) => deny);
  assert.deepEqual(new Set(denied.map(({ name }) => name)), new Set(["/:b"]));
});

test("the limits and texts of a virtual host survive an export and an import, which changes none that exists", async () => {
  const [amqp, name] = [quire.amqp(), "capped"];
  const details = { description: "Sales", tags: "eu,prod", maxConnections: 0, maxQueues: 5 };
  await amqp.declare("vhost", { name, ...details });
  const [listed, exported] = [await amqp.list("vhost", { vhost: name }), await amqp.exportDefinitions()];
  assert.deepEqual(listed, [{ name, ...details, policies: 0, exchanges: 0, queues: 0, bindings: 0 }]);
  await amqp.delete("vhost", { name });
  await amqp.importDefinitions(exported, { vhost: name });
  assert.deepEqual(await amqp.list("vhost", { vhost: name }), listed);
  await amqp.declare("vhost", { name, maxQueues: 6 });
  assert.deepEqual(lines(await amqp.importDefinitions(exported, { vhost: name })), [
    "exists vhost capped",
    "exists vhost description capped",
    "conflict vhost limits capped",
  ]);
});

test("a virtual host is imported with more queues than its limit, also in several requests", async () => {
  const vhost = "crowded";
  const entries = await importing({
    vhosts: [{ name: vhost }],
    global_parameters: Array.from({ length: amqpLimits.importEntriesAtOnce - 2 }, (_, at) => ({ name: `${at}` })),
    parameters: [{ vhost, component: "vhost-limits", name: "limits", value: { "max-queues": 1 } }],
    queues: ["a", "b", "c"].map((name) => ({ vhost, name })),
  });
  const [{ queues, maxQueues } = assert.fail()] = await quire.amqp().list("vhost", { vhost });
  assert.deepEqual([queues, maxQueues, entries.filter(({ outcome }) => outcome === "failed")], [3, 1, []]);
});

test("limits without their value are reported", async () => {
  const entries = await importing({ parameters: [{ vhost: "/", component: "vhost-limits", name: "limits" }] });
  assert.deepEqual(lines(entries), ["skipped vhost limits /"]);
});

test("the permissions of one user in many virtual hosts do not overtake each other", async () => {
  const vhosts = Array.from({ length: 8 }, (_, at) => ({ name: `site${at}` }));
  const entries = await importing({
    vhosts,
    users: [{ name: "everywhere" }],
    permissions: vhosts.map(({ name }) => ({ vhost: name, user: "everywhere" })),
  });
  assert.deepEqual(new Set(entries.map(({ outcome }) => outcome)), new Set(["created"]));
  assert.equal((await quire.security.rules({ principal: "user:everywhere" })).length, vhosts.length);
});
