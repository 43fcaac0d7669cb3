/** A backup that an earlier build has written, with the state of every protocol. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SCHEMAS_TOPIC } from "../../../src/base/topics/schemas-topic.ts";
import { planFacts, planText } from "../../../src/cli/backup/plan-text.ts";
import { summaryOf } from "../../../src/cli/backup/summary.ts";
import { FolderStore } from "../../../src/core/object-store/folder-store.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { startTestCluster } from "../../../src/testing/index.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { filesOf, type Manifest } from "../../../src/tools/backup/manifest.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointOf } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { verifyBackups } from "../../../src/tools/backup/verify-backups.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { coreKinds } from "../../../src/tools/state-kinds/core-kinds.ts";
import { leftOutOfExport, leftOutOfRestore } from "../../../src/tools/state-kinds/left-out.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { setUp } from "../../tools/mirror/queue-mirror-scene.ts";

const { signal } = new AbortController();
const ID = "20300101-000003-089";
const saved = new Destination(new FolderStore("test/protocols/together/backup-format-6"));

async function start(context: TestContext, seed: number) {
  const cluster = await startTestCluster({ seed, brokers: 1, now: Date.UTC(2030, 0, 1, 0, 1) });
  context.after(() => cluster.stop());
  return { cluster, quire: await cluster.connect() };
}

async function restored(context: TestContext, { kinds = stateKinds, groups = true } = {}) {
  const { quire, cluster } = await start(context, 2);
  const choices = { topics: [], renames: new Map(), replicasMax: 1, groups, access: groups, stateKinds: kinds };
  const planned = await planRestore(quire, saved, pointOf(await saved.manifest(ID)), choices);
  const plan = { ...planned, leftOut: await leftOutOfRestore(quire, planned, choices) };
  await runRestore(quire, saved, plan, { signal });
  return { quire, cluster, plan };
}

test("the saved backup verifies, and its manifest lists all its files", async () => {
  const manifest = await saved.manifest(ID);
  assert.deepEqual(await verifyBackups(saved, [ID], () => {}), [{ id: ID, chunks: 9, bytes: 1_084, problems: [] }]);
  assert.deepEqual([...filesOf(manifest).keys()].sort(), [...(await saved.chunkSizes()).keys()].sort());
  const { records, bytes, mqtt } = summaryOf(manifest, stateKinds);
  assert.deepEqual([records, bytes, mqtt], [6, 709, { mappings: 1, retained: 1, sessions: 1 }]);
});

test("a restore brings back the state of every protocol", async (context) => {
  const { quire, plan } = await restored(context);
  assert.deepEqual(plan.leftOut, []);
  assert.match(
    planText(plan, undefined),
    /Of AMQP: 1 virtual host, 1 policy, 2 exchanges, 3 queues and 3 bindings.\n\nOf MQTT: 1 mapping, 1 retained message and 1 session./,
  );
  assert.match(planText(plan, undefined), /TO COPY +AMQP QUEUE\n.* B +\S+ in \S+\n/s);
  assert.deepEqual(planFacts(plan).mqtt, { mappings: 1, retained: 1, sessions: 1, warnings: [] });
  const ship = await quire.topic("orders").queue("ship").describe();
  assert.deepEqual([ship.waiting, ship.retrying, (await quire.schedules())[0]?.name], [0, 2, "nightly"]);
  assert.equal((await quire.groups().describe("readers")).partitions[0]?.committed, 3);
  assert.deepEqual(await (await quire.backupCalls()).kafkaOffsets("billing", () => true), [
    { topic: "orders", partition: 0, offset: 1, metadata: "m" },
  ]);
  const { queue, binding } = await quire.amqp().storedObjects({});
  assert.deepEqual([queue.map(({ name }) => name).sort(), binding.length], [["graveyard", "log", "orders"], 3]);
  assert.equal((await quire.topic("amqp.shop.graveyard").queue("amqp").describe()).waiting, 1);
  assert.deepEqual((await quire.mqtt().mappings()).mappings, [
    { filter: "sensors/#", topic: "sensors", partitions: 1 },
  ]);
  assert.notEqual(await quire.mqtt().retainedMessage("sensors/door"), undefined);
  await quire.mqtt().client("sleeper");
  assert.equal(
    (await quire.halfMessages().list("orders")).messages[0]?.transactionId,
    "0-f52dc6e7de8618f908201cdaf07c3c6d",
  );
});

test("a backup of the restored cluster has the same format, and the same fields in the same order", async (context) => {
  const { quire } = await restored(context);
  const store = new MemoryStore();
  const destination = new Destination(store);
  const { id } = (await createBackup(quire, destination, { topics: [], full: false, stateKinds, signal })).manifest;
  const fieldsOf = (manifest: Manifest) =>
    [
      manifest,
      manifest.amqp,
      manifest.mqtt,
      ...manifest.topics.flatMap((topic) => [topic, ...topic.partitions, ...(topic.amqpQueues ?? [])]),
    ].map((part) => Object.keys(part ?? {}).join());
  assert.deepEqual(fieldsOf(await destination.manifest(id)), fieldsOf(await saved.manifest(ID)));
  assert.match(String(await store.get(`backups/${id}.jsonl`)), /^{"format":6,/);
});

test("a restore without groups and access names all state that it skips", async (context) => {
  assert.deepEqual((await restored(context, { groups: false })).plan.leftOut, [
    "2 consumer groups (billing, readers)",
    "3 queue groups (AMQP queue 'graveyard' in vhost 'shop', AMQP queue 'orders' in vhost 'shop', ship of orders)",
    "users, rules and quotas",
    "1 schedule (nightly of orders)",
    "the configurations of 1 share group (mailer)",
    "the arguments and bindings of 3 AMQP queues (graveyard, log, orders)",
    "3 AMQP objects (exchange events in shop, exchange lost in shop, policy cap in shop)",
    "the half messages of 1 topic (orders)",
    "MQTT's mappings, retained messages and sessions",
  ]);
});

test("a build without the protocols restores the rest, and names their parts", async (context) => {
  const { quire, plan } = await restored(context, { kinds: coreKinds });
  assert.deepEqual(plan.leftOut, [
    "AMQP's virtual hosts, policies, exchanges, queues and bindings, because this build of Quire lacks AMQP",
    "half messages, because this build of Quire lacks RocketMQ",
    "MQTT's mappings, retained messages and sessions, because this build of Quire lacks MQTT",
  ]);
  const topic = quire.topic("amqp.shop.graveyard");
  assert.equal((await topic.queue("amqp").describe()).waiting, 1);
  const queueRetentionMs = plan.point.topics[0]?.settings.retentionMs ?? assert.fail();
  assert.notEqual(
    (await topic.describe()).settings.retentionMs,
    queueRetentionMs,
    "the topic of a queue gets the retention of an ordinary one",
  );
});

test("a mirror and an export name each omitted kind that exists, and none that does not", async (context) => {
  const [{ quire, cluster }, empty] = [await restored(context), (await start(context, 3)).quire];
  const choice = topicChoice({ topics: ["*"], exclude: [], groups: ["*"], prefix: "" });
  const namedBy = async (source: typeof quire, kinds: typeof stateKinds) => {
    const mirror = quireSource({ source, target: empty, stateKinds: kinds });
    const notices = (await mirror.topics(() => true)).flatMap((topic) => topic.notices ?? []);
    return {
      mirror: [...(await mirror.leftOut(choice)), ...notices],
      definition: await leftOutOfExport(source, kinds),
    };
  };
  assert.deepEqual(await namedBy(empty, stateKinds), { mirror: [], definition: [] });

  // The state that the saved backup lacks.
  const topic = quire.topic("failing");
  await topic.create({ partitions: 1 });
  await topic.queue("run").create({ abandonAfterMs: 86_400_000, retries: { delayMsMin: 60_000, delayMsMax: 60_000 } });
  await (await cluster.connect({ producer: "billing" })).topic("failing").send(1);
  const worker = await topic.work("run", () => assert.fail());
  await cluster.clock.advance(1_000);
  await worker.close();
  await topic.queue("run").pause();
  await quire.topic(SCHEMAS_TOPIC).create({ partitions: 1, settings: { cleanup: "compact" } });
  await quire.mqtt().dropDenied();
  await quire.security.createToken({ user: "alice" });
  // Only carol has a secret in the source, and exists without one in the target.
  for (const { security } of [quire, empty])
    for (const user of ["carol", "dave", "erin"]) await security.createUser(user);
  for (const user of ["carol", "dave"]) await quire.security.createToken({ user });
  await empty.security.createToken({ user: "dave" });
  const ofSecrets = (await namedBy(quire, stateKinds)).mirror.filter((text) => text.includes("passwords"));
  assert.deepEqual(ofSecrets, ["the passwords and tokens of 1 user (carol)"]);

  const unnamed: string[] = [];
  for (const kind of stateKinds) {
    const named = await namedBy(quire, [kind]);
    for (const tool of ["mirror", "definition"] as const) {
      assert.doesNotMatch(named[tool].join(), /could not be listed/);
      if ("omitted" in kind[tool] && !("notNamedBecause" in kind[tool]) && named[tool].length === 0)
        unnamed.push(`${tool}: ${kind.name}`);
    }
  }
  // Only suspended routes lose anything with their authors; authors.test.ts has those.
  assert.deepEqual(unnamed, ["mirror: authors of routes", "definition: authors of routes"]);
});

test("a mirror names the state of both protocols if MQTT is mapped to an AMQP stream", async (context) => {
  const { quire, round } = await setUp(context, "events");
  await quire.amqp().declare("queue", { name: "events", arguments: { "x-queue-type": "stream" } });
  await quire.mqtt().map("events/#", "events");
  await quire.topic("events").send(1);
  assert.match(await round(), /^events: belongs to an AMQP queue.*\nevents: holds MQTT messages.*$/);
});
