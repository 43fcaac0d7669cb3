import assert from "node:assert/strict";
import kafkajs from "kafkajs";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { ClientCodec } from "../../../src/protocols/kafka/protocol/api-codec.ts";
import { AddOffsetsToTxnClient } from "../../../src/protocols/kafka/tools/wire-client/generated/add-offsets-to-txn.ts";
import { AddPartitionsToTxnClient } from "../../../src/protocols/kafka/tools/wire-client/generated/add-partitions-to-txn.ts";
import { DescribeConfigsClient } from "../../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { EndTxnClient } from "../../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { FindCoordinatorClient } from "../../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { InitProducerIdClient } from "../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ProduceClient } from "../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { TxnOffsetCommitClient } from "../../../src/protocols/kafka/tools/wire-client/generated/txn-offset-commit.ts";
import { atCoordinator, fetchGroupOffsets } from "../../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import { addressOf, KafkaCluster } from "../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { type KafkaOutcome, succeeded } from "../../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import { ShareClient, Type } from "../../protocols/kafka/listener/share-groups/share-client.ts";
import { ALL_PACKINGS, type BatchOptions, kafkaBatch, kafkaRecord } from "../../support/kafka-records.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { valuesOf } from "./helpers.ts";
import { type Kind, type Site, TRANSACTION_MS } from "./kind.ts";

const TRANSACTIONAL_BATCH = 0x10;
const TRANSACTION_COORDINATOR = 1;
const GROUP_RESOURCE = 32;
/** The last version of the requests of transactions in which an epoch outlasts a transaction. */
const CLASSIC = { maxVersion: 3 };

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Sends single requests, because a client library cannot continue the work of an earlier process. */
class Requests implements Disposable {
  readonly cluster: KafkaCluster;

  constructor({ kafka }: Site) {
    const access = { tls: undefined, login: undefined, clientId: "sample", timeoutMs: WAIT_MS_MAX };
    this.cluster = new KafkaCluster({ ...access, brokers: [kafka], clock: systemClock });
  }

  /** Returns the offset of the batch. */
  produce(topic: string, value: string, options: BatchOptions, transactionalId?: string): Promise<number> {
    const records = kafkaBatch([kafkaRecord("key", value), kafkaRecord(null, `${value} again`)], options);
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
    return this.cluster.retrying(async () => {
      const leader = this.cluster.leaderOf({ topic, partition: 0 });
      const request = { transactionalId, acks: -1, timeoutMs: WAIT_MS_MAX, topicData };
      const { responses } = await this.cluster.brokers.send(leader, ProduceClient, request, { maxVersion: 9 });
      return succeeded("producing", responses[0]?.partitionResponses[0]).baseOffset;
    });
  }

  async initProducer(transactionalId: string | null): Promise<Producer> {
    const request = { transactionalId, transactionTimeoutMs: TRANSACTION_MS };
    const { producerId, producerEpoch } = await this.ask(transactionalId ?? "any", InitProducerIdClient, request);
    return { producerId, producerEpoch };
  }

  /** Sends a request to the coordinator of a transactional id. */
  ask<Request, Response extends KafkaOutcome>(
    key: string,
    api: ClientCodec<Request, Response>,
    request: NoInfer<Request>,
  ): Promise<Response> {
    return this.#atCoordinator(key, (address) => this.cluster.brokers.send(address, api, request, CLASSIC));
  }

  async addPartition(transactionalId: string, { producerId, producerEpoch }: Producer, topic: string): Promise<void> {
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [0] }],
    };
    await this.#atCoordinator(transactionalId, async (address) => {
      const response = await this.cluster.brokers.send(address, AddPartitionsToTxnClient, request, CLASSIC);
      return { errorCode: response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1 };
    });
  }

  #atCoordinator<Outcome extends KafkaOutcome>(
    key: string,
    send: (address: string) => Promise<Outcome | undefined>,
  ): Promise<Outcome> {
    const { brokers } = this.cluster;
    return this.cluster.retrying(async () => {
      const found = await this.cluster.askAny((address) =>
        brokers.send(address, FindCoordinatorClient, { key, keyType: TRANSACTION_COORDINATOR }, CLASSIC),
      );
      return succeeded(`a request about ${key}`, await send(addressOf(succeeded("finding", found))));
    });
  }

  [Symbol.dispose](): void {
    this.cluster.close();
  }
}

