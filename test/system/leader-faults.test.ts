import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Quire, Topic } from "../../src/client/index.ts";
import { CheckedLoad } from "./checked-load.ts";
import { TestCluster } from "./test-cluster.ts";

/** For a longer run: `FAULT_ROUNDS=200 npm test -- leader-faults`. */
const ROUNDS = Number(process.env["FAULT_ROUNDS"] ?? (process.env["TEST_THOROUGH"] === "1" ? 6 : 4));

interface Fault {
  readonly name: string;
  /** `untilReplaced` resolves when another leader has acknowledged a record. */
  run(nodeId: number, untilReplaced: () => Promise<void>): Promise<void>;
}

let cluster: TestCluster;
let quire: Quire;
before(async () => {
  cluster = await TestCluster.start();
  await cluster.untilComplete();
  quire = await cluster.connect({ deliveryTimeoutMs: 60_000 });
});
after(() => cluster[Symbol.asyncDispose]());

const FAULTS: readonly Fault[] = [
  {
    name: "killed and restarted",
    async run(nodeId, untilReplaced) {
      await cluster.kill(nodeId);
      await untilReplaced();
      await cluster.broker(nodeId).start();
    },
  },
  {
    name: "paused for longer than an election",
    async run(nodeId, untilReplaced) {
      cluster.broker(nodeId).signal("SIGSTOP");
      await untilReplaced();
      cluster.broker(nodeId).signal("SIGCONT");
    },
  },
  {
    name: "stopped gracefully and restarted",
    async run(nodeId) {
      assert.ok(await cluster.broker(nodeId).stop(), "the broker stopped gracefully");
      await cluster.broker(nodeId).start();
    },
  },
  {
    name: "killed together with another broker, and both restarted",
    async run(nodeId) {
      const other = (nodeId % 3) + 1;
      await Promise.all([cluster.kill(nodeId), cluster.kill(other)]);
      await Promise.all([cluster.broker(nodeId).start(), cluster.broker(other).start()]);
    },
  },
];

async function leaderOf(topic: Topic<Uint8Array>, partition: number): Promise<number> {
  const state = (await topic.partitions())[partition];
  return state?.leader ?? 1;
}

test("a fault of a leader does not lose, reorder or change acknowledged records", async () => {
  const topic = quire.topic<Uint8Array>("faults");
  await topic.create({ partitions: 4, replicas: 3 });
  await using load = new CheckedLoad(topic);
  for (let round = 0; round < ROUNDS; round++) {
    const fault = FAULTS[round % FAULTS.length];
    assert.ok(fault !== undefined);
    const partition = round % 4;
    await fault.run(await leaderOf(topic, partition), () => load.untilAcknowledgedIn(partition));
    await cluster.untilComplete();
    await load.untilAcknowledged(`after a leader was ${fault.name}`);
  }
  await load.stop();
  await load.check();
});

test("all acknowledged records exist after all brokers were killed at once, also with deferred fsync, because the machine continues", async () => {
  const [synced, unsynced] = [quire.topic<Uint8Array>("synced"), quire.topic<Uint8Array>("unsynced")];
  await synced.create({ partitions: 4, replicas: 3 });
  const { settings } = await unsynced.create({
    partitions: 4,
    replicas: 3,
    settings: { flush: "interval", flushIntervalMs: 60_000 },
  });
  assert.deepEqual([settings.flush, settings.flushIntervalMs], ["interval", 60_000]);
  await using first = new CheckedLoad(synced);
  await using second = new CheckedLoad(unsynced);
  await Promise.all([first, second].map((load) => load.untilAcknowledged("before the kill", 500)));
  await Promise.all(cluster.brokers.map((broker) => cluster.kill(broker.nodeId)));
  await Promise.all(cluster.brokers.map((broker) => broker.start()));
  await cluster.untilComplete();
  for (const load of [first, second]) {
    await load.untilAcknowledged("after the kill");
    await load.stop();
    await load.check();
  }
});
