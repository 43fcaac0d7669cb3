/** How a sequence reaches each of the two brokers, and creates its topics and groups there. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { join } from "node:path";
import { type Quire, QuireError } from "quiremq";
import { groupOf, topicOf } from "../../../src/protocols/rocketmq/listener/remoting/names.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import type { Channel } from "../../../src/wire/transport.ts";
import {
  type RawBody,
  type RawFields,
  RemotingClient,
  type RemotingOptions,
} from "../../protocols/rocketmq/support/remoting-client.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import type { ConsumerPlan } from "./plan.ts";
import { BODY_BYTES_MAX } from "./settings.ts";
import { PORTS } from "./start-original.ts";

/** `index` selects one of Quire's three brokers. */
export interface Broker extends Disposable {
  connect(index: number, options?: RemotingOptions): RemotingClient;
  connectToNameServer(index: number, options?: RemotingOptions): RemotingClient;
  channelOf(index: number): Channel;
  /** The address that the broker announces for Remoting. */
  addressOf(index: number): string;
  createTopic(name: string, queues: number): Promise<void>;
  createGroup(name: string): Promise<void>;
  createConsumer(consumer: ConsumerPlan, topic: string): Promise<void>;
  /** Ignores those that do not exist. */
  remove(topics: readonly string[], groups: readonly string[]): Promise<void>;
}

const Admin = { createTopic: 17, createGroup: 200, deleteGroup: 207, deleteTopic: 215, deleteRoute: 216 } as const;

export function originalBroker(folder: string): Broker {
  const open = (port: string, options?: RemotingOptions) => new RemotingClient(connect(join(folder, port)), options);
  const channel = dial(`unix:${join(folder, PORTS.proxy)}`, clientChannelOptions);
  const administer = async (port: string, code: number, fields: RawFields, body?: RawBody): Promise<void> => {
    const client = open(port);
    const answer = await client.request(code, fields, body).finally(() => client.close());
    assert.equal(answer.code, 0, answer.remark);
  };
  return {
    connect: (_index, options) => open(PORTS.broker, options),
    connectToNameServer: (_index, options) => open(PORTS.nameServer, options),
    channelOf: () => channel,
    addressOf: () => `127.0.0.1:${PORTS.broker}`,
    async createTopic(topic, queues) {
      await administer(PORTS.broker, Admin.createTopic, {
        topic,
        defaultTopic: "TBW102",
        readQueueNums: queues,
        writeQueueNums: queues,
        perm: 6,
        topicFilterType: "SINGLE_TAG",
        order: false,
        attributes: "+message.type=MIXED",
      });
      const client = open(PORTS.nameServer);
      await until(async () => (await client.route(topic)).code === 0).finally(() => client.close());
    },
    createGroup: (groupName) => administer(PORTS.broker, Admin.createGroup, {}, { groupName }),
    createConsumer({ group, isOrdered = false, attempts = 17 }) {
      const config = { groupName: group, consumeMessageOrderly: isOrdered, retryMaxTimes: attempts - 1 };
      return administer(PORTS.broker, Admin.createGroup, {}, config);
    },
    async remove(topics, groups) {
      for (const topic of topics) {
        await administer(PORTS.broker, Admin.deleteTopic, { topic });
        await administer(PORTS.nameServer, Admin.deleteRoute, { topic });
      }
      for (const groupName of groups)
        await administer(PORTS.broker, Admin.deleteGroup, { groupName, cleanOffset: true });
    },
    [Symbol.dispose]: () => channel.close(),
  };
}

export function quireBroker(quire: Quire, addresses: Readonly<Record<"remoting" | "grpc", readonly string[]>>): Broker {
  const channels = addresses.grpc.map((address) => dial(address, clientChannelOptions));
  const addressOf = (index: number): string => addresses.remoting[index] ?? "";
  const open: Broker["connect"] = (index, options) => {
    const port = Number(addressOf(index).split(":")[1]);
    return new RemotingClient(connect({ host: "127.0.0.1", port, noDelay: true }), options);
  };
  const limits = { timeoutMs: WAIT_MS_MAX };
  return {
    connect: open,
    connectToNameServer: open,
    channelOf: (index) => channels[index] as Channel,
    addressOf,
    async createTopic(name, partitions) {
      await quire.topic(topicOf(name)).create({ partitions, settings: { recordBytesMax: BODY_BYTES_MAX }, ...limits });
    },
    // The first consumer creates it.
    createGroup: async () => {},
    async createConsumer({ group, isOrdered, attempts }, topic) {
      if (!isOrdered && attempts === undefined) return;
      await quire
        .topic(topicOf(topic))
        .queue(groupOf(group))
        .create({
          order: isOrdered ? "key" : "none",
          deadLetterTopic: topicOf(`%DLQ%${group}`),
          retries: { attempts: attempts ?? 17 },
          ...limits,
        });
    },
    async remove(topics) {
      for (const topic of topics) await quire.topic(topicOf(topic)).delete(limits).catch(unlessMissing);
    },
    [Symbol.dispose]() {
      for (const channel of channels) channel.close();
    },
  };
}

function unlessMissing(error: unknown): void {
  if (!(error instanceof QuireError && error.reason === "TOPIC_NOT_FOUND")) throw error;
}
