import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../src/base/ids.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { ReadOptions, Topic } from "../../../src/client/index.ts";
import { abortedOffsets, compactedOffset } from "../../../src/core/broker/readable-range.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import { assertBetween, numbers } from "./scenario.ts";
import { onTierStage } from "./tier-stage.ts";

const { signal } = new AbortController();

async function valuesOf(topic: Topic<number>, options: ReadOptions = {}): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest", ...options })) values.push(value);
  return values;
}

test("readers, groups, delayed jobs and searches by time get their records from the store, at a new leader", () =>
  onTierStage(async ({ scenario, topic, fill, offloaded }) => {
    await topic.send(-1, { delayMs: 15_000 });
    await fill(10);
    await scenario.sleep(100);
    const timestampMs = scenario.nowMs;
    await fill(20);
    await offloaded(20);
    await scenario.failOver();
    assert.equal((await topic.offsets({ timestampMs })).get(0), 11);
    assert.deepEqual(await valuesOf(topic), [-1, ...numbers(30)]);
    const [consumed, worked]: [number[], number[]] = [[], []];
    await topic.consume("readers", ({ value }) => void consumed.push(value), { from: "earliest" });
    await topic.work("workers", (value) => void worked.push(value), { concurrency: 1 });
    await scenario.until(() => consumed.length + worked.length === 62);
    assert.deepEqual(consumed, [-1, ...numbers(30)]);
    assert.deepEqual(worked, [...numbers(30), -1]);
  }));

test("a store that hangs and then fails delays only the readers of history, which continue when it is back", () =>
  onTierStage(async ({ scenario, store, topic, queue, fill, offloaded }) => {
    await fill(20);
    await offloaded(10);
    store.latencyMs = 3_000;
    store.faultOf = () => "down";
    const history = valuesOf(topic);
    await queue.create();
    await scenario.sleep(100);
    const startMs = scenario.nowMs;
    await fill(1);
    assert.deepEqual(await valuesOf(topic, { from: { offset: 20 } }), [20]);
    assert.equal((await queue.describe()).waiting, 21);
    const dataPlane = scenario.leader?.routing?.dataPlane ?? assert.fail();
    const fetcher = dataPlane.multiFetcher();
    const fetch = async (...offsets: number[]) => {
      const targets = offsets.map((at) => ({ topic: topic.name, partition: 0, offset: offset(at), bytesMax: MIB }));
      const parts = await fetcher.fetch(
        { targets, uncommitted: false, bytesMin: 1, bytesMax: MIB, waitMsMax: 10_000 },
        signal,
      );
      return parts.map((part) => ("reason" in part ? part.reason : part.frames.length));
    };
    assert.deepEqual(await fetch(0, 20), [0, 1]);
    assertBetween(scenario.nowMs - startMs, 0, 500);
    assert.deepEqual(await fetch(0), ["STORE_UNAVAILABLE"]);
    assertBetween(
      (await dataPlane.confirmedRange({ topic: topic.name, partition: 0 })).tiers?.localOffset ?? 0,
      11,
      20,
    );
    store.latencyMs = 5;
    store.faultOf = () => undefined;
    assert.deepEqual(await history, numbers(20));
  }));

test("damage stops a reader at its block, and is reported until the object is restored", () =>
  onTierStage(async ({ scenario, store, topic, fill, offloaded, state }) => {
    await fill(30);
    await offloaded(20);
    const key = store.keys(".log")[0] ?? "";
    const intact = store.objects.get(key) ?? assert.fail();
    store.objects.set(key, Buffer.from(intact).fill(7, 50 * KIB, 50 * KIB + 1));
    await assert.rejects(valuesOf(topic), { reason: "STORE_DAMAGED" });
    await scenario.until(() => state().damaged.length === 1);
    store.objects.set(key, intact);
    await scenario.until(() => state().damaged.length === 0);
    assert.deepEqual(await valuesOf(topic), numbers(30));
  }));

test("a store at the wrong place counts as unavailable, not as damaged", () =>
  onTierStage(async ({ scenario, store, topic, fill, offloaded, state }) => {
    await fill(20);
    await offloaded(10);
    await scenario.sleep(5_000);
    const objects = [...store.objects];
    store.objects.clear();
    await scenario.sleep(11_000);
    const history = valuesOf(topic);
    await scenario.sleep(2_000);
    assert.deepEqual(state().damaged, []);
    for (const [key, content] of objects) store.objects.set(key, content);
    assert.deepEqual(await history, numbers(20));
  }));

test("aborted records stay hidden after the state has forgotten them", () =>
  onTierStage(async ({ scenario, process, topic, queue, fill, offloaded, state, replicaOn }) => {
    const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
    const records = numbers(1_000).map(() => ({ value: Buffer.from("-1") }));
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
    await fill(20);
    await offloaded(1_010);
    await fill(1);
    await scenario.until(() => state().forgottenAborts);
    assert.equal(abortedOffsets(replicaOn() ?? assert.fail()).count(0, 1_000), 0);
    assert.deepEqual(await valuesOf(topic), numbers(21));
    assert.equal((await valuesOf(topic, { isolation: "uncommitted" })).length, 1_021);
    assert.equal((await topic.offsets({ timestampMs: 0 })).get(0), 1_000);
    const worked: number[] = [];
    await topic.work(queue.group, (value) => void worked.push(value), { concurrency: 1 });
    await scenario.until(async () => worked.length >= 21 && (await queue.describe()).waiting === 0);
    assert.deepEqual(worked, numbers(21));
  }));

test("compaction reads the store, its chunks move there, and the replaced objects are deleted", () =>
  onTierStage(async ({ scenario, store, topic, offloaded, replicaOn }) => {
    for (const value of numbers(40))
      await topic.send(value, {
        key: String(value < 10 ? value : 10 + (value % 10)),
        headers: { padding: "x".repeat(128 * KIB) },
      });
    await offloaded(30);
    const [first = ""] = store.keys(".log");
    await topic.update({ settings: { cleanup: "compact" } });
    await scenario.until(
      () =>
        compactedOffset(replicaOn() ?? assert.fail()) === 40 &&
        !store.objects.has(first) &&
        (replicaOn()?.log.bytes ?? 0) < 2 * MIB,
    );
    await scenario.failOver();
    assert.deepEqual(await valuesOf(topic), [...numbers(10), ...numbers(40).slice(30)]);
  }));
