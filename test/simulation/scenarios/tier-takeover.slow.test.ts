import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import { MemoryTierStore } from "../../support/memory-tier-store.ts";
import { numbers } from "./scenario.ts";
import type { TierStage } from "./tier-stage.ts";
import { attach, lostAfter, successor, upload, valuesOf } from "./tier-successor.ts";

/**
 * Runs an owner that has uploaded 0. `later` is the store after a successor has added 1. Two runs with one seed write
 * the same objects.
 */
async function asFormerOwner(script: (stage: TierStage, later: MemoryTierStore) => Promise<void>): Promise<void> {
  const later = await lostAfter((stage) => upload(stage, [0]));
  await successor(later, (stage) => attach(stage).then(() => upload(stage, [1])));
  await lostAfter(async (stage) => {
    await upload(stage, [0]);
    for (const [key, content] of later.objects) if (key.startsWith("claims/")) stage.store.objects.set(key, content);
    await stage.scenario.sleep(15_000);
    await script(stage, later);
  });
}

const OUTDATED = { reason: "PRECONDITION_FAILED", message: /outdated here: jobs; .*delete these topics here/ };

test("a former owner gets its store back only without the topics that its successor has continued, even at the last moment", () =>
  asFormerOwner(async (stage, later) => {
    const { store, scenario, topic } = stage;
    const claims = () => store.keys().filter((key) => key.startsWith("claims/")).length;
    const refused = assert.rejects(attach(stage), OUTDATED);
    await scenario.sleep(9_000);
    assert.equal(claims(), 3);
    for (const [key, content] of later.objects) store.objects.set(key, content);
    await refused;
    assert.equal(claims(), 2);
    store.requests.length = 0;
    for (const validateOnly of [true, false]) await assert.rejects(attach(stage, {}, validateOnly), OUTDATED);
    await topic.delete();
    await scenario.sleep(2_000);
    assert.ok(store.requests.every(({ verb }) => verb === "get" || verb === "list"));
    await attach(stage);
    await scenario.sleep(7_000);
    assert.deepEqual(await valuesOf(topic), [0, 1]);
  }));

test("a former owner continues the topics that its successor has left alone", () =>
  asFormerOwner(async (stage) => {
    assert.equal((await attach(stage)).topics[0]?.wasPresent, true);
    await upload(stage, [2]);
    assert.deepEqual(await valuesOf(stage.topic), [0, 2]);
  }));

test("the plan names the records that would expire at once, and another retention keeps them", async () => {
  const write = async (stage: TierStage) => {
    for (const count of [2, 9]) await stage.fill(count).then(stage.uploaded);
  };
  await successor(await lostAfter(write, { settings: { retentionMs: 8_000 } }), async (stage) => {
    const planned = async (retention = {}) => String((await attach(stage, { retention }, true)).warnings);
    assert.equal(await planned(), "");
    await stage.scenario.sleep(15_000);
    assert.equal(
      await planned(),
      "jobs/0: the retention of 8 s deletes the offsets from 0 to 10 at once; to keep them, use --retention-time 0",
    );
    assert.match(
      await planned({ retentionMs: 0, retentionBytes: MIB }),
      /from 0 to [12] at once; to keep them, use --retention-size 0/,
    );
    await assert.rejects(planned({ retentionMs: 5 }), /retention_ms is 5/);
    await assert.rejects(attach(stage, { takesOver: false, retention: { retentionMs: 0 } }), /read-only/);
    assert.deepEqual((await attach(stage, { retention: { retentionMs: 0 } })).warnings, []);
    await stage.scenario.sleep(7_000);
    assert.deepEqual(await valuesOf(stage.topic), numbers(11));
  });
});

test("an attachment survives the crash of the controller after its bid, and after each of its entries", async () => {
  const lost = await lostAfter((stage) => upload(stage, [0, 1]));
  // The entries are the claim, the seed and the topic.
  for (const entries of [0, 1, 2, 3]) {
    const store = Object.assign(new MemoryTierStore(), { objects: new Map(lost.objects) });
    await successor(store, async (stage) => {
      const { scenario, topic } = stage;
      const controller = scenario.controller ?? assert.fail();
      const { log } = controller.replicas?.get(METADATA_REPLICA_SET) ?? assert.fail();
      const [last, attached] = [log.lastIndex + entries, attach(stage)];
      while (store.objects.size === lost.objects.size || log.lastIndex < last) await scenario.sleep(0.5);
      controller.process?.die();
      await scenario.until(() => scenario.controller);
      controller.start();
      await attached;
      await topic.send(2);
      await stage.uploaded();
      assert.deepEqual(await valuesOf(topic), [0, 1, 2]);
    });
  }
});

test("a topic with more replicas than the cluster has brokers gets one on each, with majorities as its quorums", async () => {
  const store = await lostAfter(async (stage) => {
    const { scenario, topic, store } = stage;
    await topic.delete();
    scenario.join(4, { through: 1 });
    await scenario.sleep(5_000);
    await topic.create({ partitions: 1, replicas: 4, writeQuorum: 4, readQuorum: 3, settings: { tiered: true } });
    await topic.send(0);
    await scenario.until(() => store.keys(".log").length > 0);
    await scenario.sleep(1_000);
  });
  await successor(store, async (stage) => {
    await attach(stage);
    const { replicas, writeQuorum, readQuorum } = await stage.topic.describe();
    assert.deepEqual([replicas, writeQuorum, readQuorum], [3, 2, 2]);
    await upload(stage, [1]);
    stage.scenario.leader?.process?.die();
    await stage.topic.send(2);
    assert.deepEqual(await valuesOf(stage.topic), [0, 1, 2]);
  });
});
