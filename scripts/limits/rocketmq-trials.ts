import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Producer } from "rocketmq-client-nodejs";
import { halfLimits } from "../../src/protocols/rocketmq/state/half-messages-port.ts";
import type { Cluster } from "../bench/cluster.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, type Trials } from "./trial.ts";

const DELAYED_MESSAGES = 1_000_000;
const DAY_MS = 86_400_000;
const RETRY_MS = 200;
/** `TransactionResolution.TRANSACTION_RESOLUTION_UNSPECIFIED`. */
const UNDECIDED = 0;

async function startProducer({ local }: Cluster, topic: string): Promise<Producer> {
  const producer = new Producer({
    endpoints: local.listenerAddresses("rocketmq")[0] ?? "",
    namespace: "",
    topic,
    maxAttempts: 1,
    requestTimeout: 120_000,
    checker: { check: async () => UNDECIDED },
    logger: { debug() {}, info() {}, warn() {}, error() {} },
  });
  await producer.startup();
  return producer;
}

export const ROCKETMQ_TRIALS: Trials = {
  "rocketmq-delayed": {
    limit: DELAYED_MESSAGES,
    populate(cluster, count) {
      const topic = cluster.quire.topic<number>("postponed");
      const send = (producer: Producer, at: number) =>
        producer.send({ topic: topic.name, body: Buffer.from(String(at)), delay: DAY_MS });
      return {
        add: async (at) => send(await startProducer(cluster, topic.name), at),
        async create() {
          await topic.create({ partitions: 1 });
          await topic.queue("patient").create();
          const producer = await startProducer(cluster, topic.name);
          await forEachNumber(count, 4 * AT_ONCE, (at) => send(producer, at));
          await producer.shutdown();
        },
        async use() {
          for (const offset of [0, count - 1])
            assert.equal((await topic.queue("patient").job({ partition: 0, offset }))?.state, "delayed");
        },
      };
    },
  },

  "rocketmq-half-messages": {
    limit: halfLimits.perPartition,
    populate(cluster, count) {
      const topic = cluster.quire.topic<number>("undecided");
      const transactions: ReturnType<Producer["beginTransaction"]>[] = [];
      let producer: Producer;
      const add = (at: number) => {
        transactions[at] = producer.beginTransaction();
        return producer.send({ topic: topic.name, body: Buffer.from(String(at)) }, transactions[at]);
      };
      return {
        add,
        async create() {
          await topic.create({ partitions: 1 });
          producer = await startProducer(cluster, topic.name);
          await forEachNumber(count, AT_ONCE, add);
        },
        // All messages stay undecided through the restart, after which the client needs a moment to reconnect.
        async use(round) {
          const commit = (at: number): Promise<unknown> =>
            (transactions[at] ?? assert.fail()).commit().catch((thrown) => {
              if (!/UNAVAILABLE/.test(String(thrown))) throw thrown;
              return sleep(RETRY_MS).then(() => commit(at));
            });
          if (round === 1) await forEachNumber(count, AT_ONCE, commit);
          assert.equal((await topic.offsets("latest")).get(0), round * count);
          if (round === 1) await forEachNumber(count, AT_ONCE, add);
        },
      };
    },
  },
};
