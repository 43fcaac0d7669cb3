import assert from "node:assert/strict";
import { test } from "node:test";
import { compactedOffset } from "../../../src/core/broker/readable-range.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { backupService, produceService, transactionService } from "../../../src/wire/services.ts";
import type { MemoryTierStore } from "../../support/memory-tier-store.ts";
import { GROUP, numbers } from "./scenario.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";
import { attach, lostAfter, type Script, successor, upload, valuesOf } from "./tier-successor.ts";

async function abort({ scenario, process, topic }: TierStage): Promise<void> {
  const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
  const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
  const records = [{ key: Buffer.from("1"), value: Buffer.from("-1") }];
  const { participant } = await callUnary(channel, produceService.Append, {
    topic: topic.name,
    partition: 0,
    records,
    producerId,
    transactional: true,
  });
  await callUnary(channel, transactionService.EndTransaction, {
    producerId,
    commit: false,
    participants: [participant],
  });
}

const changes = ({ requests }: MemoryTierStore) => requests.filter(({ verb }) => verb === "put" || verb === "delete");
const unclaimed = (store: MemoryTierStore) => store.keys().filter((key) => !key.startsWith("claims/"));

test("a deleted topic loses its manifests first, and late objects too, although the controller dies", () =>
  onTierStage(async (stage) => {
    const { scenario, store, topic } = stage;
    await upload(stage, [0, 1]);
    const [key = ""] = store.keys(".log");
    const unknown = key.replace(/topics\/[^/]+/, "topics/unknown");
    store.objects.set(unknown, Buffer.of(1));
    store.faultOf = (verb, name) => (verb === "delete" && name.endsWith(".manifest") ? "down" : undefined);
    await topic.delete();
    await scenario.sleep(3_000);
    assert.equal(store.keys(".log").length, 3);
    const { controller } = scenario;
    controller?.process?.die();
    await scenario.until(() => scenario.controller);
    controller?.start();
    await scenario.sleep(2_000);
    store.faultOf = () => undefined;
    await scenario.until(() => !store.objects.has(key));
    store.objects.set(key, Buffer.of(1));
    await scenario.until(() => String(unclaimed(store)) === unknown);
    store.requests.length = 0;
    await scenario.sleep(12_000);
    assert.deepEqual(
      store.requests.filter(({ verb, key }) => verb !== "get" || !key.startsWith("claims/roll-call")),
      [],
    );
  }));

test("a new cluster continues the history of a lost one, expires it, and can be succeeded itself", async () => {
  const store = await lostAfter(async (stage) => {
    await stage.quire.transaction((tx) => void tx.send(stage.topic, 0));
    await abort(stage);
    await upload(stage, [1, 2]);
  });
  const old = store.keys(".log");
  await successor(store, async (stage) => {
    const { scenario, topic, replicaOn } = stage;
    store.requests.length = 0;
    const { startOffset, endOffset } = (await attach(stage, {}, true)).topics[0]?.partitions[0] ?? {};
    assert.deepEqual([startOffset, endOffset, changes(store), replicaOn()], [0, 4, [], undefined]);
    await attach(stage);
    assert.equal((await attach(stage)).topics[0]?.wasPresent, true);
    assert.deepEqual([await valuesOf(topic), store.keys(".log")], [[0, 1, 2], old]);
    await scenario.sleep(2_000);
    const former = scenario.leader ?? assert.fail();
    const channel = scenario.network.portsOf(stage.process).dial(former.address, {});
    const { topicId } = await topic.describe();
    const { batches } = await callUnary(channel, backupService.ExportBatches, {
      partition: { topic: topic.name, topicId },
      endOffset: 4,
    });
    assert.equal(batches[0]?.producerId, 0);
    former.process?.die();
    former.disk.wipe();
    former.start();
    await scenario.until(() => scenario.leader && replicaOn(former)?.highWatermark === 4);
    await upload(stage, [3]);
    await scenario.sleep(7_000);
  });
  const third: Script = async (stage) => {
    assert.equal((await attach(stage, { replicasMax: 1 })).topics[0]?.replicas, 1);
    assert.deepEqual(await valuesOf(stage.topic), [0, 1, 2, 3]);
    // After the failover, only the search for orphans can find the objects.
    store.faultOf = (verb) => (verb === "delete" ? "down" : undefined);
    await stage.topic.trim(0, 4);
    await stage.scenario.sleep(2_000);
    const { leader } = stage.scenario;
    leader?.process?.die();
    store.faultOf = () => undefined;
    leader?.start();
    await stage.scenario.until(() => old.every((key) => !store.objects.has(key)) && unclaimed(store).length === 2);
  };
  await successor(store, third, 3);
});