const batchOf = ({ producerId, producerEpoch }: Producer): BatchOptions => ({
  producer: [producerId, producerEpoch, 0],
});

/** Batches with every codec, from idempotent producers. */
export const kafkaBatches: Kind<{ producer: Producer; offset: number }> = {
  level: 7,
  prepare: ({ quire }) => quire.topic("packed").create({ partitions: 1 }),
  async write(site) {
    using requests = new Requests(site);
    await Promise.all(
      ALL_PACKINGS.map((packing) => requests.produce("packed", `${packing} ${site.round} `.repeat(9), { packing })),
    );
    const producer = await requests.initProducer(null);
    return { producer, offset: await requests.produce("packed", "once", batchOf(producer)) };
  },
  async check(site, notes) {
    if (site.isRestored) return;
    using requests = new Requests(site);
    for (const { producer, offset } of notes)
      assert.equal(await requests.produce("packed", "once", batchOf(producer)), offset);
  },
};

const kafkajsOf = ({ kafka }: Site): kafkajs.Kafka =>
  new kafkajs.Kafka({ brokers: [kafka], connectionTimeout: WAIT_MS_MAX, logLevel: kafkajs.logLevel.NOTHING });

/** Joins the group, and commits nothing but the position after the message `last`. Returns the messages up to it. */
async function consumeThrough(site: Site, last: string): Promise<string[]> {
  const consumer = kafkajsOf(site).consumer({ groupId: "Click counter", maxWaitTimeInMs: 50 });
  const found: string[] = [];
  const committed = Promise.withResolvers<void>();
  try {
    await consumer.subscribe({ topic: "clicks", fromBeginning: true });
    await consumer.run({
      autoCommit: false,
      async eachMessage({ topic, partition, message: { key, value, headers, offset } }) {
        found.push(`${key}, ${value}, ${headers?.["page"]}`);
        if (String(value) !== last) return;
        const position = { topic, partition, offset: String(Number(offset) + 1), metadata: `after ${last}` };
        committed.resolve(consumer.commitOffsets([position]));
      },
    });
    await until(() => found.some((text) => text.includes(last)), `the Kafka consumer has got ${last}`);
    await committed.promise;
    return found;
  } finally {
    await consumer.disconnect();
  }
}

export const kafkaGroups: Kind<number> = {
  level: 7,
  prepare: ({ quire }) => quire.topic("clicks").create({ partitions: 1 }),
  async write(site) {
    const producer = kafkajsOf(site).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    const send = (value: string) =>
      producer.send({
        topic: "clicks",
        compression: kafkajs.CompressionTypes.GZIP,
        messages: [{ key: "ada", value, headers: { page: "home" } }],
      });
    await producer.connect();
    await send(`read ${site.round}`);
    await consumeThrough(site, `read ${site.round}`);
    await send(`unread ${site.round}`);
    await producer.disconnect();
    return site.round;
  },
  async check(site, rounds) {
    const last = rounds.at(-1);
    if (!site.isRestored) {
      using requests = new Requests(site);
      const [position] = await fetchGroupOffsets(requests.cluster, "Click counter");
      assert.equal(position?.metadata, `after read ${last}`);
    }
    assert.deepEqual(await consumeThrough(site, `unread ${last}`), [`ada, unread ${last}, home`]);
  },
};

