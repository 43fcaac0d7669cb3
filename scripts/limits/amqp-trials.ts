import assert from "node:assert/strict";
import { type ConfirmChannel, connect } from "amqplib";
import { queueLimits } from "../../src/base/limits.js";
import { amqpLimits, temporaryLimits } from "../../src/protocols/amqp/model/amqp-limits.js";
import type { Cluster } from "../bench/cluster.js";
import { BODY, QUORUM } from "../bench/loads/amqp-channels.js";
import { forEachNumber } from "../bench/scenario.js";
import { AT_ONCE, type Trials } from "./trial.js";

const CONFIRMS_EVERY = 1_000;
const BOUND_QUEUES = 100;
const CONNECTIONS = 10_000;
const CONSUMERS_PER_QUEUE = 1_000;
const UNACKNOWLEDGED_PER_CONSUMER = 50_000;

async function connectTo({ local }: Cluster, nodeId: number, vhost = "") {
  const connection = await connect(`amqp://${local.listenersOf(nodeId)["amqp"]}/${vhost}?heartbeat=600`);
  // The restart closes the connections that stay open. Other errors also fail a call.
  return connection.on("error", () => {});
}

const openChannel = async (cluster: Cluster, nodeId = 1): Promise<ConfirmChannel> =>
  (await (await connectTo(cluster, nodeId)).createConfirmChannel()).on("error", () => {});

/** Calls `act` for each number, on 50 connections to the given brokers. The connections stay open. */
async function onChannels(
  cluster: Cluster,
  count: number,
  act: (channel: ConfirmChannel, number: number) => Promise<unknown>,
  nodeIds = [1, 2, 3],
): Promise<void> {
  let next = 0;
  const lanes = Math.min(count, AT_ONCE);
  await forEachNumber(lanes, lanes, async (lane) => {
    const channel = await openChannel(cluster, nodeIds[lane % nodeIds.length]);
    while (next < count) await act(channel, next++);
  });
}

async function publishEach(
  channel: ConfirmChannel,
  count: number,
  routeOf: (number: number) => readonly [exchange: string, key: string],
): Promise<void> {
  for (let number = 0; number < count; number++) {
    channel.publish(...routeOf(number), BODY);
    if ((number + 1) % CONFIRMS_EVERY === 0) await channel.waitForConfirms();
  }
  await channel.waitForConfirms();
}

/** Returns a function to call for each delivery, and a promise of the last one. */
function countDown(count: number) {
  let [left, done] = [count, (): void => {}];
  const all = new Promise<void>((resolve) => (done = resolve));
  return { all, onMessage: (): void => (--left === 0 ? done() : undefined) };
}

