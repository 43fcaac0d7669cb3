/** The limits of topics, groups, producers and jobs. */
import assert from "node:assert/strict";
import { kafkaGroupLimits, limits, queueLimits, transactionLimits } from "../../src/base/limits.ts";
import { KAFKA_GROUPS_PARTITIONS } from "../../src/base/topics/coordinator-topic.ts";
import { connect, type SendOptions } from "../../src/client/index.ts";
import type { Cluster } from "../bench/cluster.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, numbersBelow, samplesOf, type Trials } from "./trial.ts";

const DAY_MS = 86_400_000;
const SENDS_AT_ONCE = 500;
const SCHEMA_VERSIONS = 1_000;
const KAFKA_GROUPS = KAFKA_GROUPS_PARTITIONS * kafkaGroupLimits.groupsPerCoordinator;
/** The partitions of Quire's own topics count for the limit of the cluster. */
const OWN_PARTITIONS_MAX = 100;

/** Spreads groups over as few topics as their limit allows. */
function topicsFor({ quire }: Cluster, prefix: string, count: number, groupsPerTopic: number) {
  const topics = Array.from({ length: Math.ceil(count / groupsPerTopic) }, (_, at) =>
    quire.topic<number>(`${prefix}-${at}`),
  );
  return {
    of: (group: number) => quire.topic<number>(`${prefix}-${Math.floor(group / groupsPerTopic)}`),
    create: () => Promise.all(topics.map((topic) => topic.create({ partitions: 1 }))),
    sendToAll: (value: number) => Promise.all(topics.map((topic) => topic.send(value))),
  };
}

/** Starts a consumer or a worker, and closes it when it has handled the value. */
async function handleOnce(
  expected: number,
  start: (handle: (value: number) => void) => Promise<{ close(): Promise<unknown> }>,
): Promise<void> {
  const { promise: first, resolve: handle } = Promise.withResolvers<number>();
  const client = await start(handle);
  assert.equal(await first, expected);
  await client.close();
}

/** A client waits for room in a full partition, for 30 s by default. */
async function sendImpatiently({ local }: Cluster, topic: string, options: SendOptions): Promise<void> {
  const client = await connect({ brokers: local.addresses, deliveryTimeoutMs: 2_000 });
  await client
    .topic(topic)
    .send(0, options)
    .finally(() => client.close());
}

