import assert from "node:assert/strict";
import { test } from "node:test";
import { KafkaCluster } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

test("a broker that keeps answering with outdated metadata is replaced by another one", async (context) => {
  const clock = new FakeClock();
  const cluster = new KafkaCluster({
    brokers: ["b1:9092"],
    tls: undefined,
    login: undefined,
    clientId: "test",
    timeoutMs: 1_000,
    clock,
  });
  context.mock.method(cluster, "pause", async (delayMs: number) => clock.advance(delayMs));
  context.mock.method(cluster.brokers, "send", async (address: string) => ({
    brokers: [1, 2, 3].map((nodeId) => ({ nodeId, host: `b${nodeId}`, port: 9092 })),
    topics: [{ name: "t", partitions: [{ partitionIndex: 0, leaderId: address === "b1:9092" ? -1 : 3 }] }],
  }));
  await cluster.refresh();
  const findLeader = (): Promise<string> =>
    cluster.retrying(async () => cluster.leaderOf({ topic: "t", partition: 0 }));

  // As many requests as brokers: if each failure moved on by one broker, the first would be asked again.
  await Promise.allSettled([findLeader(), findLeader(), findLeader()]);

  assert.equal(await findLeader(), "b3:9092");
});
