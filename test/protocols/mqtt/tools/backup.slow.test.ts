/** Backups and restores of MQTT's state, between clusters of three brokers in simulated time. */

import assert from "node:assert/strict";
import { before, mock, test } from "node:test";
import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { systemClock, systemRandom } from "../../../../src/base/system-ports.ts";
import { MQTT_PARTITIONS, MQTT_TOPIC } from "../../../../src/base/topics/coordinator-topic.ts";
import { planText } from "../../../../src/cli/backup/plan-text.ts";
import type { Quire } from "../../../../src/client/index.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { MqttBackupCalls } from "../../../../src/protocols/mqtt/client/mqtt-backup-calls.ts";
import { RestoreDraft } from "../../../../src/protocols/mqtt/state/sessions/backup/restore-draft.ts";
import { mqttIn } from "../../../../src/protocols/mqtt/tools/backup/saved-mqtt.ts";
import { startTestCluster } from "../../../../src/testing/index.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { filesOf, type Manifest } from "../../../../src/tools/backup/manifest.ts";
import { pruneBackups } from "../../../../src/tools/backup/prune-backups.ts";
import { planRestore, type RestoreChoices } from "../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { verifyBackups } from "../../../../src/tools/backup/verify-backups.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";
import { publishPacket } from "../support/raw-client.ts";

const { signal } = new AbortController();
const RETAIN = { retain: true };
const SHARE = "$share/workers/tasks/#";
const destination = new Destination(new MemoryStore());
const coordinatorOf = (key: string): number => partitionOfKey(Buffer.from(key), MQTT_PARTITIONS);
const clientsOf = (coordinator: number): string[] =>
  Array.from({ length: 300 }, (_, n) => `c${n}`).filter((id) => coordinatorOf(id) === coordinator);
/** Its session is restored after its group. */
const WORKER = clientsOf(MQTT_PARTITIONS - 1)[0] as string;

/** A backup uses the ports of the system, so these get the time and the randomness of the simulated client. */
async function backUp(
  { client: { quire, process } }: MqttScenario,
  to = destination,
  topics: string[] = [],
): Promise<Manifest> {
  const mocks = [
    ...(["wallMs", "monotonicMs", "every"] as const).map((name) =>
      mock.method(systemClock, name, process.clock[name].bind(process.clock)),
    ),
    mock.method(systemRandom, "uuid", () => process.random.uuid()),
  ];
  try {
    return (await createBackup(quire, to, { topics, full: false, stateKinds, signal })).manifest;
  } finally {
    for (const each of mocks) each.mock.restore();
  }
}

async function restore(
  quire: Quire,
  timeMs: number,
  given: Partial<RestoreChoices> = {},
  from = destination,
): Promise<string> {
  const choices = {
    topics: [],
    renames: new Map(),
    stateKinds,
    replicasMax: undefined,
    groups: true,
    access: false,
    ...given,
  };
  const plan = await planRestore(quire, from, await pointAt(from, timeMs), choices);
  const lines = [planText(plan, undefined)];
  await runRestore(quire, from, plan, { signal, onWarning: (warning) => lines.push(warning) });
  return lines.join(" ").replace(/\s+/g, " ");
}

async function leaveSubscribed(mqtt: MqttScenario, clientId: string, ...filters: string[]): Promise<void> {
  const client = await mqtt.raw(2, persistent(clientId));
  // One at a time, because the session would otherwise still owe the retained messages of most filters.
  for (const filter of filters) await client.subscribe(filter);
  await client.disconnect();
}

async function owedTo(mqtt: MqttScenario, clientId: string): Promise<string[]> {
  const client = await mqtt.raw(3, persistent(clientId));
  assert.equal(client.connack?.sessionPresent, true);
  const payloads = await mqtt.payloads(client);
  await client.disconnect();
  return payloads;
}

async function retainedIn(mqtt: MqttScenario): Promise<string[]> {
  const client = await mqtt.raw();
  await client.subscribe("#");
  const payloads = await mqtt.payloads(client);
  await client.disconnect();
  return payloads.sort();
}