test("a second cluster uploads nothing, and its topic of the same name stays", async () => {
  const store = await lostAfter((stage) => upload(stage, [0]));
  store.requests.length = 0;
  await successor(store, async (stage) => {
    await stage.topic.create({ partitions: 1, settings: { tiered: true } });
    await stage.topic.send(7);
    await stage.scenario.sleep(3_000);
    await assert.rejects(attach(stage, {}, true), /--rename jobs=NEW/);
    await attach(stage, { takesOver: false, renames: new Map([["jobs", "old"]]) });
    assert.deepEqual(
      [await valuesOf(stage.topic), await valuesOf(stage.quire.topic("old")), changes(store)],
      [[7], [0], []],
    );
  });
});

test("a read-only topic follows the owner's retention, changes nothing, and gets the newest records at a takeover", async () => {
  let early = new Map<string, Buffer>();
  const store = await lostAfter(async (stage) => {
    await upload(stage, numbers(50));
    early = new Map(stage.store.objects);
    await stage.topic.trim(0, 20);
    await upload(stage, [50]);
    await stage.scenario.until(() => stage.store.keys(".page").length === 0);
  });
  const late = new Map(store.objects);
  Object.assign(store, { objects: early, requests: [] });
  await successor(store, async (stage) => {
    const { topic, scenario } = stage;
    await attach(stage, { takesOver: false });
    await assert.rejects(topic.send(0), /attached read-only/);
    await scenario.sleep(1_000);
    Object.assign(store, { objects: late });
    await assert.rejects(valuesOf(topic), { reason: "OFFSET_OUT_OF_RANGE" });
    assert.deepEqual(await valuesOf(topic), numbers(50).slice(20));
    assert.deepEqual(changes(store), []);
    assert.equal((await attach(stage)).topics[0]?.replacesReadOnly, true);
    await upload(stage, [51]);
    assert.deepEqual(await valuesOf(topic), numbers(52).slice(20));
  });
});

test("deleting a read-only topic deletes no object, even after a takeover", async () => {
  const store = await lostAfter((stage) => upload(stage, [0]));
  await successor(store, async (stage) => {
    await attach(stage, { takesOver: false });
    await (await stage.quire.storeCalls()).takeOver();
    await stage.topic.delete();
    await stage.scenario.sleep(2_000);
    assert.equal(store.keys(".log").length, 1);
  });
});

test("a compacted topic keeps its keys, and an abort that compaction forgets during the last round", async () => {
  const compacted = ({ scenario, replicaOn }: TierStage) =>
    scenario.until(() => compactedOffset(replicaOn() ?? assert.fail()) === replicaOn()?.highWatermark);
  const write: Script = async (stage) => {
    const { store, scenario, state } = stage;
    await upload(stage, [1, 2, 11]);
    await compacted(stage);
    await scenario.sleep(600);
    await stage.topic.update({ settings: { tiered: false, compactionLagMs: 4_000 } });
    await abort(stage);
    await stage.topic.send(3, { key: "3" });
    await scenario.sleep(500);
    store.latencyMs = 8_000;
    await stage.topic.update({ settings: { tiered: true } });
    await compacted(stage);
    assert.equal(state().parts.at(-1)?.endOffset, 3);
    await stage.uploaded();
    store.latencyMs = 5;
  };
  await successor(await lostAfter(write, { settings: { cleanup: "compact" } }), async (stage) => {
    await attach(stage);
    assert.deepEqual(await valuesOf(stage.topic), [2, 11, 3]);
    await upload(stage, [12]);
    await compacted(stage);
    await stage.scenario.until(() => !stage.store.keys(".log").some((key) => key.includes("_1-")));
    assert.deepEqual(await valuesOf(stage.topic), [11, 3, 12]);
  });
});

