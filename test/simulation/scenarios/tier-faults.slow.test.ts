import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import { numbers } from "./scenario.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";

const ALL_LOCAL = { settings: { tiered: true, localRetentionMs: 0, segmentAgeMs: 1_000 } };

async function valuesOf({ topic }: TierStage): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
  return values;
}

/** Appends a record in a transaction, and returns the function that aborts it. */
async function begin({ scenario, process, topic }: TierStage): Promise<() => Promise<unknown>> {
  const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
  const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
  const records = [{ value: Buffer.from("-1") }];
  const { participant } = await callUnary(channel, produceService.Append, {
    topic: topic.name,
    partition: 0,
    records,
    producerId,
    transactional: true,
  });
  return () =>
    callUnary(channel, transactionService.EndTransaction, { producerId, commit: false, participants: [participant] });
}

test("segments without records wait for their upload too, so that readers find no hole", () =>
  onTierStage(
    async (stage) => {
      const { scenario, store, fill, offloaded } = stage;
      await fill(1);
      await offloaded(0);
      store.faultOf = () => "down";
      for (const _ of numbers(3)) await scenario.failOver().then(() => scenario.sleep(2_500));
      await fill(1);
      store.faultOf = () => undefined;
      assert.deepEqual(await valuesOf(stage), [0, 1]);
    },
    { settings: { segmentAgeMs: 1_000 } },
  ));

test("an object is repaired after the state has forgotten an abort in it", () =>
  onTierStage(
    async (stage) => {
      const { scenario, store, topic, fill, uploaded, offloaded } = stage;
      const abort = await begin(stage);
      await fill(20);
      await abort();
      await uploaded();
      await topic.trim(0, 1);
      await (await begin(stage))();
      await scenario.sleep(1_000);
      store.objects.delete(store.keys(".log")[0] ?? "");
      await topic.update({ settings: { localRetentionMs: 1_000 } });
      await offloaded(10);
      assert.deepEqual(await valuesOf(stage), numbers(20));
    },
    { settings: { tiered: true, localRetentionMs: 0 } },
  ));

test("a page is made after a failure without further records, and its damage is forgotten when retention opens it", () =>
  onTierStage(
    async ({ scenario, store, topic, uploaded, state }) => {
      for (const value of numbers(47)) await topic.send(value).then(uploaded);
      store.faultOf = (_, key) => (key.endsWith(".page") ? "down" : undefined);
      await topic.send(47);
      await scenario.until(() => store.requests.some(({ key }) => key.endsWith(".page")));
      store.faultOf = () => undefined;
      await scenario.until(() => state().parts.length === 17);
      const pages = [...store.objects].filter(([key]) => key.includes(".page"));
      for (const [key] of pages) store.objects.delete(key);
      await scenario.failOver();
      await topic.update({ settings: { localRetentionMs: 1_000 } });
      await scenario.until(() => state().damaged.length === 1);
      await topic.trim(0, 20);
      await scenario.sleep(5_000);
      for (const [key, content] of pages) store.objects.set(key, content);
      await scenario.until(() => state().parts[0]?.startOffset === 20 && state().damaged.length === 0);
    },
    ALL_LOCAL,
    { flags: { "tiering-upload-after-ms": "100ms", "retention-check-ms": "100ms" } },
  ));

test("full disks refuse producers while the store is down, lose nothing, and empty themselves when it is back", () =>
  onTierStage(async (stage) => {
    const { scenario, store, fill, uploaded, offloaded } = stage;
    await fill(10);
    await uploaded();
    await offloaded(0);
    store.faultOf = () => "down";
    for (const { disk } of scenario.brokers) disk.capacityBytes += 4 * MIB - disk.freeBytes;
    const { topic } = await scenario.connect({ deliveryTimeoutMs: 5_000 });
    let sent = 10;
    const overfill = async (): Promise<void> => {
      for (; sent < 60; sent++)
        await topic.send(sent, { headers: { padding: "x".repeat(128 * KIB) } }).then(() => scenario.sleep(200));
    };
    await assert.rejects(overfill(), /disk/);
    store.faultOf = () => undefined;
    await offloaded(20);
    await stage.topic.send(sent);
    assert.deepEqual(await valuesOf(stage), numbers(sent + 1));
  }));
