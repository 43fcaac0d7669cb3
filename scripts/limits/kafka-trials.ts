import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs, { type EachMessagePayload } from "kafkajs";
import { kafkaGroupLimits, transactionLimits } from "../../src/base/limits.js";
import { COORDINATOR_PARTITIONS } from "../../src/base/topics/coordinator-topic.js";
import type { Cluster } from "../bench/cluster.js";
import { forEachNumber } from "../bench/scenario.js";
import { AT_ONCE, numbersBelow, type Trials } from "./trial.js";

const PATIENCE_MS = 120_000;
const POLL_MS = 100;

const kafkaOf = ({ local }: Cluster) =>
  new kafkajs.Kafka({
    brokers: [...local.listenerAddresses("kafka")],
    connectionTimeout: PATIENCE_MS,
    requestTimeout: PATIENCE_MS,
    retry: { retries: 20, maxRetryTime: 1_000 },
    logLevel: kafkajs.logLevel.NOTHING,
  });

export const KAFKA_TRIALS: Trials = {
  "kafka-members": {
    limit: kafkaGroupLimits.membersPerGroup,
    refusal: /reached its max size/,
    populate(cluster, count) {
      const topic = cluster.quire.topic<number>("shared-by-members");
      const groupId = "crowd";
      const newMember = () =>
        kafkaOf(cluster).consumer({ groupId, sessionTimeout: PATIENCE_MS, rebalanceTimeout: PATIENCE_MS });
      return {
        create: () => topic.create({ partitions: 3 }),
        async add() {
          const member = newMember();
          await member.subscribe({ topic: topic.name });
          await new Promise((resolve, reject) => {
            member.on(member.events.GROUP_JOIN, resolve);
            member.on(member.events.CRASH, ({ payload }) => reject(payload.error));
            void member.run({ eachMessage: async () => {} });
          });
        },
        async use(round) {
          const [members, seen] = [Array.from(numbersBelow(count), newMember), new Set<string>()];
          await forEachNumber(count, AT_ONCE, async (at) => {
            await members[at]?.subscribe({ topic: topic.name, fromBeginning: true });
          });
          const eachMessage = async ({ message }: EachMessagePayload) => void seen.add(String(message.value));
          await Promise.all(members.map((member) => member.run({ eachMessage })));
          await topic.send(round);
          const admin = kafkaOf(cluster).admin();
          const isStable = async (): Promise<boolean> => {
            const [group] = (await admin.describeGroups([groupId])).groups;
            return group?.state === "Stable" && group.members.length === count;
          };
          while (!seen.has(String(round)) || !(await isStable())) await sleep(POLL_MS);
          await Promise.all([admin, ...(round === 0 ? members : [])].map((client) => client.disconnect()));
        },
      };
    },
  },

  "kafka-transactional-ids": {
    // Beyond this number, the coordinators forget idle ids.
    limit: COORDINATOR_PARTITIONS * transactionLimits.producersPerCoordinator,
    populate(cluster, count) {
      const topic = cluster.quire.topic<number>("of-transactional-ids");
      return {
        create: () => topic.create({ partitions: 3 }),
        async use(round) {
          const kafka = kafkaOf(cluster);
          await forEachNumber(count, AT_ONCE, async (at) => {
            const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
            const producer = kafka.producer({ transactionalId: `id-${at}`, createPartitioner });
            await producer.connect();
            const transaction = await producer.transaction();
            await transaction.send({ topic: topic.name, messages: [{ value: String(round) }] });
            await transaction.commit();
            await producer.disconnect();
          });
          let missing = count * (round + 1);
          for await (const { value } of topic.read({ from: "earliest" })) {
            assert.ok(value <= round);
            if (--missing === 0) break;
          }
        },
      };
    },
  },
};