/** Begins a transaction with two records and the offset of a group. */
async function beginTransaction(requests: Requests, transactionalId: string, offset: number): Promise<Producer> {
  const { cluster } = requests;
  const topic = transactionalId === "open" ? "open-transfers" : "transfers";
  const producer = await requests.initProducer(transactionalId);
  await requests.addPartition(transactionalId, producer, topic);
  const batch = { ...batchOf(producer), attributes: TRANSACTIONAL_BATCH };
  await requests.produce(topic, transactionalId, batch, transactionalId);
  const ofGroup = { transactionalId, ...producer, groupId: "bank" };
  await requests.ask(transactionalId, AddOffsetsToTxnClient, ofGroup);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: offset }] }];
  await atCoordinator(cluster, "bank", async (address) => {
    const response = await cluster.brokers.send(address, TxnOffsetCommitClient, { ...ofGroup, topics }, CLASSIC);
    succeeded("committing an offset", response.topics[0]?.partitions[0]);
  });
  return producer;
}

/** Transactional ids with an aborted, a committed and an open transaction. Today's brokers commit the open one. */
export const kafkaTransactions: Kind<{ round: number; producer: Producer; open?: Producer }> = {
  level: 7,
  async prepare({ quire }) {
    for (const name of ["transfers", "open-transfers"]) await quire.topic(name).create({ partitions: 1 });
  },
  async write(site) {
    const { round, isLast } = site;
    using requests = new Requests(site);
    const transact = async (transactionalId: string, committed: boolean): Promise<Producer> => {
      const producer = await beginTransaction(requests, transactionalId, committed ? 1 : 0);
      await requests.ask(transactionalId, EndTxnClient, { transactionalId, ...producer, committed });
      return producer;
    };
    const producer = await transact(`committed ${round}`, true);
    await transact(`aborted ${round}`, false);
    return { round, producer, ...(isLast && { open: await beginTransaction(requests, "open", 2) }) };
  },
  async check(site, notes) {
    if (site.isRestored) return;
    using requests = new Requests(site);
    for (const { round, producer } of notes) {
      const next = await requests.initProducer(`committed ${round}`);
      assert.equal(next.producerId, producer.producerId);
      assert.ok(next.producerEpoch > producer.producerEpoch, "the transactional id gets a new epoch");
    }
    await requests.ask("open", EndTxnClient, { transactionalId: "open", ...notes.at(-1)?.open, committed: true });
    await until(async () => (await fetchGroupOffsets(requests.cluster, "bank")).some(({ offset }) => offset === 2));
    assert.deepEqual(await valuesOf(site.quire.topic("open-transfers")), ["open", "open again"]);
  },
};

const SHARED = "shared";
const LIMIT = "share.delivery.count.limit";

async function withShareMember<Result>(site: Site, use: (member: ShareClient) => Promise<Result>): Promise<Result> {
  const member = new ShareClient({ brokers: [site.kafka], clock: systemClock }, SHARED, {
    memberId: crypto.randomUUID(),
  });
  try {
    return await use(member);
  } finally {
    member.kafka.close();
  }
}

/** Each attempt begins a new session, because a leader that was not ready has opened none. */
const take = (member: ShareClient, count: number): Promise<string[]> =>
  member.kafka.retrying(() => {
    member.epoch = 0;
    return member.take(count);
  });

/** A share group that has accepted its first record, and its configurations. */
export const shareGroups: Kind<number> = {
  level: 9,
  async prepare(site) {
    await site.quire.topic(SHARED).create({ partitions: 1 });
    await site.quire.topic(SHARED).send("accepted");
    await withShareMember(site, async (member) => {
      assert.equal(await member.configure("share.auto.offset.reset", "earliest"), "NONE");
      assert.equal(await member.configure(LIMIT, "7"), "NONE");
      await member.join();
      await take(member, 1);
      assert.equal(await member.acknowledge([0, 0], Type.accept), "NONE");
      await member.heartbeat(-1);
    });
  },
  async write({ quire, round }) {
    await quire.topic(SHARED).send(round);
    return round;
  },
  check: (site, rounds) =>
    withShareMember(site, async (member) => {
      const resources = [{ resourceType: GROUP_RESOURCE, resourceName: SHARED, configurationKeys: [LIMIT] }];
      assert.equal((await member.ask(DescribeConfigsClient, { resources })).results[0]?.configs[0]?.value, "7");
      await member.join();
      assert.deepEqual(
        await take(member, rounds.length),
        rounds.map((round, at) => `${at + 1}:${round}#1`),
      );
    }),
};
