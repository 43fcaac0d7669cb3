import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError, type Transaction } from "../../../src/client/index.ts";
import { clusterWithTopic } from "../../testing/support.ts";
import { connected } from "../harness.ts";

test("if the time ends during a retry, the error names the cause of the retry", async (context) => {
  const { cluster, quire, clock } = await connected(context, {}, 1);
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.offsets("latest");
  const faults = [new QuireError("LEADER_UNKNOWN", "no leader")];
  cluster.onListOffsets = () => {
    if (faults.length === 0) return "silent";
    // The retry has 100 ms left, for which gRPC waits in real time.
    clock.stall(9_900);
    return faults.pop();
  };
  await assert.rejects(topic.offsets("latest", { timeoutMs: 10_000 }), { reason: "LEADER_UNKNOWN" });
});

test("the time limit applies to each thousand partitions, so a wide topic of parked ones can be read", async (context) => {
  const { cluster, quire, clock } = await connected(context, {}, 1);
  cluster.createTopic("t", 2_001);
  cluster.onListOffsets = () => void clock.stall(6_000);
  assert.equal((await quire.topic("t").offsets("latest", { timeoutMs: 10_000 })).size, 2_001);
});

test("a reader of uncommitted records that begins at a time gets the aborted records at its start", async (context) => {
  const { cluster, quire } = await clusterWithTopic(context);
  const [topic, compacted] = [quire.topic<string>("t"), quire.topic<string>("compacted")];
  await topic.create({ partitions: 3 });
  await compacted.create({ partitions: 1, settings: { cleanup: "compact" } });
  const write = (tx: Transaction): void => {
    for (const partition of [0, 1, 2]) tx.send(topic, "aborted", { partition });
    tx.send(compacted, "without a key");
  };
  await assert.rejects(quire.transaction(write), { reason: "INVALID_FIELD" });
  await cluster.clock.advance("2 seconds");
  const partitionsRead = async (from: "earliest" | Date): Promise<number[]> => {
    const partitions: number[] = [];
    for await (const { partition } of topic.read({ from, to: "latest", isolation: "uncommitted" }))
      partitions.push(partition);
    return partitions.sort();
  };
  // The abort may overtake some of the records.
  const written = await partitionsRead("earliest");
  assert.notDeepEqual(written, []);
  assert.deepEqual(await partitionsRead(new Date(0)), written);
});

test("the ends that are found during a growth have no record of a child without those before its fence", async (context) => {
  const { cluster, quire } = await connected(context, {}, 1);
  cluster.createTopic("t", 2);
  const grown = cluster.topics.get("t") ?? assert.fail();
  grown.growths = [{ from: 1, to: 2, fences: [null] }];
  const [parent, child] = [cluster.partition("t", 0), cluster.partition("t", 1)];
  // The growth ends, and writers go on, just before the child's leader answers.
  Object.defineProperty(child, "nextOffset", {
    get() {
      parent.nextOffset = 5;
      return 1;
    },
  });
  assert.deepEqual(Object.fromEntries(await quire.topic("t").offsets("latest")), { 0: 5, 1: 1 });
});
