import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { assertBetween } from "./scenario.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";

const ALL_LOCAL = { settings: { tiered: true, localRetentionMs: 0 } };
const nameIn = (key: string) => key.split("/").at(-1);
const localStarts = ({ scenario, replicaOn }: TierStage) =>
  scenario.brokers.map((broker) => replicaOn(broker)?.log.startOffset);
const isTidy = ({ store, state }: TierStage) =>
  String(
    store
      .keys()
      .filter((key) => !key.startsWith("claims/"))
      .map(nameIn),
  ) === String([state().published, ...state().parts].map((part) => part?.name));

test("segments leave the disks only after their upload, and an idle partition then makes no requests", () =>
  onTierStage(async (stage) => {
    const { scenario, store, fill, uploaded, offloaded, replicaOn } = stage;
    store.faultOf = (verb, key) => (verb === "put" && key.endsWith(".log") ? "lost" : undefined);
    await fill(20);
    await scenario.sleep(4_000);
    assert.deepEqual(localStarts(stage), [0, 0, 0]);
    await scenario.failOver();
    store.faultOf = () => undefined;
    await uploaded();
    await offloaded(10);
    assert.equal(replicaOn()?.logStartOffset, 0);
    await scenario.until(() => scenario.leader && isTidy(stage));
    await scenario.sleep(5_000);
    store.requests.length = 0;
    await scenario.sleep(10_000);
    assert.deepEqual(
      store.requests.filter(({ verb }) => verb === "put"),
      [],
    );
  }));

test("retention counts both tiers, and deletes an object only after the manifest has dropped it", () =>
  onTierStage(async (stage) => {
    const { scenario, store, topic, fill, uploaded, offloaded, replicaOn, state } = stage;
    await fill(48);
    await uploaded();
    await offloaded(30);
    const before = store.keys(".log");
    store.faultOf = (verb, key) => (verb === "put" && key.endsWith(".manifest") ? "down" : undefined);
    await topic.update({ settings: { retentionBytes: 3 * MIB } });
    await scenario.until(() => state().parts[0]?.startOffset);
    assertBetween(replicaOn()?.logStartOffset ?? 0, 10, 24);
    await scenario.sleep(8_000);
    assert.deepEqual(store.keys(".log"), before);
    store.faultOf = () => undefined;
    await scenario.until(() => isTidy(stage));
  }));

test("uploads continue behind retention that has overtaken them", () =>
  onTierStage(
    async (stage) => {
      const { scenario, store, fill, uploaded, offloaded, replicaOn, state } = stage;
      await fill(4);
      await uploaded();
      store.faultOf = () => "down";
      await fill(40);
      await offloaded(20);
      store.faultOf = () => undefined;
      await uploaded();
      assertBetween(state().parts[0]?.startOffset ?? 0, 20, replicaOn()?.logStartOffset ?? 0);
      await scenario.until(() => isTidy(stage));
    },
    { settings: { retentionBytes: MIB } },
  ));

test("a new replica copies only what the store lacks, and a restarted one keeps its log", () =>
  onTierStage(async ({ scenario, fill, uploaded, replicaOn }) => {
    const follower = scenario.brokers.find((broker) => broker !== scenario.leader) ?? assert.fail();
    await fill(2);
    await scenario.until(() => (replicaOn(follower)?.log.syncedIndex ?? 0) > 1);
    await uploaded();
    follower.process?.die();
    await fill(18);
    await uploaded();
    await scenario.sleep(1_000);
    follower.start();
    await scenario.until(() => replicaOn(follower)?.highWatermark === 20);
    assert.equal(replicaOn(follower)?.log.startOffset, 0);
    follower.process?.die();
    follower.disk.wipe();
    follower.start();
    await scenario.until(() => replicaOn(follower)?.current && replicaOn(follower)?.highWatermark === 20);
    assert.deepEqual(
      [replicaOn(follower)?.log.startOffset, replicaOn(follower)?.logStartOffset, replicaOn()?.log.startOffset],
      [20, 0, 0],
    );
  }, ALL_LOCAL));

test("damaged and missing objects are repaired before the last local copy goes", () =>
  onTierStage(async ({ scenario, store, topic, fill, uploaded, offloaded, state }) => {
    await fill(30);
    await uploaded();
    const [first = "", second = ""] = store.keys(".log");
    const [one, two] = [store.objects.get(first) ?? assert.fail(), store.objects.get(second) ?? assert.fail()];
    store.objects.set(first, Buffer.from(one).fill(7, 5_000, 5_001));
    store.objects.delete(second);
    await topic.update({ settings: { localRetentionMs: 1_000 } });
    await offloaded(20);
    await scenario.until(() => state().damaged.length === 0);
    assert.ok(store.objects.get(first)?.equals(one) && store.objects.get(second)?.equals(two));
  }, ALL_LOCAL));

test("old objects move into pages, which retention opens and deletes", () =>
  onTierStage(
    async (stage) => {
      const { scenario, store, topic, uploaded, state } = stage;
      for (let value = 0; value < 90; value++) await topic.send(value).then(uploaded);
      assert.deepEqual([state().parts.length, store.keys(".page").length], [28, 2]);
      store.objects.delete(store.keys(".page")[0] ?? "");
      await scenario.failOver();
      await scenario.sleep(7_000);
      assert.equal(store.keys(".log").length, 90);
      await topic.trim(0, 70);
      await scenario.until(() => scenario.leader && isTidy(stage));
      assert.equal(state().parts[0]?.startOffset, 70);
    },
    ALL_LOCAL,
    { flags: { "tiering-upload-after-ms": "100ms", "retention-check-ms": "100ms" } },
  ));

test("a topic keeps its history while tiering is off, and uploads the rest when it is on again", () =>
  onTierStage(async ({ scenario, topic, fill, uploaded, offloaded, replicaOn, state }) => {
    await fill(12);
    await uploaded();
    await topic.update({ settings: { tiered: false } });
    await fill(20);
    await scenario.sleep(5_000);
    assert.deepEqual([state().parts.at(-1)?.endOffset, replicaOn()?.logStartOffset], [12, 0]);
    await topic.update({ settings: { tiered: true } });
    await offloaded(24);
    assert.ok(state().parts.every(({ startOffset }, at, parts) => startOffset === (parts[at - 1]?.endOffset ?? 0)));
  }));
