/** A sender and a consumer of each protocol, for an in-memory cluster with one partition. */
import assert from "node:assert/strict";
import type { Quire } from "../../../../src/client/index.ts";
import { textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import { FetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ProduceClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { KafkaConnection } from "../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { DEFAULT_MQTT_TOPIC } from "../../../../src/protocols/mqtt/model/mapping.ts";
import { hostOf } from "../../../../src/testing/broker-configs.ts";
import type { MemoryCluster } from "../../../../src/testing/memory-cluster.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";
import { RawClient as AmqpClient } from "../../amqp/support/raw-client.ts";
import { RawClient as MqttClient } from "../../mqtt/support/raw-client.ts";
import { RawClient as RocketmqClient } from "../../rocketmq/support/raw-client.ts";
import { RemotingClient } from "../../rocketmq/support/remoting-client.ts";
import { pullFrom } from "../../rocketmq/support/remoting-pulls.ts";

const BODY = "x".repeat(1_024);

/** `receive` is called before each `send`. It resolves when the consumer has the message and has acknowledged it. */
export interface LoneClients {
  send(): Promise<unknown>;
  receive(): Promise<unknown>;
}

type Start = (cluster: MemoryCluster, quire: Quire) => Promise<LoneClients>;

/** Returns the hosts of the leader and of its two followers. */
async function createTopic(quire: Quire, name = "t"): Promise<[string, string, string]> {
  await quire.topic(name).create({ partitions: 1 });
  const { offset } = await quire.topic(name).send(BODY);
  assert.equal(offset, 0);
  const leader = (await quire.topic(name).describe()).partitionStates[0]?.leader ?? assert.fail();
  return [hostOf(leader), hostOf((leader % 3) + 1), hostOf(((leader + 1) % 3) + 1)];
}

const grpcRecords: Start = async (_cluster, quire) => {
  await createTopic(quire);
  const records = quire
    .topic("t")
    .read({ from: { offset: 1 } })
    [Symbol.asyncIterator]();
  return { send: () => quire.topic("t").send(BODY), receive: () => records.next() };
};

const grpcJobs: Start = async (_cluster, quire) => {
  await quire.topic("t").create({ partitions: 1 });
  let onJob = (): void => {};
  await quire.topic("t").work("workers", () => onJob(), { concurrency: 10 });
  return {
    send: () => quire.topic("t").send(BODY),
    receive: () =>
      new Promise<void>((resolve) => {
        onJob = resolve;
      }),
  };
};

const kafka: Start = async (cluster, quire) => {
  const [leader] = await createTopic(quire);
  const open = () => KafkaConnection.open(`${leader}:9092`, cluster.startClient());
  const [producer, consumer] = [await open(), await open()];
  const topicData = [{ name: "t", partitionData: [{ index: 0, records: kafkaBatch([kafkaRecord(null, BODY)]) }] }];
  let fetchOffset = 1;
  return {
    send: () => producer.send(ProduceClient, 11, { acks: -1, timeoutMs: 30_000, topicData }),
    async receive() {
      const topics = [{ topic: "t", partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 65_536 }] }];
      const { responses } = await consumer.send(FetchClient, 12, { maxWaitMs: 30_000, minBytes: 1, topics });
      assert.ok(responses[0]?.partitions[0]?.records?.length);
      fetchOffset += 1;
    },
  };
};

const amqp =
  (place: "at the leader" | "at followers"): Start =>
  async (cluster) => {
    const open = async (nodeId: number): Promise<AmqpClient> => {
      const client = new AmqpClient(cluster.startClient().connectSocket(`${hostOf(nodeId)}:5672`));
      await client.open({});
      await client.call(1, "channel.open");
      return client;
    };
    const table = [
      ["x-queue-type", textField("quorum")],
      ["x-queue-leader-locator", textField("client-local")],
    ] as const;
    await (await open(1)).call(1, "queue.declare", { queue: "q", durable: true, arguments: table });
    const publisher = await open(place === "at the leader" ? 1 : 2);
    const consumer = await open(place === "at the leader" ? 1 : 3);
    await publisher.call(1, "confirm.select");
    await consumer.call(1, "basic.qos", { prefetchCount: 50 });
    await consumer.call(1, "basic.consume", { queue: "q" });
    return {
      send() {
        publisher.publish(1, BODY, { routingKey: "q", properties: { deliveryMode: 2 } });
        return publisher.next(1, "basic.ack");
      },
      async receive() {
        const { deliveryTag } = await consumer.next(1, "basic.deliver");
        consumer.send(1, "basic.ack", { deliveryTag });
      },
    };
  };

const mqtt: Start = async (cluster, quire) => {
  const [, first, second] = await createTopic(quire, DEFAULT_MQTT_TOPIC);
  const open = async (host: string): Promise<MqttClient> => {
    const client = new MqttClient(cluster.startClient().connectSocket(`${host}:1883`), 4);
    await client.connect({ protocolVersion: 4, clientId: host, clean: false });
    return client;
  };
  const [publisher, subscriber] = [await open(first), await open(second)];
  await subscriber.subscribe("news");
  return { send: () => publisher.publish("news", BODY, { qos: 1 }), receive: () => subscriber.receive() };
};

const rocketmq: Start = async (cluster, quire) => {
  const [leader] = await createTopic(quire);
  const { dial, clock } = cluster.startClient();
  const client = new RocketmqClient(dial(`${leader}:8081`, clientChannelOptions), clock);
  const [topic, group] = [{ name: "t" }, { name: "g" }];
  const times = { invisibleDuration: { seconds: 60 }, longPollingTimeout: { seconds: 20 } };
  let sent = 0;
  async function receive(): Promise<void> {
    const { messages } = await client.receive({ group, messageQueue: { topic }, batchSize: 32, ...times });
    const entries = messages.map(({ systemProperties }) => ({
      messageId: systemProperties?.messageId ?? "",
      receiptHandle: systemProperties?.receiptHandle ?? "",
    }));
    await client.ok("AckMessage", { group, topic, entries });
  }
  const send = () =>
    client.ok("SendMessage", {
      messages: [{ topic, body: Buffer.from(BODY), systemProperties: { messageId: `M${++sent}` } }],
    });
  // The group starts at the first record.
  await receive();
  return { send, receive };
};

const remoting: Start = async (cluster, quire) => {
  const [leader] = await createTopic(quire);
  const client = new RemotingClient(cluster.startClient().connectSocket(`${leader}:9876`));
  let offset = 1;
  return {
    send: () => client.send("t", BODY),
    async receive() {
      assert.equal((await pullFrom(client, "t", offset++, { waitMs: 15_000 })).messages.length, 1);
    },
  };
};

export const LONE_CLIENTS = {
  "gRPC records": grpcRecords,
  "gRPC jobs": grpcJobs,
  Kafka: kafka,
  "AMQP at the leader": amqp("at the leader"),
  "AMQP at followers": amqp("at followers"),
  "MQTT at followers": mqtt,
  "RocketMQ over gRPC": rocketmq,
  "RocketMQ over Remoting": remoting,
};
