import assert from "node:assert/strict";
import type { CreateTopicOptions, Quire } from "../../../../../src/client/index.ts";
import { RequestCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { RemotingClient } from "../../support/remoting-client.ts";
import type { Texts } from "../../support/remoting-frames.ts";
import { startRocketmqCluster } from "../../support/rocketmq-cluster.ts";

/** Sends numbers. The same number with the same properties is a retry. */
export function delayProducer(client: RemotingClient, topic: string) {
  const attempt = (value: number | string, properties: Texts, queueId = 0) =>
    client.send(topic, String(value), { queueId, properties: { UNIQ_KEY: `ID${Number(value)}`, ...properties } });
  return {
    attempt,
    /** Returns the recall handle. */
    async send(...given: Parameters<typeof attempt>): Promise<string> {
      const { code, remark, fields } = await attempt(...given);
      assert.equal(code, 0, remark);
      return fields["recallHandle"] ?? "";
    },
    recall: (recallHandle: string) => client.request(RequestCode.RECALL_MESSAGE, { topic, recallHandle }),
  };
}

export async function recordsOf(quire: Quire, topic: string) {
  const records = [];
  for await (const record of quire.topic<number>(topic).read({ from: "earliest", to: "latest" })) records.push(record);
  return records;
}

/** Starts one broker with the topic `orders`. */
export async function startDelayStage(topic: CreateTopicOptions = {}, settings: object = {}) {
  const mq = await startRocketmqCluster({ brokers: 1, settings });
  await mq.quire.topic("orders").create({ partitions: 1, ...topic });
  return {
    ...mq,
    ...delayProducer(mq.remoting(), "orders"),
    clock: mq.cluster.clock,
    values: async (name = "orders") => (await recordsOf(mq.quire, name)).map(({ value }) => value),
    topicNames: async () => (await mq.quire.topics()).map(({ name }) => name),
  };
}
