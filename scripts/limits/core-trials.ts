/** The limits of topics, groups, producers and jobs. */
import assert from "node:assert/strict";
import { kafkaGroupLimits, limits, queueLimits, transactionLimits } from "../../src/base/limits.js";
import { KAFKA_GROUPS_PARTITIONS } from "../../src/base/topics/coordinator-topic.js";
import { connect } from "../../src/client/index.js";
import type { Cluster } from "../bench/cluster.js";
import { forEachNumber } from "../bench/scenario.js";
import { AT_ONCE, numbersBelow, samplesOf, type Trials } from "./trial.js";

const DAY_MS = 86_400_000;
const SENDS_AT_ONCE = 500;
const SCHEMA_VERSIONS = 1_000;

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
  let handle = (_: number): void => {};
  const first = new Promise<number>((resolve) => (handle = resolve));
  const client = await start(handle);
  assert.equal(await first, expected);
  await client.close();
}

export const CORE_TRIALS: Trials = {
  topics: {
    limit: limits.partitionsPerCluster,
    populate: ({ quire }, count) => ({
      create: () => forEachNumber(count, AT_ONCE, (at) => quire.topic(`topic-${at}`).create({ partitions: 1 })),
      use: (round) =>
        forEachNumber(count, SENDS_AT_ONCE, async (at) =>
          assert.equal((await quire.topic(`topic-${at}`).send(at)).offset, round),
        ),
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
      };
    },
  },

  "consumer-groups": {
    limit: limits.groups,
    populate(cluster, count) {
      const topics = topicsFor(cluster, "consumed", count, limits.groupsPerPartition);
      return {
        async create() {
          await topics.create();
          await forEachNumber(count, AT_ONCE, (at) =>
            cluster.quire.groups().reset(`group-${at}`, { topics: [topics.of(at).name], to: "earliest" }),
          );
        },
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
      const sendWithEach = (): Promise<void> =>
        forEachNumber(count, AT_ONCE, async (at) => {
          const client = await connect({ brokers: local.addresses, producer: `producer-${at}` });
          await client.topic("produced").send(at);
          await client.close();
        });
      return {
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
      const topics = topicsFor(cluster, "worked", count, queueLimits.groupsPerTopic);
      return {
        async create() {
          await topics.create();
          await forEachNumber(count, AT_ONCE, (at) => topics.of(at).queue(`workers-${at}`).create());
        },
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
      return {
        async create() {
          await topic.create({ partitions: 3 });
          await forEachNumber(count, AT_ONCE, (at) => topic.schedule(`schedule-${at}`, at, { everyMs }));
        },
        async use() {
          const seen = new Set<number>();
          for await (const { value } of topic.read({ from: "latest" })) if (seen.add(value).size === count) break;
        },
      };
    },
  },

  "delayed-jobs": {
    limit: queueLimits.marksPerPartition,
    populate({ quire }, count) {
      const topic = quire.topic<number>("delayed");
      return {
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
    populate({ quire }, count) {
      const topic = quire.topic<number>("identified");
      const optionsOf = (number: number) => ({ jobId: `job-${number}`, deduplicateMs: DAY_MS });
      return {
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
        create: () => forEachNumber(count, 1, register),
        async use() {
          assert.equal((await quire.schemas().versions("versioned")).length, count);
          for (const at of samplesOf(count)) assert.equal((await register(at)).version, at + 1);
        },
      };
    },
  },

  "kafka-groups": {
    // Groups are spread over the coordinators by a hash, so the first coordinator is full a little earlier.
    limit: KAFKA_GROUPS_PARTITIONS * kafkaGroupLimits.groupsPerCoordinator,
    populate({ quire }, count) {
      const topic = quire.topic<number>("committed");
      const commit = async (group: number) =>
        (await quire.groups().reset(`kafka-${group}`, { topics: [topic.name], to: "latest", kafka: true }))[0];
      return {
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