let saved: { unused: Manifest; first: Manifest; beforeFirstMs: number; betweenMs: number; ids: (number | undefined)[] };

before(() =>
  MqttScenario.run(async (mqtt) => {
    const { scenario, client } = mqtt;
    const unused = await backUp(mqtt);
    assert.equal(mqtt.broker(1).routing?.view.topic(MQTT_TOPIC), undefined);
    // The partitions get other ids than in the targets.
    await client.quire.topic("zzz").create({ partitions: 1 });
    await client.quire.topic("sensors").create({ partitions: 3 });
    await client.quire.mqtt().map("sensors/#", "sensors", { partitions: 2 });
    const sender = await mqtt.raw(1, {
      ...persistent("sender"),
      will: { topic: "orders/will", payload: Buffer.from("will"), qos: 1 },
    });
    await sender.publish("state/old", "trimmed", RETAIN);
    for (const name of ["changed", "cleared", "deleted"]) await sender.publish(`sensors/${name}`, name, RETAIN);
    await mqtt.broker(1).routing?.mqtt.retained.delete("sensors/deleted");
    await scenario.sleep(500);
    await client.quire.topic("mqtt").trim(0, 1);
    await leaveSubscribed(mqtt, "sleeper", "orders/#", "sensors/live");
    await leaveSubscribed(mqtt, WORKER, SHARE);
    const busy = await mqtt.raw(2, persistent("busy", { receiveMaximum: 2 }));
    await busy.subscribe("orders/#", { qos: 2 });
    for (const n of [1, 2, 3]) await sender.publish("orders/a", `o${n}`, { qos: 2 });
    sender.send(publishPacket("orders/a", "o4", { qos: 2, messageId: 77 }));
    await sender.next("pubrec", 77);
    await busy.receive();
    const ids = [(await busy.next("publish")).messageId, (await busy.next("publish")).messageId];
    busy.send({ cmd: "pubrec", messageId: ids[0] as number });
    await busy.next("pubrel");
    await sender.publish("sensors/live", "s1");
    for (const task of ["t1", "t2"]) await sender.publish("tasks/a", task);
    await scenario.sleep(500);
    const beforeFirstMs = scenario.nowMs;
    await scenario.sleep(500);
    const first = await backUp(mqtt);
    await sender.publish("sensors/changed", "newer", RETAIN);
    await sender.publish("sensors/cleared", "", RETAIN);
    await sender.publish("sensors/live", "s2");
    await scenario.sleep(1_000);
    saved = { unused, first, beforeFirstMs, betweenMs: scenario.nowMs, ids };
    await scenario.sleep(1_000);
    await sender.publish("sensors/live", "too late", RETAIN);
    await backUp(mqtt);
  }),
);

test("only the backup of a cluster that uses MQTT has its part", async () => {
  const textOf = async ({ id }: Manifest): Promise<string> =>
    String(await destination.store.get(`backups/${id}.jsonl`));
  assert.doesNotMatch(await textOf(saved.unused), /mqtt/);
  assert.match(await textOf(saved.first), /"mqtt":/);
});

