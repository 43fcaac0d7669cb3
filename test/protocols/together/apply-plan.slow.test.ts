import assert from "node:assert/strict";
import { test } from "node:test";
import { Ajv } from "ajv";
import { parse } from "yaml";
import { QuireError } from "../../../src/client/index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { checkPlan } from "../../../src/tools/cluster-file/apply-plan.ts";
import { clusterFileSchema } from "../../../src/tools/cluster-file/cluster-file.ts";
import { start } from "../../tools/cluster-file/apply-scene.ts";

const EVERYTHING = `
topics:
  - { name: orders, partitions: 2, retentionMs: 30d, timestampType: append, kafkaConfigs: { compression.type: lz4, preallocate: true } }
  - { name: 007, cleanup: compact, compactionLagMs: 1500ms, recordBytesMax: 2000000 }
  - { name: __proto__, tiered: false, localRetentionMs: 1h }
queueGroups:
  - { name: no, topic: orders, order: key, from: latest, retries: { attempts: 7 }, filter: { key: "eu.#", separator: . }, keepFinished: { ms: 1h } }
  - { name: 1e3, topic: __proto__, keepFinished: { bytes: 1MiB }, tenantLimits: { ratePeriodMs: 5s } }
  - { name: audit, topic: log, shareGroup: true }
shareGroups: [{ name: audit, configs: { share.auto.offset.reset: earliest, share.delivery.count.limit: 7 } }]
schedules:
  - { name: nightly, topic: orders, cron: 0 3 * * *, timeZone: Europe/Berlin, key: { base64: /wA= }, value: '{"a":1}', headers: [{ key: a, value: "" }] }
  - { name: tick, topic: orders, everyMs: 1d, overlap: skip, priority: 3, tenant: t }
virtualHosts: [{ name: shop }]
policies:
  - { name: short, vhost: shop, pattern: ".*", priority: -1, definition: { message-ttl: 1000 } }
  - { name: long, vhost: shop, pattern: ^mail, definition: { message-ttl: 60000 } }
exchanges: [{ name: events, vhost: shop, type: headers, autoDelete: true }]
amqpQueues:
  - { name: mail, vhost: shop, arguments: { x-queue-type: quorum } }
  - { name: log, arguments: { x-queue-type: stream } }
  - { name: adopting, arguments: { x-quire-topic: orders } }
  - { name: attached, attach: { topic: __proto__, group: 1e3 } }
bindings:
  - { source: events, destination: mail, vhost: shop, arguments: { x-match: any, n: 1.5, __proto__: "007" } }
  - { source: amq.topic, destination: log, routingKey: "#" }
mqttMappings: [{ filter: z/+, topic: orders, levels: [2] }, { filter: +/a, topic: log }]
users: [{ name: no, roles: [b, a] }]
rules:
  - { principal: "user:no", operation: describe, resource: cluster, deny: false }
  - { principal: "role:a", operation: write, resource: mqtt, name: "z/%u", deny: true }
quotas: [{ user: no, connections: 9, bytesInPerSecond: 1MiB }, { clientId: "*", requestsPerSecond: 100000 }]
`;

