import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../../src/base/feature-level.ts";
import { KafkaAttribute } from "../../../../../src/base/records/kafka-batch.ts";
import type { Quire } from "../../../../../src/client/index.ts";
import type { ClientCodec } from "../../../../../src/protocols/kafka/protocol/api-codec.ts";
import { errorNameOf } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { AddPartitionsToTxnClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/add-partitions-to-txn.ts";
import { AlterClientQuotasClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/alter-client-quotas.ts";
import { AlterPartitionReassignmentsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/alter-partition-reassignments.ts";
import { ApiVersionsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { DescribeProducersClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-producers.ts";
import { DescribeQuorumClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-quorum.ts";
import { DescribeTransactionsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-transactions.ts";
import { ElectLeadersClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/elect-leaders.ts";
import { EndTxnClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { FindCoordinatorClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { InitProducerIdClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ListConfigResourcesClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-config-resources.ts";
import { ListPartitionReassignmentsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-partition-reassignments.ts";
import { ListTransactionsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-transactions.ts";
import { MetadataClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import { ProduceClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { WriteTxnMarkersClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/write-txn-markers.ts";
import { KafkaBrokers } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import type { SaslLogin } from "../../../../../src/protocols/kafka/tools/wire-client/sasl-login.ts";
import { brokerConfigs, hostOf } from "../../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../../src/testing/memory-cluster.ts";
import { kafkaBatch, kafkaRecord } from "../../../../support/kafka-records.ts";

const BROKERS = [1, 2, 3];
const QUORUM = { topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] };

let cluster: MemoryCluster;
let quire: Quire;
let send: ReturnType<typeof client>;
before(async () => {
  cluster = new MemoryCluster({
    seed: 1,
    dateMs: 1_000_000,
    configs: brokerConfigs(3, { auth: { mode: "optional" } }, ["kafka"]),
  });
  await cluster.start();
  quire = await cluster.connect();
  send = client();
});
after(() => cluster.stop());

function client(login?: SaslLogin) {
  const brokers = new KafkaBrokers({
    ...cluster.startClient(),
    brokers: [],
    tls: undefined,
    login,
    clientId: "test",
    timeoutMs: 60_000,
  });
  return <Request, Response>(nodeId: number, api: ClientCodec<Request, Response>, request: NoInfer<Request>) =>
    brokers.send(`${hostOf(nodeId)}:9092`, api, request);
}

/** Returns the names of the errors at all levels of a response. */
const errorsOf = (response: object): string =>
  [...JSON.stringify(response).matchAll(/"errorCode":(-?[1-9]\d*)/g)]
    .map(([, code]) => errorNameOf(Number(code)))
    .join(" ");
const metadata = (name: string) => send(1, MetadataClient, { topics: [{ name }] });
const partitionsOf = async (name: string) => (await metadata(name)).topics[0]?.partitions ?? [];
const leaderOf = async (name: string, partition = 0) => (await partitionsOf(name))[partition]?.leaderId ?? -1;
const replicasOf = async (name: string) => (await partitionsOf(name)).map(({ replicaNodes }) => replicaNodes.join(""));
const first = (name: string) => ({ topics: [{ name, partitionIndexes: [0] }] });
const plan = (name: string, ...targets: (number[] | null)[]) => ({
  topics: [{ name, partitions: targets.map((replicas, partitionIndex) => ({ partitionIndex, replicas })) }],
});
const election = (topic: string, electionType = 0) => ({ electionType, topicPartitions: [{ topic, partitions: [0] }] });
const reassign = async (name: string, ...targets: (number[] | null)[]) =>
  errorsOf(await send(1, AlterPartitionReassignmentsClient, plan(name, ...targets)));

async function createOn(name: string, ...targets: number[][]): Promise<void> {
  await quire.topic(name).create({ partitions: targets.length, replicas: targets[0]?.length ?? 0 });
  assert.equal(await reassign(name, ...targets), "");
  await quire.admin.waitForMoves();
}

async function producersOf(name: string, partition = 0) {
  const { topics } = await send(await leaderOf(name, partition), DescribeProducersClient, {
    topics: [{ name, partitionIndexes: [partition] }],
  });
  return topics[0]?.partitions[0]?.activeProducers ?? [];
}

/** Starts a Kafka producer, and creates a topic with the name of its transactional id. */
const END_TXN_IN_SAME_EPOCH = { ...EndTxnClient, maxVersion: 4 };

async function startProducer(transactionalId: string) {
  await quire.topic(transactionalId).create({ partitions: 2 });
  const coordinator =
    (await send(1, FindCoordinatorClient, { keyType: 1, coordinatorKeys: [transactionalId] })).coordinators[0]
      ?.nodeId ?? -1;
  const { producerId, producerEpoch } = await send(coordinator, InitProducerIdClient, {
    transactionalId,
    transactionTimeoutMs: 600_000,
  });
  const write = async (sequence: number): Promise<void> => {
    const id = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
    };
    await send(coordinator, AddPartitionsToTxnClient, {
      ...id,
      v3AndBelowTopics: [{ name: transactionalId, partitions: [0, 1] }],
    });
    const records = kafkaBatch([kafkaRecord("k", "v", 7_000 + sequence)], {
      attributes: KafkaAttribute.transactional,
      producer: [producerId, producerEpoch, sequence],
    });
    for (const index of [0, 1]) {
      const topicData = [{ name: transactionalId, partitionData: [{ index, records }] }];
      assert.equal(
        errorsOf(
          await send(await leaderOf(transactionalId, index), ProduceClient, {
            transactionalId,
            acks: -1,
            timeoutMs: 30_000,
            topicData,
          }),
        ),
        "",
      );
    }
  };
  const commit = async () =>
    errorsOf(
      await send(coordinator, END_TXN_IN_SAME_EPOCH, { transactionalId, producerId, producerEpoch, committed: true }),
    );
  const describe = async () =>
    (await send(coordinator, DescribeTransactionsClient, { transactionalIds: [transactionalId] })).transactionStates[0];
  return { producerId, write, commit, describe };
}

async function listed(filter: object, ask = send): Promise<string[]> {
  const responses = await Promise.all(BROKERS.map((nodeId) => ask(nodeId, ListTransactionsClient, filter)));
  assert.equal(errorsOf(responses), "");
  return responses
    .flatMap(({ transactionStates }) => transactionStates.map(({ transactionalId }) => transactionalId))
    .sort();
}

test("every broker describes the controller's quorum and the feature level", async () => {
  const { controllerId } = await metadata("any");
  for (const nodeId of BROKERS) {
    const { leaderId, highWatermark, currentVoters } =
      (await send(nodeId, DescribeQuorumClient, QUORUM)).topics[0]?.partitions[0] ?? assert.fail();
    assert.deepEqual([leaderId, currentVoters.map(({ replicaId }) => replicaId)], [controllerId, BROKERS]);
    assert.ok(
      highWatermark > 0 && currentVoters.filter(({ logEndOffset }) => logEndOffset >= highWatermark).length >= 2,
    );
    assert.equal(
      (await send(nodeId, ApiVersionsClient, {})).finalizedFeatures[0]?.maxVersionLevel,
      NEWEST_FEATURE_LEVEL,
    );
  }
});

test("transactions are listed once, by state, producer, age and pattern", async () => {
  assert.deepEqual(await listed({}), []);
  const [idle, busy] = [await startProducer("idle"), await startProducer("busy")];
  await busy.write(0);
  await cluster.clock.advance(2_000);
  assert.deepEqual(await listed({}), ["busy", "idle"]);
  for (const filter of [
    { stateFilters: ["Empty"] },
    { producerIdFilters: [idle.producerId] },
    { transactionalIdPattern: "i.*|bus" },
  ])
    assert.deepEqual(await listed(filter), ["idle"]);
  assert.deepEqual(
    [await listed({ durationFilter: 1_000 }), await listed({ durationFilter: 500_000 })],
    [["busy"], []],
  );
  assert.equal(
    errorsOf(await send(1, ListTransactionsClient, { transactionalIdPattern: "(" })),
    "INVALID_REGULAR_EXPRESSION",
  );
  assert.deepEqual((await busy.describe())?.topics, [{ topic: "busy", partitions: [0, 1] }]);
  await busy.commit();
  await cluster.clock.advance(1_000);
  assert.equal((await busy.describe())?.transactionState, "CompleteCommit");
});

test("a producer shows its own epoch in a later transaction, and an abort in one partition ends the whole transaction", async () => {
  const { producerId, write, commit, describe } = await startProducer("billing");
  await write(0);
  await commit();
  await write(1);
  const abort = async (marker: object) =>
    errorsOf(
      await send(await leaderOf("billing"), WriteTxnMarkersClient, {
        markers: [{ producerId, ...first("billing"), ...marker }],
      }),
    );
  assert.deepEqual(
    [await abort({ transactionResult: true }), await abort({ producerEpoch: 1 })],
    ["INVALID_REQUEST", "INVALID_PRODUCER_EPOCH"],
  );
  const state = { producerId, producerEpoch: 0, lastSequence: 1, lastTimestamp: 7_001, coordinatorEpoch: -1 };
  assert.deepEqual(await producersOf("billing"), [{ ...state, currentTxnStartOffset: 1 }]);
  assert.deepEqual([await abort({}), await commit()], ["", "PRODUCER_FENCED"]);
  await cluster.clock.advance(1_000);
  assert.deepEqual(await producersOf("billing", 1), [{ ...state, currentTxnStartOffset: -1 }]);
  assert.deepEqual([(await describe())?.transactionState, await abort({})], ["CompleteAbort", "INVALID_TXN_STATE"]);
});

test("the stuck transaction of a Quire client is found and aborted too", async () => {
  await createOn("native", [1]);
  await createOn("away", [3]);
  cluster.kill(3);
  const committed = quire.transaction((tx) => {
    for (const name of ["native", "away"]) tx.send(quire.topic(name), "stuck");
  });
  const ended = Promise.allSettled([committed]);
  let open: Awaited<ReturnType<typeof producersOf>> = [];
  for (let looks = 0; open.length === 0 && looks < 1_000; looks++) open = await producersOf("native");
  const { producerId, producerEpoch, currentTxnStartOffset } = open[0] ?? assert.fail();
  assert.equal(currentTxnStartOffset, 0);
  assert.equal(
    errorsOf(await send(1, WriteTxnMarkersClient, { markers: [{ producerId, producerEpoch, ...first("native") }] })),
    "",
  );
  cluster.restart(3);
  await ended;
  await cluster.clock.advance(1_000);
  // The client may have sent its records again in a new transaction.
  for await (const { offset } of quire.topic("native").read({ from: "earliest", to: "latest" }))
    assert.notEqual(offset, 0);
});

test("a change of a quota keeps its other limits, and an invalid or only validated one changes nothing", async () => {
  await quire.security.setQuota({ user: "ada", clientId: "*", connections: 5, bytesOutPerSecond: 9 });
  const [quota] = await quire.security.quotas();
  const entity = [
    { entityType: "user", entityName: "ada" },
    { entityType: "client-id", entityName: null },
  ];
  const ops = [
    { key: "producer_byte_rate", value: 1_024 },
    ...["consumer_byte_rate", "request_percentage"].map((key) => ({ key, remove: true })),
  ];
  const alter = async (entry: object, validateOnly = false) =>
    errorsOf(await send(2, AlterClientQuotasClient, { entries: [{ entity, ops, ...entry }], validateOnly }));
  for (const value of [0, -1, 0.5, Number.NaN])
    assert.equal(await alter({ ops: [{ key: "producer_byte_rate", value }] }), "INVALID_REQUEST");
  for (const entityName of ["", "*", "Ada%"])
    assert.equal(await alter({ entity: [{ entityType: "user", entityName }] }), "INVALID_REQUEST");
  for (const entry of [
    { entity: [] },
    { entity: [{ entityType: "ip", entityName: null }] },
    { ops: [{ key: "request_percentage", value: 5 }] },
  ])
    assert.equal(await alter(entry), "INVALID_REQUEST");
  assert.deepEqual([await alter({}, true), await quire.security.quotas()], ["", [quota]]);
  assert.deepEqual(
    [await alter({}), await quire.security.quotas()],
    ["", [{ ...quota, bytesInPerSecond: 1_024, bytesOutPerSecond: 0 }]],
  );
});

test("a user without rules sees and changes nothing", async () => {
  await startProducer("secret");
  await quire.security.createUser("eve");
  const ask = client({
    mechanism: "PLAIN",
    user: "eve",
    password: (await quire.security.createToken({ user: "eve" })).secret,
  });
  const responses = [
    await ask(1, AlterPartitionReassignmentsClient, plan("secret", BROKERS)),
    await ask(1, ListPartitionReassignmentsClient, {}),
    await ask(1, ElectLeadersClient, { topicPartitions: null }),
    await ask(1, DescribeQuorumClient, QUORUM),
    await ask(1, ListConfigResourcesClient, {}),
    await ask(1, AlterClientQuotasClient, { entries: [{}] }),
    await ask(1, WriteTxnMarkersClient, { markers: [first("secret")] }),
  ];
  for (const response of responses) assert.equal(errorsOf(response), "CLUSTER_AUTHORIZATION_FAILED");
  assert.equal(errorsOf(await ask(1, DescribeProducersClient, first("secret"))), "TOPIC_AUTHORIZATION_FAILED");
  assert.equal(
    errorsOf(await ask(1, DescribeTransactionsClient, { transactionalIds: ["secret"] })),
    "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  );
  assert.deepEqual(await listed({}, ask), []);
});

test("an invalid reassignment fails only its own partition, and an election follows a new order", async () => {
  await createOn("orders", [1, 2], [1, 2]);
  const leader = await leaderOf("orders");
  for (const target of [[], [1, 1], [1, 9]])
    assert.equal(await reassign("orders", [3 - leader, leader], target), "INVALID_REPLICA_ASSIGNMENT");
  assert.deepEqual(
    [errorsOf(await send(1, ElectLeadersClient, election("orders"))), await leaderOf("orders")],
    ["", 3 - leader],
  );
  for (const type of [0, 1])
    assert.equal(errorsOf(await send(1, ElectLeadersClient, election("orders", type))), "ELECTION_NOT_NEEDED");
  assert.deepEqual(
    [await reassign("missing", [1]), await reassign("$transactions", BROKERS)],
    ["UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION"],
  );
});

test("the replication factor changes only for a whole topic, at the controller, and to the named brokers", async () => {
  await createOn("resized", BROKERS, BROKERS);
  const { controllerId } = await metadata("resized");
  const resize = (nodeId: number, allowReplicationFactorChange = true) =>
    send(nodeId, AlterPartitionReassignmentsClient, { ...plan("resized", [3], [2]), allowReplicationFactorChange });
  assert.equal(await reassign("resized", [3]), "INVALID_REPLICATION_FACTOR");
  assert.match(errorsOf(await resize(controllerId, false)), /^INVALID_REPLICATION_FACTOR/);
  assert.equal(errorNameOf((await resize((controllerId % 3) + 1)).errorCode), "NOT_CONTROLLER");
  assert.equal(errorsOf(await resize(controllerId)), "");
  await quire.admin.waitForMoves();
  assert.deepEqual(await replicasOf("resized"), ["3", "2"]);
});

test("while a broker is down, a move to it is listed until it is cancelled, and no election is unclean", async () => {
  await createOn("stuck", [1, 2], [1, 2], [1, 2]);
  await createOn("lost", [3]);
  cluster.kill(3);
  await cluster.clock.advance(5_000);
  const moving = async (request = {}) =>
    (await send(2, ListPartitionReassignmentsClient, request)).topics.flatMap(({ partitions }) => partitions);
  assert.equal(await reassign("stuck", [3, 2], [3, 2], [3, 2]), "");
  assert.deepEqual(await moving(first("stuck")), [
    { partitionIndex: 0, replicas: [3, 2, 1], addingReplicas: [3], removingReplicas: [1] },
  ]);
  assert.deepEqual([await reassign("stuck", null), (await moving()).length], ["", 2]);
  assert.deepEqual([await reassign("stuck", null, null, null), await moving()], ["NO_REASSIGNMENT_IN_PROGRESS", []]);
  assert.deepEqual(await replicasOf("stuck"), ["12", "12", "12"]);
  await quire.topic("lost").update({ replicas: 2 });
  assert.equal(await reassign("lost", null), "REASSIGNMENT_IN_PROGRESS");
  assert.equal(errorsOf(await send(1, ElectLeadersClient, election("lost"))), "PREFERRED_LEADER_NOT_AVAILABLE");
  assert.equal(errorsOf(await send(1, ElectLeadersClient, election("lost", 1))), "ELIGIBLE_LEADERS_NOT_AVAILABLE");
});
