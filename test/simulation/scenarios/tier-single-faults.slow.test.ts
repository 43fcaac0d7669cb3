/** A store that fails in one way, while everything else works. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compactedOffset } from "../../../src/core/broker/readable-range.ts";
import { numbers } from "./scenario.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";
import { attach, lostAfter, successor, upload, valuesOf } from "./tier-successor.ts";

const count = ({ store }: TierStage, verb: string, ending: string) =>
  store.requests.filter((each) => each.verb === verb && each.key.endsWith(ending)).length;

test("a store without room for a single byte is freed by a trim, also after a restart, and by the deletion of a topic", () =>
  onTierStage(async (stage) => {
    const { scenario, store, topic, uploaded } = stage;
    await upload(stage, numbers(3));
    store.faultOf = (verb) => (verb === "put" && store.keys(".log").length >= 3 ? "full" : undefined);
    for (const broker of scenario.brokers) broker.process?.die();
    for (const broker of scenario.brokers) broker.start();
    await topic.send(3);
    await scenario.sleep(4_000);
    await topic.trim(0, 2);
    await uploaded();
    assert.deepEqual(await valuesOf(topic), [2, 3]);
    store.faultOf = (verb) => (verb === "put" ? "full" : undefined);
    await topic.delete();
    await scenario.until(() => store.keys(".log").length === 0);
  }));

test("a full store is freed although the leader that has dropped the trimmed objects dies before their deletion", () =>
  onTierStage(async (stage) => {
    const { scenario, store, topic, state, uploaded } = stage;
    await upload(stage, numbers(3));
    const whileFull = (verb: string) => (verb === "put" && store.keys(".log").length >= 3 ? "full" : undefined);
    store.faultOf = (verb) => (verb === "delete" ? "down" : whileFull(verb));
    await topic.trim(0, 2);
    await scenario.until(() => state().parts.length === 1);
    await scenario.failOver();
    store.faultOf = whileFull;
    await uploaded();
    assert.deepEqual(await valuesOf(topic), [2]);
  }));

test("while uploads fail, trimmed objects leave the store, and those whose compacted records are not uploaded stay", async () => {
  const write = async (stage: TierStage) => {
    const { scenario, store, topic, replicaOn } = stage;
    await upload(stage, [1, 2, 3]);
    store.faultOf = (verb, key) => (verb === "put" && key.endsWith(".log") ? "down" : undefined);
    await topic.send(12, { key: "2" });
    await topic.update({ settings: { compactionLagMs: 0 } });
    await scenario.until(() => compactedOffset(replicaOn() ?? assert.fail()) === 4);
    await topic.trim(0, 1);
    await scenario.until(() => store.keys(".log").length === 2);
  };
  await successor(
    await lostAfter(write, { settings: { cleanup: "compact", compactionLagMs: 600_000 } }),
    async (stage) => {
      assert.match(String((await attach(stage, { takesOver: false })).warnings), /from 3 to 3 were never uploaded/);
      assert.deepEqual(await valuesOf(stage.topic), [2, 3]);
    },
  );
});

test("refused deletions repeat no manifest, and an object that cannot be deleted keeps no other", () =>
  onTierStage(async (stage) => {
    const { scenario, store, topic, fill, uploaded } = stage;
    store.faultOf = (verb) => (verb === "delete" ? "down" : undefined);
    await upload(stage, numbers(3));
    await scenario.sleep(7_000);
    store.requests.length = 0;
    await scenario.sleep(12_000);
    assert.deepEqual([count(stage, "put", ""), count(stage, "get", ".manifest")], [0, 0]);
    await fill(1).then(uploaded);
    const [locked] = store.keys(".log");
    store.faultOf = (verb, key) => (verb === "delete" && key === locked ? "down" : undefined);
    await topic.trim(0, 3);
    await scenario.until(() => store.keys(".log").length === 2 && store.keys(".manifest").length === 1);
    for (const _ of numbers(2)) {
      await topic.delete();
      await scenario.until(() => String(store.keys(".log")) === locked);
      await topic.create({ partitions: 1, settings: { tiered: true } });
      await upload(stage, [0]);
    }
  }));

test("uploads and deletions go on while reads fail, and the leader keeps what it could not read back", () =>
  onTierStage(async ({ scenario, store, topic, fill, uploaded, offloaded, replicaOn }) => {
    store.faultOf = (verb) => (verb === "get" ? "down" : undefined);
    for (const _ of numbers(3)) await fill(12).then(uploaded);
    assert.equal(replicaOn()?.log.startOffset, 0);
    const [oldest = ""] = store.keys(".log");
    await topic.trim(0, 12);
    await scenario.until(() => !store.objects.has(oldest));
    store.faultOf = () => undefined;
    await offloaded(24);
  }));

test("uploads whose answers are lost do not pile up, and history is readable while listings fail", () =>
  onTierStage(async ({ scenario, store, topic, fill, uploaded, offloaded }) => {
    store.faultOf = (verb, key) => (verb === "put" && key.endsWith(".log") ? "lost" : undefined);
    await fill(12);
    await scenario.until(() => store.keys(".log").length > 0);
    const [first = ""] = store.keys(".log");
    await scenario.until(() => !store.objects.has(first));
    store.faultOf = () => undefined;
    await uploaded().then(() => offloaded(0));
    store.faultOf = (verb) => (verb === "list" ? "down" : undefined);
    await scenario.failOver();
    assert.deepEqual(await valuesOf(topic), numbers(12));
  }));

test("a manifest that cannot be read keeps no other topic from being attached", async () => {
  let otherId = "";
  const store = await lostAfter(async (stage) => {
    otherId = (await stage.quire.topic("other").create({ partitions: 1, settings: { tiered: true } })).topicId;
    await upload(stage, [0]);
    await stage.scenario.sleep(2_000);
  });
  store.faultOf = (verb, key) => (verb === "get" && key.includes(otherId) ? "down" : undefined);
  await successor(store, async (stage) => {
    assert.match(String((await attach(stage, { takesOver: false })).warnings), /cannot be read/);
    assert.deepEqual(await valuesOf(stage.topic), [0]);
  });
});