test("an export fits the schema, and makes an equal cluster even if every run fails after its first change", async (t) => {
  const source = await start(t);
  await source.apply(EVERYTHING);
  assert.deepEqual(await source.apply(EVERYTHING, { prunes: true }), []);
  const file = await source.exported();
  assert.match(file, /share.auto.offset.reset"?: earliest.*shareGroup: true/s);
  assert.match(file, /timestampType: append\n +kafkaConfigs: { compression.type: lz4/);
  const fits = new Ajv({ allowUnionTypes: true }).compile(clusterFileSchema(stateKinds));
  assert.ok(fits(parse(file)), JSON.stringify(fits.errors));
  assert.equal(fits({ topics: [{ name: "a", partition: 1 }] }), false);
  const target = await start(t);
  for (let plan = await target.plan(file); plan.changes.length > 0;) {
    const left = plan.changes.length;
    const changes = plan.changes.map((each) => ({
      ...each,
      run: () => each.run().then(() => Promise.reject(new QuireError("NOT_READY", "no answer"))),
    }));
    await assert.rejects(
      await checkPlan({ ...plan, changes }, { allowsLoss: false }),
      new RegExp(`f:\\d+: .*no answer\n0 of ${left} changes`),
    );
    plan = await target.plan(file);
    assert.ok(plan.changes.length < left);
  }
  assert.equal(await target.exported(), file);
  assert.deepEqual(await target.apply(file, { prunes: true }), []);
});

test("a change that the cluster would refuse stops all others before they begin", async (t) => {
  const { apply, exported } = await start(t);
  await apply(EVERYTHING);
  const before = await exported();
  const refused: [string, string][] = [
    ["  - { name: more, replicas: 3 }", "broker"],
    ["  - { name: orders, replicas: 3 }", "broker"],
    ["  - { name: orders, tiered: true }", "object store"],
    ["  - { name: orders, partitions: 1 }", "cannot be removed"],
    ["queueGroups: [{ name: a, topic: typo }]", "needs topic typo"],
    ["queueGroups: [{ name: no, topic: orders, order: none }]", "cannot change"],
    ["queueGroups: [{ name: no, topic: orders, retries: { delayMsMin: 2h } }]", "retries.delayMsMin"],
    ["schedules: [{ name: a, topic: orders }]", "either a cron"],
    ["exchanges: [{ name: events, vhost: shop, type: topic }]", "cannot change"],
    ["bindings: [{ source: amq.typo, destination: log }]", "needs exchange"],
    ["mqttMappings: [{ filter: +, topic: first }, { filter: a, topic: first }]", "never match"],
    ["users: [{ name: a, passwordEnv: UNSET }]", "not set"],
  ];
  for (const [line, message] of refused)
    await assert.rejects(apply(`topics:\n  - name: first\n${line}`), new RegExp(`f:3: .*${message}`), line);
  assert.equal(await exported(), before);
});

test("a change that loses something needs the flag", async (t) => {
  const { apply } = await start(t);
  await apply(EVERYTHING);
  const ofTopic = ["retentionMs: 1d", "retentionBytes: 1GiB", "partitions: 3", "flush: interval", "cleanup: compact"];
  const ofGroup = ["filter: { key: eu.de }", "onExpiry: discard", "keepFinished: { ms: 1s }", "abandonAfterMs: 1h"];
  for (const file of [
    ...ofTopic.map((setting) => `topics: [{ name: orders, ${setting} }]`),
    ...ofGroup.map((setting) => `queueGroups: [{ name: no, topic: orders, ${setting} }]`),
    "policies: [{ name: new, vhost: shop, pattern: mail, priority: 5, definition: { max-length: 1 } }]",
    "mqttMappings: [{ filter: +/a, topic: log }, { filter: z/+, topic: orders }]",
    "mqttMappings: [{ filter: z/+, topic: orders, levels: [] }]",
    "users: [{ name: no, roles: [a] }]",
  ]) {
    await assert.rejects(apply(file), /--allow-loss/, file);
    assert.notDeepEqual(await apply(file, { allowsLoss: true }), []);
    assert.deepEqual(await apply(file), []);
  }
  await assert.rejects(
    apply('policies: [{ name: short, vhost: shop, pattern: ".*", definition: { message-ttl: 1000 } }]', {
      prunes: true,
    }),
    /--allow-loss/,
  );
  const three = await start(t, 3);
  await three.apply("topics: [{ name: a }]");
  for (const setting of ["replicas: 2", "writeQuorum: 1, readQuorum: 3"])
    await assert.rejects(three.apply(`topics: [{ name: a, ${setting} }]`), /--allow-loss/);
});

test("omitted sections, objects and settings stay as they are", async (t) => {
  const { apply, exported } = await start(t);
  await apply(EVERYTHING);
  const edits = [
    ["topics: [{ name: orders, retentionMs: 60d }]", "retentionMs: 30d", "retentionMs: 60d"],
    ["topics: [{ name: orders, kafkaConfigs: { compression.type: zstd } }]", "lz4", "zstd"],
    ["queueGroups: [{ name: no, topic: orders, filter: {} }]", '{ key: "eu.#" }', "{}"],
    ["schedules: [{ name: nightly, topic: orders, everyMs: 2d }]", /cron: .*\n.*Berlin/, "everyMs: 2d"],
    ["quotas: [{ user: no, connections: 10 }]", "connections: 9", "connections: 10"],
    [
      'mqttMappings: [{ filter: "#", topic: log }]',
      "\n\nusers",
      '\n  - { filter: "#", topic: log, partitions: 1 }\n\nusers',
    ],
  ] as const;
  for (const [file, former, next] of edits) {
    const before = await exported();
    assert.equal((await apply(file)).length, 1);
    assert.equal(await exported(), before.replace(former, next));
    assert.deepEqual(await apply(file), []);
  }
});

test("pruning deletes unlisted objects, but none that Quire or a remaining object needs", async (t) => {
  const { quire, apply, exported } = await start(t);
  const empty = await exported();
  await apply(EVERYTHING);
  for (const name of ["quire.schemas", "mqtt", "orders.no.dead", "orders.replies", "stray"])
    await quire.topic(name).create({ ifNotExists: true });
  assert.deepEqual(await apply(empty), []);
  for (const key of ["topics", "users", "virtualHosts", "amqpQueues"])
    await assert.rejects(apply(`${key}: []`, { prunes: true }), /--prune would delete/);
  assert.deepEqual(await apply(EVERYTHING, { prunes: true }), ["delete topic stray"]);
  await apply(empty, { prunes: true });
  assert.equal((await quire.topics()).map(({ name }) => name).join(), "mqtt,quire.schemas");
  await quire.topic("mqtt").delete();
  assert.equal(await exported(), empty);
});
