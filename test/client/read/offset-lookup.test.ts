import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError, type Transaction } from "../../../src/client/index.js";
import { clusterWithTopic } from "../../testing/support.js";
import { connected } from "../harness.js";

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
  const values: string[] = [];
  for await (const { value } of topic.read({ from: new Date(0), to: "latest", isolation: "uncommitted" }))
    values.push(value);
  assert.deepEqual(values, ["aborted", "aborted", "aborted"]);
});