export const CORE_TRIALS: Trials = {
  replicas: {
    limit: limits.replicasPerPartition,
    countsBrokers: true,
    populate({ quire, local }, count) {
      const topic = quire.topic<number>("replicated");
      return {
        create: () => topic.create({ partitions: local.brokers.length, replicas: count }),
        async use(round) {
          for (const partition of numbersBelow(local.brokers.length))
            assert.equal((await topic.send(round, { partition })).offset, round);
        },
        ...(count === limits.replicasPerPartition && { add: () => topic.update({ replicas: count + 1 }) }),
      };
    },
  },

  topics: {
    limit: limits.partitionsPerCluster,
    fullSize: limits.partitionsPerCluster - OWN_PARTITIONS_MAX,
    populate: ({ quire }, count) => ({
      create: () => forEachNumber(count, AT_ONCE, (at) => quire.topic(`topic-${at}`).create({ partitions: 1 })),
      use: (round) =>
        forEachNumber(count, SENDS_AT_ONCE, async (at) =>
          assert.equal((await quire.topic(`topic-${at}`).send(at)).offset, round),
        ),
      add: (at) => quire.topic(`topic-${at}`).create({ partitions: 1 }),
    }),
  },

  partitions: {
    limit: limits.partitionsPerTopic,
    populate({ quire }, count) {
      const topic = quire.topic<number>("wide");
      return {
        create: () => topic.create({ partitions: count }),
        async use(round) {
          await forEachNumber(count, SENDS_AT_ONCE, (partition) => topic.send(partition, { partition }));
          let read = 0;
          for await (const { value, partition } of topic.read({ from: "earliest", to: "latest" }))
            read += Number(value === partition);
          assert.equal(read, count * (round + 1));
        },
        add: (at) => topic.update({ partitions: at + 1 }),
      };
    },
  },

  "transaction-partitions": {
    limit: transactionLimits.participants,
    populate({ quire }, count) {
      const topic = quire.topic<number>("transacted");
      return {
        create: () => topic.create({ partitions: count }),
        async use(round) {
          await quire.transaction((tx) => {
            for (const partition of numbersBelow(count)) tx.send(topic, round, { partition });
          });
          let missing = count * (round + 1);
          for await (const _ of topic.read({ from: "earliest" })) if (--missing === 0) break;
        },
        async add() {
          const further = quire.topic<number>("transacted-too");
          await further.create({ partitions: 1 });
          await quire.transaction((tx) => {
            tx.send(further, 0);
            for (const partition of numbersBelow(count)) tx.send(topic, 0, { partition });
          });
        },
      };
    },
  },

  "consumer-groups": {
    limit: limits.groups,
    populate(cluster, count) {
      const topics = topicsFor(cluster, "consumed", count + 1, limits.groupsPerPartition);
      const add = (at: number) =>
        cluster.quire.groups().reset(`group-${at}`, { topics: [topics.of(at).name], to: "earliest" });
      return {
        add,
        create: () => topics.create().then(() => forEachNumber(count, AT_ONCE, add)),
        async use(round) {
          await topics.sendToAll(round);
          await forEachNumber(count, AT_ONCE, (at) =>
            handleOnce(round, (handle) => topics.of(at).consume(`group-${at}`, ({ value }) => handle(value))),
          );
        },
      };
    },
  },

  "named-producers": {
    limit: limits.namedProducers,
    populate({ quire, local }, count) {
      const add = async (at: number): Promise<void> => {
        const client = await connect({ brokers: local.addresses, producer: `producer-${at}` });
        await client.topic("produced").send(at);
        await client.close();
      };
      const sendWithEach = (): Promise<void> => forEachNumber(count, AT_ONCE, add);
      return {
        add,
        create: () => quire.topic("produced").create({ partitions: 1 }).then(sendWithEach),
        async use(round) {
          await sendWithEach();
          assert.equal((await quire.topic("produced").offsets("latest")).get(0), count * (round + 2));
        },
      };
    },
  },

  "queue-groups": {
    limit: queueLimits.groups,
    populate(cluster, count) {
      const topics = topicsFor(cluster, "worked", count + 1, queueLimits.groupsPerTopic);
      const add = (at: number) => topics.of(at).queue(`workers-${at}`).create();
      return {
        add,
        create: () => topics.create().then(() => forEachNumber(count, AT_ONCE, add)),
        async use(round) {
          await topics.sendToAll(round);
          await forEachNumber(count, AT_ONCE, (at) =>
            handleOnce(round, (handle) => topics.of(at).work(`workers-${at}`, (value) => handle(value))),
          );
        },
      };
    },
  },

  schedules: {
    limit: queueLimits.schedules,
    populate({ quire }, count) {
      const topic = quire.topic<number>("scheduled");
      // At most 500 occurrences a second.
      const everyMs = Math.max(2_000, 2 * count);
      const add = (at: number) => topic.schedule(`schedule-${at}`, at, { everyMs });
      return {
        add,
        create: () => topic.create({ partitions: 3 }).then(() => forEachNumber(count, AT_ONCE, add)),
        async use() {
          const seen = new Set<number>();
          for await (const { value } of topic.read({ from: "latest" })) if (seen.add(value).size === count) break;
        },
      };
    },
  },

  "delayed-jobs": {
    limit: queueLimits.marksPerPartition,
    populate(cluster, count) {
      const topic = cluster.quire.topic<number>("delayed");
      return {
        add: () => sendImpatiently(cluster, topic.name, { delayMs: DAY_MS }),
        async create() {
          await topic.create({ partitions: 1 });
          await topic.queue("waiters").create();
          await topic.sendAll(numbersBelow(count), { job: (number) => ({ delayMs: DAY_MS + number }) });
        },
        async use(round) {
          await topic.send(-1 - round);
          await handleOnce(-1 - round, (handle) => topic.work("waiters", (value) => handle(value)));
          const last = await topic.queue("waiters").job({ partition: 0, offset: count - 1 });
          assert.equal(last?.state, "delayed");
        },
      };
    },
  },

  "job-ids": {
    limit: queueLimits.jobIdsPerPartition,
    populate(cluster, count) {
      const topic = cluster.quire.topic<number>("identified");
      const optionsOf = (number: number) => ({ jobId: `job-${number}`, deduplicateMs: DAY_MS });
      return {
        add: (number) => sendImpatiently(cluster, topic.name, optionsOf(number)),
        async create() {
          await topic.create({ partitions: 1 });
          await topic.queue("identifiers").create();
          await topic.sendAll(numbersBelow(count), { job: optionsOf });
        },
        async use() {
          for (const number of samplesOf(count))
            assert.equal((await topic.send(number, optionsOf(number))).duplicateOf, number);
        },
      };
    },
  },

  "schema-versions": {
    limit: SCHEMA_VERSIONS,
    populate({ quire }, count) {
      const register = (at: number) =>
        quire.schemas().register("versioned", { format: "json-schema", definition: { type: "number", maximum: at } });
      return {
        add: register,
        create: () => forEachNumber(count, 1, register),
        async use() {
          assert.equal((await quire.schemas().versions("versioned")).length, count);
          for (const at of samplesOf(count)) assert.equal((await register(at)).version, at + 1);
        },
      };
    },
  },

  "kafka-groups": {
    limit: KAFKA_GROUPS,
    // Groups are spread over the coordinators by a hash, so the first coordinator is full a little earlier.
    fullSize: 0.96 * KAFKA_GROUPS,
    refusal: new RegExp(`has ${kafkaGroupLimits.groupsPerCoordinator} groups`),
    populate({ quire }, count) {
      const topic = quire.topic<number>("committed");
      const commit = async (group: number) =>
        (await quire.groups().reset(`kafka-${group}`, { topics: [topic.name], to: "latest", kafka: true }))[0];
      return {
        add: commit,
        create: () => topic.create({ partitions: 1 }).then(() => forEachNumber(count, AT_ONCE, commit)),
        async use(round) {
          await topic.send(round);
          await forEachNumber(count, AT_ONCE, async (group) => {
            const { before, offset } = (await commit(group)) ?? {};
            assert.deepEqual([before, offset], [round, round + 1]);
          });
        },
      };
    },
  },
};