export const AMQP_TRIALS: Trials = {
  "amqp-queues": {
    limit: amqpLimits.storedQueues,
    populate: (cluster, count) => ({
      create: () => onChannels(cluster, count, (channel, at) => channel.assertQueue(`queue-${at}`, QUORUM)),
      // One message stays in each queue, so that the second round gets the one from before the restart.
      use: (round) =>
        onChannels(cluster, count, async (channel, at) => {
          for (const text of round === 0 ? ["0", "1"] : ["2"]) channel.sendToQueue(`queue-${at}`, Buffer.from(text));
          await channel.waitForConfirms();
          const message = await channel.get(`queue-${at}`, { noAck: true });
          assert.equal(message && String(message.content), String(round));
        }),
    }),
  },

  "amqp-bindings": {
    limit: amqpLimits.storedBindings,
    populate(cluster, count) {
      const queues = Math.min(BOUND_QUEUES, Math.ceil(count / 10));
      return {
        async create() {
          await onChannels(cluster, queues, (channel, at) => channel.assertQueue(`bound-${at}`, QUORUM));
          await onChannels(cluster, count, (channel, at) =>
            channel.bindQueue(`bound-${at % queues}`, "amq.topic", `key.${at}.*`),
          );
        },
        async use() {
          const channel = await openChannel(cluster);
          await publishEach(channel, count, (at) => ["amq.topic", `key.${at}.x`]);
          let routed = 0;
          for (let at = 0; at < queues; at++) routed += (await channel.purgeQueue(`bound-${at}`)).messageCount;
          assert.equal(routed, count);
        },
      };
    },
  },

  "amqp-exchanges": {
    limit: amqpLimits.exchanges,
    populate: (cluster, count) => ({
      async create() {
        await (await openChannel(cluster)).assertQueue("exchanged", QUORUM);
        await onChannels(cluster, count, async (channel, at) => {
          await channel.assertExchange(`exchange-${at}`, "fanout");
          await channel.bindQueue("exchanged", `exchange-${at}`, "");
        });
      },
      async use() {
        const channel = await openChannel(cluster);
        await publishEach(channel, count, (at) => [`exchange-${at}`, ""]);
        assert.equal((await channel.purgeQueue("exchanged")).messageCount, count);
      },
    }),
  },

  "amqp-vhosts": {
    limit: amqpLimits.vhosts,
    populate(cluster, count) {
      // The first one is `/`.
      const forEachHost = (act: (name: string) => Promise<unknown>) =>
        forEachNumber(count - 1, AT_ONCE, (at) => act(`host-${at}`));
      return {
        create: () => forEachHost((name) => cluster.quire.amqp().declare("vhost", { name })),
        use: (round) =>
          forEachHost(async (name) => {
            const connection = await connectTo(cluster, 1, name);
            const channel = await connection.createConfirmChannel();
            assert.equal((await channel.assertQueue("own", QUORUM)).messageCount, round);
            await publishEach(channel, 1, () => ["", "own"]);
            await connection.close();
          }),
      };
    },
  },

  "amqp-policies": {
    limit: amqpLimits.policies,
    populate: (cluster, count) => ({
      create: () =>
        onChannels(cluster, count, async (channel, at) => {
          const definition = { "max-length": 1, overflow: "reject-publish" };
          await cluster.quire.amqp().declare("policy", { name: `policy-${at}`, pattern: `^short-${at}$`, definition });
          await channel.assertQueue(`short-${at}`, QUORUM);
        }),
      use: () =>
        onChannels(cluster, count, async (channel, at) => {
          await publishEach(channel, 1, () => ["", `short-${at}`]);
          await assert.rejects(publishEach(channel, 1, () => ["", `short-${at}`]));
          await channel.purgeQueue(`short-${at}`);
        }),
    }),
  },

  "amqp-temporary-queues": {
    limit: temporaryLimits.queues,
    populate: (cluster, count) => ({
      create: async () => {},
      async use() {
        const { all, onMessage } = countDown(count);
        const subscribe = async (channel: ConfirmChannel): Promise<void> => {
          const { queue } = await channel.assertQueue("", { exclusive: true });
          await channel.bindQueue(queue, "amq.fanout", "");
          await channel.consume(queue, onMessage, { noAck: true });
        };
        await onChannels(cluster, count, subscribe, [1]);
        await publishEach(await openChannel(cluster, 2), 1, () => ["amq.fanout", ""]);
        await all;
      },
    }),
  },

  "amqp-consumers": {
    limit: amqpLimits.consumersPerQueue,
    populate: (cluster, count) => ({
      create: async () => (await openChannel(cluster)).assertQueue("popular", QUORUM),
      // Each consumer holds one message. The restart returns these, and the second round gets them again.
      async use(round) {
        const { all, onMessage } = countDown(count);
        await onChannels(cluster, count, async (channel) => {
          await channel.prefetch(1);
          await channel.consume("popular", onMessage);
        });
        if (round === 0) await publishEach(await openChannel(cluster), count, () => ["", "popular"]);
        await all;
      },
    }),
  },

  "amqp-connections": {
    limit: CONNECTIONS,
    populate: (cluster, count) => ({
      create: async () => (await openChannel(cluster, 2)).assertQueue("connected", QUORUM),
      async use(round) {
        await forEachNumber(count, AT_ONCE, async () =>
          publishEach(await openChannel(cluster), 1, () => ["", "connected"]),
        );
        assert.equal((await (await openChannel(cluster, 2)).checkQueue("connected")).messageCount, count * (round + 1));
      },
    }),
  },

  "amqp-channels": {
    limit: amqpLimits.channels,
    populate: (cluster, count) => ({
      create: async () => (await openChannel(cluster)).assertQueue("channelled", QUORUM),
      async use(round) {
        const connection = await connectTo(cluster, 1);
        await forEachNumber(count, AT_ONCE, async () =>
          publishEach(await connection.createConfirmChannel(), 1, () => ["", "channelled"]),
        );
        assert.equal((await (await openChannel(cluster)).checkQueue("channelled")).messageCount, count * (round + 1));
      },
    }),
  },

  "amqp-connection-consumers": {
    limit: amqpLimits.consumersPerConnection,
    populate(cluster, count) {
      const queues = Math.ceil(count / CONSUMERS_PER_QUEUE);
      const queueOf = (at: number): string => `subscribed-${at % queues}`;
      return {
        create: () => onChannels(cluster, queues, (channel, at) => channel.assertQueue(queueOf(at), QUORUM)),
        async use(round) {
          const { all, onMessage } = countDown(count);
          const channel = await openChannel(cluster);
          await channel.prefetch(1);
          await forEachNumber(count, AT_ONCE, (at) => channel.consume(queueOf(at), onMessage));
          if (round === 0) await publishEach(await openChannel(cluster), count, (at) => ["", queueOf(at)]);
          await all;
        },
      };
    },
  },

  "amqp-unacknowledged": {
    limit: queueLimits.leasedPerPartition,
    populate: (cluster, count) => ({
      async create() {
        const channel = await openChannel(cluster);
        await channel.assertQueue("held", QUORUM);
        await publishEach(channel, count, () => ["", "held"]);
      },
      async use() {
        const { all, onMessage } = countDown(count);
        await onChannels(cluster, Math.ceil(count / UNACKNOWLEDGED_PER_CONSUMER), async (channel) => {
          await channel.prefetch(UNACKNOWLEDGED_PER_CONSUMER);
          await channel.consume("held", onMessage);
        });
        await all;
      },
    }),
  },
};
