import { setTimeout as sleep } from "node:timers/promises";
import kafkajs, { type EachMessagePayload } from "kafkajs";
import { kafkaGroupLimits, transactionLimits } from "../../src/base/limits.ts";
import { COORDINATOR_PARTITIONS } from "../../src/base/topics/coordinator-topic.ts";
import type { Cluster } from "../bench/cluster.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, numbersBelow, type Trials } from "./trial.ts";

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

/** KafkaJS gives a transaction up when its coordinator loads or moves, as after a restart. A program begins again. */
async function transact(kafka: kafkajs.Kafka, transactionalId: string, topic: string, value: number): Promise<void> {
  const producer = kafka.producer({ transactionalId, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  try {
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: String(value) }] });
    await transaction.commit();
  } catch (thrown) {
    if (!/not the correct coordinator|coordinator is loading/.test(String(thrown))) throw thrown;
    await sleep(POLL_MS);
    await transact(kafka, transactionalId, topic, value);
  } finally {
    await producer.disconnect();
  }
}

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
          await forEachNumber(count, AT_ONCE, (at) => transact(kafka, `id-${at}`, topic.name, round * count + at));
          const seen = new Set<number>();
          for await (const { value } of topic.read({ from: "earliest" }))
            if (seen.add(value).size === count * (round + 1)) break;
        },
      };
    },
  },
};
