import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaSetId } from "../../../../../src/base/ids.ts";
import { mqttLimits } from "../../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { MessageCache } from "../../../../../src/protocols/mqtt/service/feed/message-cache.ts";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.ts";
import { encodeRecords } from "../../../../../src/server/routing/encode-batch.ts";
import type { FetchedBatch } from "../../../../../src/server/routing/fetched-batch.ts";

const source = replicaSetId(1);

function newCache(queued = 0) {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const routing = { clock, view: { partitionOf: () => undefined }, mqttBroker: { config: {} } };
  const cache = new MessageCache(routing as unknown as MqttRouting, () => queued > 0);
  const batch = encodeRecords([{ key: Buffer.from("room/1"), value: Buffer.from("21.5"), headers: [] }], 1);
  const decodeAt = (baseOffset: number) =>
    cache.decode(source, { ...batch, baseOffset, compression: 0 } as unknown as FetchedBatch);
  return { clock, cache, decodeAt };
}

test("a small cached message keeps no more memory alive than the cache has counted", async () => {
  const { messages, bytes } = await newCache().decodeAt(0);
  const payload = messages[0]?.payload ?? assert.fail();
  assert.equal(payload.toString(), "21.5");
  assert.ok(payload.buffer.byteLength <= bytes, `${payload.buffer.byteLength} of ${bytes} bytes`);
});

async function cachedAfterAging(queued: number): Promise<boolean[]> {
  const { clock, cache, decodeAt } = newCache(queued);
  for (const [offset, nowMs] of [0, 1, mqttLimits.cacheMs + 1].entries()) {
    clock.nowMs = nowMs;
    await decodeAt(offset);
  }
  return [0, 1, 2].map((offset) => cache.find({ source, offset }) !== undefined);
}

test("a new batch evicts the old ones although the cache has room", async () => {
  assert.deepEqual(await cachedAfterAging(0), [false, true, true]);
});

test("old batches stay while a slow subscriber may need them", async () => {
  assert.deepEqual(await cachedAfterAging(1), [true, true, true]);
});
