import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { QuireError } from "../../../src/base/errors.js";
import { logIndex } from "../../../src/base/ids.js";
import { MIB } from "../../../src/base/limits.js";
import { IdMode, type JobOptions, NO_JOB_OPTIONS } from "../../../src/base/queues/job-options.js";
import { EntryKind } from "../../../src/base/records/entry-kind.js";
import type { ProduceResult } from "../../../src/core/broker/data-plane-port.js";
import { partsOf } from "../../../src/core/broker/formats/merged-index.js";
import { activeProducers } from "../../../src/core/broker/transactions/participant/active-producers.js";
import { offerKafkaBatch } from "../../../src/protocols/kafka/listener/records/offer-kafka-batch.js";
import { Code, Encoding, MessageType, messagingService } from "../../../src/protocols/rocketmq/listener/messages.js";
import { callUnary } from "../../../src/wire/call.js";
import { ScenarioQueue } from "../../protocols/amqp/scenarios/stored-queue-support.js";
import { RawClient as AmqpClient } from "../../protocols/amqp/support/raw-client.js";
import { prepareMqtt } from "../../protocols/mqtt/simulation/prepare-mqtt.js";
import { RawClient as MqttClient } from "../../protocols/mqtt/support/raw-client.js";
import { BASE_TIMESTAMP_MS, batchOf, headerOf } from "../../support/batches.js";
import { kafkaBatch, kafkaRecord } from "../../support/kafka-records.js";
import { GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.js";
import { openSend, readValues, recordOf } from "./send-client.js";

/** Writes directly to the leader, so that the batches of one turn meet. Each value has a producer of its own. */
async function atLeader(scenario: Scenario, { topic }: ScenarioClient, queue?: ScenarioQueue) {
  await scenario.until(() => scenario.leader);
  await scenario.sleep(SECOND_MS);
  const { leader } = queue ?? scenario;
  const { dataPlane, view } = leader?.routing ?? assert.fail();
  const replica = leader?.replicas?.get(view.topic(queue?.on().topic ?? topic.name)?.assignments[0]?.replicaSetId ?? assert.fail()) ?? assert.fail();
  const send = (value: number, how?: Partial<JobOptions> | "kafka") =>
    new Promise<ProduceResult>((resolve, reject) => {
      const producerId = 100 + value;
      const ofKafka = offerKafkaBatch(kafkaBatch([kafkaRecord(null, `${value}`, BASE_TIMESTAMP_MS)], { producer: [producerId, 3, 40] }));
      const batch = how === "kafka" ? ofKafka : batchOf([`${value}`], { producerId });
      const jobs = typeof how === "object" ? [{ position: 0, options: { ...NO_JOB_OPTIONS, ...how } }] : undefined;
      dataPlane.produce({ topic: topic.name, partition: 0, acks: "quorum", timeoutMs: 5_000, batch, jobs }, (outcome) =>
        outcome instanceof Error ? reject(outcome) : resolve(outcome),
      );
    });
  const partCounts = async (): Promise<number[]> => {
    const frames = await replica.log.read(logIndex(1), replica.log.lastIndex, MIB, "whole");
    return frames.filter(({ kind }) => kind === EntryKind.records).map((frame) => partsOf(frame).length);
  };
  return { replica, send, partCounts };
}

const outcomeOf = ({ baseOffset, duplicates = [] }: ProduceResult): string =>
  [baseOffset, ...duplicates.map(({ originalOffset }) => originalOffset)].join(" repeats ");

async function work(scenario: Scenario, { topic }: ScenarioClient): Promise<number[]> {
  const values: number[] = [];
  await topic.work(GROUP, (value) => void values.push(value), { concurrency: 1 });
  await scenario.sleep(2 * SECOND_MS);
  return values;
}

test("jobs, plain records and Kafka's share an entry, and keep their options and producers through a failover", () =>
  Scenario.run(async (scenario, client) => {
    const kinds = [undefined, { delayMs: 15 * SECOND_MS }, "kafka", { jobId: "a" }, undefined, { jobId: "a" }, { priority: 9 }] as const;
    for (const isRetry of [false, true]) {
      if (isRetry) await scenario.failOver();
      const { replica, send, partCounts } = await atLeader(scenario, client);
      const results = await Promise.all(kinds.map((how, value) => send(value, how)));
      assert.deepEqual(results.map(outcomeOf), ["0", "1", "2", "3", "4", "5 repeats 3", "6"]);
      assert.ok((await partCounts()).length <= 2);
      const [producer] = await activeProducers(replica, { producerId: 102, readBytesMax: MIB });
      assert.deepEqual([producer?.producerEpoch, producer?.lastSequence], [3, 40]);
    }
    const values = await work(scenario, client);
    assert.deepEqual(values, [6, 0, 2, 3, 4]);
    await scenario.until(() => values.includes(1));
  }));

test("job ids find their waiting namesakes, also if another entry overtakes these", () =>
  Scenario.run(async (scenario, client) => {
    const { replica, send } = await atLeader(scenario, client);
    const replacing = { jobId: "r", idMode: IdMode.replace };
    const sends = [send(0), send(1, { jobId: "a" }), send(2, replacing), send(3, { jobId: "a" })];
    const scheduled = batchOf(["9"]);
    replica.propose({ kind: EntryKind.records, batch: headerOf(scheduled), body: scheduled.body }, () => {});
    const results = await Promise.all([...sends, send(4, replacing), send(5, { jobId: "a" })]);
    assert.deepEqual(results.slice(1).map(outcomeOf), ["2", "3", "4 repeats 2", "5", "6 repeats 2"]);
    assert.deepEqual((await work(scenario, client)).sort(), [0, 1, 4, 9]);
  }));

test("no job is the duplicate of one whose proposal may still be refused", (t) =>
  Scenario.run(async (scenario, client) => {
    const { replica, send } = await atLeader(scenario, client);
    const { mock } = t.mock.method(replica, "propose", () => {});
    const original = send(0, { jobId: "a" });
    await scenario.until(() => mock.callCount());
    mock.restore();
    await assert.rejects(send(1, { jobId: "a" }), { reason: "NOT_READY" });
    mock.calls[0]?.arguments[1]?.(new QuireError("NOT_READY", "the leader is changing"));
    await assert.rejects(original);
    assert.equal(outcomeOf(await send(1, { jobId: "a" })), "0");
  }));

test("the jobs that the writers of several brokers send share entries", () =>
  Scenario.run(async (scenario, client) => {
    const { partCounts } = await atLeader(scenario, client);
    const streams = scenario.brokers.map((broker) => openSend(scenario, broker));
    for (const value of numbers(150)) {
      streams[value % 3]?.send({ records: [{ ...recordOf(value), job: { jobId: `${value}`, priority: 1 } }] });
      await scenario.sleep(0.3);
    }
    await Promise.all(streams.map((stream) => stream.close()));
    assert.ok((await partCounts()).some((count) => count > 1));
    assert.deepEqual(
      (await readValues(client, 1)).flat().sort((a, b) => a - b),
      numbers(150),
    );
  }));

type Publisher = (ports: ReturnType<Scenario["network"]["portsOf"]>, host: string, topic: string) => Promise<(body: string) => unknown>;

const PUBLISHERS: Record<"amqp" | "mqtt" | "rocketmq", Publisher> = {
  async amqp({ connectSocket }, host, queue) {
    const client = new AmqpClient(connectSocket(`${host}:5672`));
    await client.open();
    await client.call(1, "channel.open");
    return (body) => client.publish(1, body, { routingKey: queue, properties: { expiration: "600000" } });
  },
  async mqtt({ connectSocket }, host) {
    const client = new MqttClient(connectSocket(`${host}:1883`));
    await client.connect({ clientId: host });
    return (body) => client.publish("devices/a", body, { qos: 0, retain: true });
  },
  async rocketmq({ dial }, host, name) {
    const channel = dial(`${host}:8081`, {});
    const metadata = new Metadata();
    metadata.set("x-mq-client-id", host);
    return async (body) => {
      const systemProperties = { messageId: body, messageType: MessageType.NORMAL, bodyEncoding: Encoding.IDENTITY };
      const { status } = await callUnary(
        channel,
        messagingService.SendMessage,
        { messages: [{ topic: { name }, body: Buffer.from(body), systemProperties }] },
        { metadata },
      );
      assert.equal(status?.code, Code.OK, status?.message);
    };
  },
};

for (const protocol of ["amqp", "mqtt", "rocketmq"] as const) {
  test(`the messages of ${protocol} clients at several brokers share entries`, () =>
    Scenario.run(
      async (scenario, client) => {
        const topic = client.topic.name;
        if (protocol === "mqtt") await prepareMqtt(scenario.brokers, { filter: "devices/#", topic, partitions: 0 }, 1);
        const queue = protocol === "amqp" ? await ScenarioQueue.declare(scenario, topic) : undefined;
        const { replica, partCounts } = await atLeader(scenario, client, queue);
        const publishers = await Promise.all(
          scenario.brokers.map(({ machine }) => PUBLISHERS[protocol](scenario.network.portsOf(client.process), machine.name, topic)),
        );
        await Promise.all(numbers(150).map((value) => scenario.sleep(0.3 * value).then(() => publishers[value % 3]?.(`${value}`))));
        await scenario.until(() => replica.log.endOffset === 150);
        assert.ok((await partCounts()).some((count) => count > 1));
      },
      {},
      { listeners: [protocol] },
    ));
}