test("clients continue their exchanges after a restore that was interrupted, and a repetition changes nothing", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    const calls = await quire.backupCalls();
    const { restoreSessions } = calls.of(MqttBackupCalls);
    assert.ok(coordinatorOf(SHARE) < coordinatorOf(WORKER));
    const failing: typeof restoreSessions = (request) =>
      request.coordinator === coordinatorOf(WORKER)
        ? Promise.reject(new Error("interrupted"))
        : restoreSessions(request);
    Object.assign(calls.of(MqttBackupCalls), { restoreSessions: failing });
    quire.backupCalls = async () => calls;
    await assert.rejects(restore(quire, saved.first.timeMs), /interrupted/);
    await mqtt.scenario.failOver();
    await mqtt.scenario.sleep(5_000);
    Object.assign(calls.of(MqttBackupCalls), { restoreSessions });
    assert.doesNotMatch(await restore(quire, saved.first.timeMs), /Warning|lose/);

    assert.deepEqual((await quire.mqtt().mappings()).mappings, [
      { filter: "sensors/#", topic: "sensors", partitions: 2 },
    ]);
    assert.deepEqual(await retainedIn(mqtt), ["changed", "cleared", "trimmed"]);
    const sender = await mqtt.raw(1, persistent("sender"));
    await sender.publish("orders/a", "o4", { qos: 2, messageId: 77, dup: true });
    await sender.publish("orders/a", "o5");
    const busy = await mqtt.raw(1, persistent("busy"));
    const [release, repeated] = [await busy.next("pubrel"), await busy.receive()];
    assert.deepEqual(
      [release.messageId, repeated.messageId, repeated.dup, String(repeated.payload)],
      [...saved.ids, true, "o3"],
    );
    assert.deepEqual(await mqtt.payloads(busy), ["o4", "o5"]);
    assert.deepEqual((await owedTo(mqtt, "sleeper")).sort(), ["o1", "o2", "o3", "o4", "o5", "s1"]);
    assert.deepEqual(await owedTo(mqtt, WORKER), ["t1", "t2"]);

    await sender.publish("sensors/cleared", "", RETAIN);
    assert.match(await restore(quire, saved.first.timeMs), /0 mappings, 0 retained messages and 0 sessions/);
    assert.deepEqual([await owedTo(mqtt, "sleeper"), await retainedIn(mqtt)], [[], ["changed", "trimmed"]]);
  }));

test("records after the saved state reach sessions and retained messages in a renamed topic, and those of a missing topic are counted", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    const text = await restore(quire, saved.betweenMs, {
      topics: ["sensors"],
      renames: new Map([["sensors", "devices"]]),
    });
    assert.match(text, /1 mapping, 2 retained messages and 4 sessions.*only 1 of the 2 topics.*waiting messages \(8\)/);
    assert.equal((await quire.mqtt().locate("sensors/a")).topic, "devices");
    const sender = await mqtt.raw();
    for (let n = 0; n < 8; n++) await sender.publish("private", "at the offset of a lost message");
    assert.deepEqual(
      [await owedTo(mqtt, "sleeper"), await owedTo(mqtt, WORKER), await retainedIn(mqtt)],
      [["s1", "s2"], [], ["newer"]],
    );
    const busy = await mqtt.raw(1, persistent("busy"));
    assert.deepEqual(
      [await mqtt.payloads(busy), busy.received.map(({ cmd, messageId }) => cmd === "pubrel" && messageId)],
      [[], saved.ids],
    );
  }));

test("a time before the first backup with MQTT gives the mappings, and the retained messages among the records", () =>
  MqttScenario.run(async (mqtt) => {
    assert.match(
      await restore(mqtt.client.quire, saved.beforeFirstMs),
      /1 mapping, 0 retained messages and 0 sessions/,
    );
    assert.deepEqual(await retainedIn(mqtt), ["changed", "cleared", "deleted"]);
  }));

test("a cluster keeps its own mappings, sessions and retained messages, and gets the saved ones when it has made room", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    const again = (): Promise<string> => restore(quire, saved.first.timeMs, { topics: ["sensors"] });
    await quire.mqtt().map("own/#", "jobs");
    await leaveSubscribed(mqtt, "resident", "sensors/#");
    // Ends its search for retained messages, which would otherwise find the restored ones.
    assert.deepEqual(await owedTo(mqtt, "resident"), []);
    await (await mqtt.raw()).publish("sensors/changed", "own", RETAIN);
    assert.match(await again(), /0 sessions.*keeps its own MQTT mappings.*"sensors\/#" to sensors/);
    await quire.mqtt().map("sensors/#", "sensors");
    assert.match(
      await again(),
      /keeps its own MQTT sessions and shared groups \(1\), so the saved sessions \(4\) are left out/,
    );
    assert.deepEqual([await owedTo(mqtt, "resident"), await retainedIn(mqtt)], [["own"], ["cleared", "own"]]);
    await (await mqtt.raw(1, { clientId: "resident" })).disconnect();
    const visitor = await mqtt.raw(1, { clientId: clientsOf(coordinatorOf("sleeper"))[0] as string });
    await again();
    assert.deepEqual(await owedTo(mqtt, "sleeper"), ["s1"]);
    assert.equal(await visitor.publish("a", "still connected"), 0);
  }));

