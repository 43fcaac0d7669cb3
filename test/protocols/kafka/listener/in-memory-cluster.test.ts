import assert from "node:assert/strict";
import { test } from "node:test";
import { kafkaConfig } from "../../../../src/protocols/kafka/model/kafka-settings.ts";
import { brokerConfigs } from "../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../src/testing/memory-cluster.ts";
import { KafkaWorkload } from "../../../support/kafka-workload.ts";

test("a Kafka client of the in-memory cluster continues after the leader of its partition is killed", async () => {
  const configs = brokerConfigs(3, {}, ["kafka"]);
  await using cluster = new MemoryCluster({ seed: 1, dateMs: 1_000_000, configs });
  await cluster.start();
  const topic = (await cluster.connect()).topic("orders");
  await topic.create({ partitions: 1, replicas: 3 });
  const workload = new KafkaWorkload(
    { ...cluster.startClient(), brokers: configs.map((config) => kafkaConfig(config).listen) },
    { topic: "orders", partition: 0 },
  );
  await workload.produce();
  await workload.consume();
  cluster.restart((await topic.describe()).partitionStates[0]?.leader ?? assert.fail());
  await workload.produce();
  await workload.verify();
  assert.deepEqual([workload.sent, workload.repeats > 0], [12, true]);
});
