import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { MetadataCache } from "../../../src/client/connection/metadata-cache.ts";
import { MetadataWatcher, type MetadataWatcherParts } from "../../../src/client/connection/metadata-watcher.ts";
import type { WatchMetadataRequest } from "../../../src/wire/generated/messages.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

function watching(context: TestContext, addresses = ["b:1"]) {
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
    options: { brokers: ["b:1"], silenceMs: 60_000, stallMs: 1_000, logger: silentLogger },
    ports: { clock, random: { below: () => 0 } },
    connections: {
      ready: async () => ({ makeServerStreamRequest }),
      waits: { add: () => () => {}, choose: () => "b:1" },
    },
    closing: closing.signal,
    cache,
    addresses: () => addresses,
    onChange: () => {},
  } as unknown as MetadataWatcherParts);
  return { clock, cache, watcher, requests, answers };
}

test("a client that watches all topics forgets the names of deleted ones", async (context) => {
  const { clock, cache, watcher, requests, answers } = watching(context);
  const names = Array.from({ length: 10_001 }, (_, at) => `t${at}`);
  for (const name of names) {
    cache.learn({ name, topicId: name, batchBytesMax: 0, growths: [], partitions: [] });
    watcher.addTopic(name);
  }
  void watcher.run(() => {}, assert.ifError);
  await settle();
  answers.emit("data", { change: "heartbeat", heartbeat: {} });
  clock.advance(2_000);

  for (const name of names.slice(1)) cache.forgetTopic(name);
  cache.learn({ name: "next", topicId: "next", batchBytesMax: 0, growths: [], partitions: [] });
  watcher.addTopic("next");
  clock.advance(2_000);
  assert.deepEqual(requests, [
    { topics: [], namedOnly: false },
    { topics: ["t0", "next"], namedOnly: true },
  ]);
});

test("a client that watches all topics leaves a suspected broker only once it is silent", async (context) => {
  const { clock, cache, watcher, requests, answers } = watching(context, ["b:1", "b:2"]);
  context.mock.method(cache, "address", () => "b:1");
  for (let at = 0; at <= 10_000; at++) {
    cache.learn({ name: `t${at}`, topicId: `t${at}`, batchBytesMax: 0, growths: [], partitions: [] });
    watcher.addTopic(`t${at}`);
  }
  const ignore = (): void => {};
  void watcher.run(ignore, ignore);
  await settle();
  const requestsAfterSuspicion = async (silentMs: number): Promise<number> => {
    answers.emit("data", { change: "heartbeat", heartbeat: {} });
    clock.advance(silentMs);
    watcher.suspect(1);
    await settle();
    return requests.length;
  };

  assert.equal(await requestsAfterSuspicion(1_000), 1);
  assert.equal(await requestsAfterSuspicion(1_300), 2);
});

test("a topic that is deleted between its lookup and its first snapshot leaves the cache without a further snapshot", async (context) => {
  const { clock, cache, watcher, answers } = watching(context);
  const topic = (name: string) => ({ name, topicId: name, batchBytesMax: 0, growths: [], partitions: [] });
  const common = { controllerNodeId: 1, featureLevel: 11, brokers: [] };
  const heartbeatAfter = (delayMs: number): void => {
    clock.advance(delayMs);
    answers.emit("data", { change: "heartbeat", heartbeat: {} });
  };
  const names = ["deleted", "late", "again"];
  for (const name of names) {
    watcher.addTopic(name);
    cache.learn(topic(name));
  }
  void watcher.run(() => {}, assert.ifError);
  await settle();
  answers.emit("data", {
    change: "snapshot",
    snapshot: { ...common, clusterId: "c", topics: [topic("again")], limits: null, moreTopics: false },
  });
  answers.emit("data", {
    change: "delta",
    delta: { ...common, topics: [topic("late")], deletedTopics: [], partitions: [] },
  });
  // After a refused batch, the client looks a topic up again. The stream has no reason to repeat it.
  cache.forgetTopic("again");
  cache.learn(topic("again"));
  const cached = (): string[] => names.filter((name) => cache.topic(name) !== undefined);

  heartbeatAfter(40_000);
  assert.deepEqual(cached(), names);
  heartbeatAfter(40_000);
  assert.deepEqual(cached(), ["late", "again"]);
});

test("after a round of failures, the watcher also tries a broker that it has ranked last", async (context) => {
  const clock = new FakeClock();
  const closing = new AbortController();
  context.after(() => closing.abort());
  const tried = new Set<string>();
  const ready = async (address: string): Promise<never> => {
    tried.add(address);
    throw new Error("refused");
  };
  const choose = (addresses: readonly string[]) => addresses.find((address) => address !== "new:1");
  const watcher = new MetadataWatcher({
    options: { brokers: ["old:1"], retryDelayMsMin: 10, retryDelayMsMax: 100, logger: { debug: () => {} } },
    ports: { clock, random: { below: () => 0 } },
    connections: { ready, waits: { add: () => () => {}, choose } },
    closing: closing.signal,
    cache: new MetadataCache(clock),
    addresses: () => ["new:1", "old:1", "old:2"],
    onChange: () => {},
  } as unknown as MetadataWatcherParts);
  void watcher.run(
    () => {},
    () => {},
  );
  for (let round = 0; round < 6; round++) {
    await settle();
    clock.advance(1_000);
  }
  assert.deepEqual([...tried].sort(), ["new:1", "old:1", "old:2"]);
});