test("many pages of chosen topics survive a prune, are verified, and return", async (t) => {
  const to = new Destination(new MemoryStore());
  const clients = clientsOf(0).slice(0, 4);
  await MqttScenario.run(async (mqtt) => {
    const filters = Array.from({ length: 50 }, (_, n) => `${n}`.padEnd(4_000, "x"));
    for (const clientId of clients) await leaveSubscribed(mqtt, clientId, "all", ...filters);
    const sender = await mqtt.raw();
    await sender.publish("all", "hello");
    for (const n of [1, 2, 3]) await sender.publish(`large/${n}`, Buffer.alloc(300_000, "a"), RETAIN);
    assert.equal((await backUp(mqtt, to, ["jobs"])).mqtt, undefined);
    const part = mqttIn(await backUp(mqtt, to, ["mqtt"]));
    assert.deepEqual([part?.coordinators[0]?.files.length, part?.topics[0]?.retained[0]?.files.length], [2, 2]);
    assert.equal((await backUp(mqtt, to, ["mqtt"])).writtenBytes, 0);
  });
  const { kept } = await pruneBackups(to, { count: 1, afterMs: Number.POSITIVE_INFINITY }, { dryRun: false });
  await MqttScenario.run(async (mqtt) => {
    const calls = (await mqtt.client.quire.backupCalls()).of(MqttBackupCalls);
    await assert.rejects(calls.stageSessions({ origin: "a", page: '[["session"]]' }), { reason: "INVALID_FIELD" });
    await assert.rejects(calls.restoreRetained({ topic: "mqtt", records: Buffer.of(10, 255) }), {
      reason: "CORRUPT_BATCH",
    });
    const slices = t.mock.method(RestoreDraft.prototype, "advance");
    await restore(mqtt.client.quire, Number.POSITIVE_INFINITY, {}, to);
    assert.ok(slices.mock.callCount() >= 2 * 4, "a quorum takes a step for each page, and two more");
    assert.deepEqual([await owedTo(mqtt, clients[3] as string), (await retainedIn(mqtt)).length], [["hello"], 3]);
  });
  const file = filesOf(await to.manifest(kept[0] as string))
    .keys()
    .find((key) => key.startsWith("chunks/mqtt/")) as string;
  await to.store.put(file, Buffer.from("damaged"));
  assert.deepEqual((await verifyBackups(to, kept, () => {}))[0]?.problems, [
    { file, problem: "does not match its checksum" },
  ]);
});

test("an export of sessions waits until the outbox is in its topics", () =>
  MqttScenario.run(async (mqtt) => {
    const sender = await mqtt.raw(1, persistent("sender"));
    const held = mqtt.scenario.sleep(2_000);
    for (const { routing } of mqtt.scenario.brokers) {
      const ids = routing?.mqtt.producerIds ?? assert.fail();
      const take = ids.take.bind(ids);
      ids.take = (...args) => held.then(() => take(...args));
    }
    sender.send(publishPacket("a", "in the outbox", { qos: 2, messageId: 1 }));
    await mqtt.scenario.sleep(200);
    assert.deepEqual(sender.received, []);
    const { topics } = await backUp(mqtt, new Destination(new MemoryStore()), ["mqtt"]);
    assert.equal(topics[0]?.partitions[0]?.endOffset, 1);
  }));

test("a user who may not list the mappings gets the records and a warning", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  await quire.mqtt().map("a/#", "mqtt");
  t.mock.method(Object.getPrototypeOf(quire.mqtt()), "mappings", () =>
    Promise.reject(new QuireError("PERMISSION_DENIED", "denied")),
  );
  const { manifest, warnings } = await createBackup(quire, new Destination(new MemoryStore()), {
    topics: ["mqtt"],
    full: false,
    stateKinds,
    signal,
  });
  assert.deepEqual([manifest.topics.length, manifest.mqtt], [1, undefined]);
  assert.match(warnings.join(), /sessions are not saved, because the user may not describe the cluster/);
});

