import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { MetadataCache } from "../../../src/client/connection/metadata-cache.js";
import { MetadataWatcher, type MetadataWatcherParts } from "../../../src/client/connection/metadata-watcher.js";
import type { WatchMetadataRequest } from "../../../src/wire/admin-messages.js";
import { FakeClock, settle } from "../../support/fake-clock.js";

test("a client that watches all topics forgets the names of deleted ones", async (context) => {
  const clock = new FakeClock();
  const cache = new MetadataCache(clock);
  const closing = new AbortController();
  context.after(() => closing.abort());
  const requests: WatchMetadataRequest[] = [];
  const answers = Object.assign(new EventEmitter(), { cancel: () => {} });
  const makeServerStreamRequest = (...[, , , request]: [string, unknown, unknown, WatchMetadataRequest]) => {
    requests.push(request);
    return answers;
  };
  const watcher = new MetadataWatcher({
    options: { brokers: ["b:1"], silenceMs: 60_000 },
    ports: { clock, random: { below: () => 0 } },
    connections: { ready: async () => ({ makeServerStreamRequest }) },
    closing: closing.signal,
    cache,
    addresses: () => ["b:1"],
  } as unknown as MetadataWatcherParts);
  const names = Array.from({ length: 10_001 }, (_, at) => `t${at}`);
  for (const name of names) {
    cache.learn({ name, topicId: name, batchBytesMax: 0, partitions: [] });
    watcher.addTopic(name);
  }
  void watcher.run(() => {}, assert.ifError);
  await settle();
  answers.emit("data", { change: "heartbeat", heartbeat: {} });
  clock.advance(2_000);

  for (const name of names.slice(1)) cache.forgetTopic(name);
  cache.learn({ name: "next", topicId: "next", batchBytesMax: 0, partitions: [] });
  watcher.addTopic("next");
  clock.advance(2_000);
  assert.deepEqual(requests, [
    { topics: [], namedOnly: false },
    { topics: ["t0", "next"], namedOnly: true },
  ]);
});