test("a partition whose manifest is damaged begins empty, and keeps its objects", async () => {
  const store = await lostAfter((stage) => upload(stage, [0, 1]).then(() => stage.scenario.sleep(1_000)), {
    partitions: 2,
  });
  const old = store.keys(".log");
  store.objects.get(store.keys(".manifest")[0] ?? "")?.fill(7, 50, 51);
  await successor(store, async (stage) => {
    assert.match(String((await attach(stage)).warnings), /^jobs\/0: manifests.* is damaged, so it begins empty/);
    await upload(stage, [5, 6, 7]);
    await stage.scenario.sleep(7_000);
    assert.deepEqual([await valuesOf(stage.topic), old.filter((key) => store.objects.has(key))], [[5, 6, 7], old]);
  });
});

test("a half-deleted topic stays deleted, and records that were never uploaded hide no new ones", async () => {
  const store = await lostAfter(async (stage) => {
    await upload(stage, [9]);
    stage.store.faultOf = (verb, key) => (verb === "delete" && key.includes(topicId) ? "down" : undefined);
    const topicId = stage.store.keys(".log")[0]?.split("/")[1] ?? "";
    await stage.topic.delete();
    await stage.topic.create({ partitions: 1, settings: { tiered: true } });
    await upload(stage, [0]);
    await stage.topic.update({ settings: { tiered: false } });
    await abort(stage);
    await stage.topic.update({ settings: { retentionMs: 0 } });
    await stage.scenario.sleep(2_000);
  });
  store.objects.set("deleted/", Buffer.alloc(0));
  store.faultOf = (_verb, key) => (key.endsWith("/") ? "down" : undefined);
  await successor(store, async (stage) => {
    assert.deepEqual((await attach(stage)).warnings, ["jobs/0: the offsets from 1 to 1 were never uploaded"]);
    await stage.quire.transaction((tx) => void tx.send(stage.topic, 1));
    assert.deepEqual(await valuesOf(stage.topic), [0, 1]);
    await stage.scenario.until(() => store.keys(".log").length === 1);
  });
});

test("a new queue group runs each old job once, and none before its time", async () => {
  let dueMs = 0;
  const store = await lostAfter(async (stage) => {
    const { topic, quire, scenario } = stage;
    dueMs = scenario.nowMs + 35_000;
    await topic.send(0, { deliverAt: new Date(dueMs) });
    for (const value of [1, -1]) await topic.send(value, { jobId: "one" });
    await abort(stage);
    await quire.sendFlow({ topic, group: GROUP, value: 2, children: [{ topic, group: GROUP, value: 3 }] });
    await stage.uploaded();
  });
  await successor(store, async (stage) => {
    const { topic, scenario } = stage;
    const ran: number[] = [];
    await attach(stage);
    await topic.work(GROUP, (value) => void ran.push(value));
    await topic.send(4, { jobId: "one" });
    await scenario.until(() => ran.includes(0));
    assert.deepEqual([ran.sort(), scenario.nowMs >= dueMs], [numbers(5), true]);
  });
});

test("a read-only topic serves the records that have expired since the loss of their owner", async () => {
  await successor(
    await lostAfter((stage) => upload(stage, [0]), { settings: { retentionMs: 3_000 } }),
    async (stage) => {
      await attach(stage, { takesOver: false });
      await stage.scenario.sleep(8_000);
      assert.deepEqual(await valuesOf(stage.topic), [0]);
    },
  );
});
