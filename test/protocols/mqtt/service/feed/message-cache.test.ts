import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaSetId } from "../../../../../src/base/ids.js";
import { MessageCache } from "../../../../../src/protocols/mqtt/service/feed/message-cache.js";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.js";
import { encodeRecords } from "../../../../../src/server/routing/encode-batch.js";
import type { FetchedBatch } from "../../../../../src/server/routing/fetched-batch.js";

test("a small cached message keeps no more memory alive than the cache has counted", async () => {
  const cache = new MessageCache({
    view: { partitionOf: () => undefined },
    mqttBroker: { config: {} },
  } as unknown as MqttRouting);
  const batch = encodeRecords([{ key: Buffer.from("room/1"), value: Buffer.from("21.5"), headers: [] }], 1);
  const fetched = { ...batch, baseOffset: 0, compression: 0 } as unknown as FetchedBatch;
  const { messages, bytes } = await cache.decode(replicaSetId(1), fetched);
  const payload = messages[0]?.payload ?? assert.fail();
  assert.equal(payload.toString(), "21.5");
  assert.ok(payload.buffer.byteLength <= bytes, `${payload.buffer.byteLength} of ${bytes} bytes`);
});