test("a session that has left before its retained messages gets each message once after a restore", async () => {
  const own = new Destination(new MemoryStore());
  await MqttScenario.run(async (mqtt) => {
    const sender = await mqtt.raw();
    await sender.publish("doses/old", "before", { ...RETAIN, qos: 2 });
    // The scan cannot end before the client has left.
    const page = mock.method(
      mqtt.broker(2).routing?.mqtt.retained ?? assert.fail(),
      "page",
      () => new Promise(() => {}),
    );
    await leaveSubscribed(mqtt, "device", "doses/#");
    page.mock.restore();
    await sender.publish("doses/new", "after", { ...RETAIN, qos: 2 });
    await backUp(mqtt, own);
    assert.deepEqual(await owedTo(mqtt, "device"), ["before", "after"]);
  });
  await MqttScenario.run(async (mqtt) => {
    await restore(mqtt.client.quire, Number.POSITIVE_INFINITY, {}, own);
    assert.deepEqual(await owedTo(mqtt, "device"), ["before", "after"]);
    assert.deepEqual(await retainedIn(mqtt), ["after", "before"]);
  });
});

test("a session in a backup of release 0.3.0 gets the retained messages that were moved after it had subscribed", async () => {
  const own = new Destination(new MemoryStore());
  await MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    await (await mqtt.raw()).publish("doses/old", "moved", { ...RETAIN, qos: 1 });
    const page = mock.method(
      mqtt.broker(2).routing?.mqtt.retained ?? assert.fail(),
      "page",
      () => new Promise(() => {}),
    );
    await leaveSubscribed(mqtt, "device", "doses/#");
    page.mock.restore();
    const before = await backUp(mqtt, own);
    await quire.topic("doses").create();
    await quire.mqtt().map("doses/#", "doses");
    await mqtt.broker(2).routing?.mqtt.retained.awaitMoves();
    const after = await backUp(mqtt, own);
    // That release has saved each scan as it was, whatever the mappings had become.
    const { hasCurrentScans: _, ...state } = mqttIn(after) ?? assert.fail();
    await own.commit({ ...after, mqtt: { ...state, coordinators: mqttIn(before)?.coordinators ?? [] } });
  });
  await MqttScenario.run(async (mqtt) => {
    assert.match(await restore(mqtt.client.quire, Number.POSITIVE_INFINITY, {}, own), /may get them more than once/);
    assert.deepEqual(await owedTo(mqtt, "device"), ["moved"]);
  });
});

test("a backup keeps the levels of a mapping and a large session", async () => {
  const own = new Destination(new MemoryStore());
  let manifest: Manifest | undefined;
  await MqttScenario.run(async (mqtt) => {
    await mqtt.client.quire.topic("plant").create({ partitions: 3 });
    await mqtt.client.quire.mqtt().map("sp/#", "plant", { levels: [2, 4] });
    const hub = await mqtt.raw(1, persistent("hub"));
    const subscriptions = Array.from({ length: 1_001 }, (_, at) => ({ topic: `sp/${at}`, qos: 1, rh: 2 }) as const);
    hub.send({ cmd: "subscribe", messageId: 1, subscriptions });
    await hub.next("suback");
    await hub.disconnect();
    await (await mqtt.raw()).publish("sp/1000", "kept", RETAIN);
    manifest = await backUp(mqtt, own);
  });
  assert.equal(mqttIn(manifest)?.coordinators[coordinatorOf("hub")]?.hasLargeSessions, true);
  await MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    await restore(quire, manifest?.timeMs ?? 0, {}, own);
    assert.deepEqual((await quire.mqtt().mappings()).mappings[0]?.levels, [2, 4]);
    assert.deepEqual([await owedTo(mqtt, "hub"), await retainedIn(mqtt)], [["kept"], ["kept"]]);
  });
});
