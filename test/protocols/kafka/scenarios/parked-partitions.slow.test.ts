import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientCodec } from "../../../../src/protocols/kafka/protocol/api-codec.ts";
import { EndTxnClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { FetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { FindCoordinatorClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { InitProducerIdClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ListOffsetsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/list-offsets.ts";
import { OffsetCommitClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import { ProduceClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { addressOf, KafkaCluster } from "../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";

const flags = { "parking-open-replicas-max": "0", "parking-idle-ms": "1000" };
const TRANSACTIONAL = 0x10;

const parking = (script: (stage: ReturnType<typeof stageOf>) => Promise<void>) =>
  Scenario.run(
    (...both) => script(stageOf(...both)),
    {},
    { flags, listeners: ["kafka"], measures: true, keepsGroups: true },
  );

function stageOf(scenario: Scenario, client: ScenarioClient) {
  const { connectSocket } = scenario.network.portsOf(client.process);
  const access = { clientId: "test", timeoutMs: 5_000, tls: undefined, login: undefined };
  const { brokers } = new KafkaCluster({ ...access, brokers: [], clock: client.process.clock, connectSocket });
  const { name } = client.topic;
  const rows = () =>
    scenario.brokers.map(({ routing, replicas }) => {
      const id = routing?.view.partition({ topic: name, partition: 0 })?.replicaSetId;
      return id === undefined ? undefined : replicas?.parked.get(id)?.parking;
    });
  const untilParked = () => scenario.until(() => rows().every(Boolean), 200 * SECOND_MS);
  /** Sends one request to the stand-in, once the partition is parked. */
  const toStandIn = async <Request, Response>(api: ClientCodec<Request, Response>, request: Request) => {
    await untilParked();
    const nodeId = (await client.topic.describe()).partitionStates[0]?.leader;
    const { machine } = scenario.brokers.find((broker) => broker.nodeId === nodeId) ?? assert.fail();
    return await brokers.send(`${machine.name}:9092`, api, request, { maxVersion: 12 });
  };
  const toCoordinator = async <Request, Response>(
    key: { key: string; keyType: number },
    api: ClientCodec<Request, Response>,
    request: Request,
  ) => {
    const first = `${scenario.brokers[0]?.machine.name}:9092`;
    await brokers.send(first, FindCoordinatorClient, key, { maxVersion: 3 });
    await scenario.sleep(SECOND_MS);
    const found = await brokers.send(first, FindCoordinatorClient, key, { maxVersion: 3 });
    return await brokers.send(addressOf(found), api, request, { maxVersion: 9 });
  };
  return { ...client, scenario, name, rows, untilParked, toStandIn, toCoordinator };
}

test("ListOffsets and Fetch wait for the election in a parked partition", () =>
  parking(async ({ topic, name, toStandIn }) => {
    await topic.sendAll([0, 1]);
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
    const listed = (await toStandIn(ListOffsetsClient, { replicaId: -1, topics })).topics[0]?.partitions[0];
    assert.deepEqual([listed?.errorCode, listed?.offset], [0, 2]);
    const wanted = [{ topic: name, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }];
    const request = { replicaId: -1, maxWaitMs: 0, minBytes: 1, maxBytes: 1_000, topics: wanted };
    const fetched = (await toStandIn(FetchClient, request)).responses[0]?.partitions[0];
    assert.deepEqual([fetched?.errorCode, fetched?.highWatermark], [0, 2]);
  }));

test("a transactional batch waits for the election, and its partition is parked again after an abort", () =>
  parking(async ({ scenario, quire, topic, name, toStandIn, toCoordinator, untilParked }) => {
    const key = { key: "writer", keyType: 1 };
    const transactionalId = key.key;
    const init = { transactionalId, transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 };
    const { producerId, producerEpoch } = await toCoordinator(key, InitProducerIdClient, init);
    const records = kafkaBatch([kafkaRecord("k", "0", scenario.nowMs)], {
      attributes: TRANSACTIONAL,
      producer: [producerId, producerEpoch, 0],
    });
    const topicData = [{ name, partitionData: [{ index: 0, records }] }];
    const produced = await toStandIn(ProduceClient, { transactionalId, acks: -1, timeoutMs: 4_000, topicData });
    assert.equal(produced.responses[0]?.partitionResponses[0]?.errorCode, 0);
    await toCoordinator(key, EndTxnClient, { transactionalId, producerId, producerEpoch, committed: false });
    await topic.send(1);
    await untilParked();
    const values: number[] = [];
    for await (const { value } of quire.topic<number>(name).read({ from: "earliest", to: "latest" }))
      values.push(value);
    assert.deepEqual(values, [1]);
  }));

test("the lag of a Kafka group neither keeps a partition open nor opens it", () =>
  parking(async ({ scenario, quire, topic, name, rows, toCoordinator, untilParked }) => {
    await topic.sendAll([0, 1, 2]);
    for (const [groupId, committedOffset] of [
      ["behind", 1],
      ["done", 3],
    ] as const) {
      const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset }] }];
      const commit = { groupId, memberId: "", generationIdOrMemberEpoch: -1, topics };
      await toCoordinator({ key: groupId, keyType: 0 }, OffsetCommitClient, commit);
    }
    const lags = async () =>
      (await quire.statistics().groups({ withKafka: true })).items.map(({ lagRecords }) => lagRecords);
    const watch = async (): Promise<void> => {
      for (let second = 0; second < 30; second++) await Promise.all([lags(), scenario.sleep(SECOND_MS)]);
    };
    await watch();
    await untilParked();
    const before = rows();
    await watch();
    assert.deepEqual(await lags(), [2, 0]);
    const [place] = (await quire.groups().describe("behind", { kafka: true })).partitions;
    assert.deepEqual([place?.committed, place?.lag], [1, 2]);
    assert.ok((place?.lagMs ?? 0) > 60 * SECOND_MS);
    assert.deepEqual(rows(), before);
  }));
