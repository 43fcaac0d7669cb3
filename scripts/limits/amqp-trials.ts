import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type ChannelModel, type ConfirmChannel, connect } from "amqplib";
import { limits, queueLimits } from "../../src/base/limits.ts";
import { amqpLimits, temporaryLimits } from "../../src/protocols/amqp/model/amqp-limits.ts";
import type { Cluster } from "../bench/cluster.ts";
import { BODY, QUORUM } from "../bench/loads/amqp-channels.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, numbersBelow, type Trials } from "./trial.ts";

/** The elections in parked queues share their syncs only if they happen together. */
const QUEUES_PER_CONFIRM = 10;
/** The share of the queues in which a broken link between two brokers may change the order of two messages. */
const DISORDERED_SHARE_MAX = 1 / 1_000;
const POLL_MS = 100;
const CONFIRMS_EVERY = 1_000;
const BOUND_QUEUES = 100;
/** The exchanges that each virtual host begins with count for the limit. */
const BUILT_IN_EXCHANGES_MAX = 10;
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

/**
 * Takes the message with this number, and returns whether it came first. A message on a link that breaks returns with
 * the end of its lease, and a failover may forget an acknowledgement. Later messages are put back.
 */
async function takeNumber(channel: ConfirmChannel, queue: string, wanted: number): Promise<boolean> {
  const later: Buffer[] = [];
  const endMs = performance.now() + 2 * amqpLimits.leaseMs;
  for (let isFirst = true; performance.now() < endMs; isFirst = false) {
    const message = await channel.get(queue, { noAck: true });
    if (message === false) {
      await sleep(POLL_MS);
      continue;
    }
    const number = Number(String(message.content));
    if (number > wanted) later.push(message.content);
    if (number !== wanted) continue;
    for (const content of later) channel.sendToQueue(queue, content);
    await channel.waitForConfirms();
    return isFirst;
  }
  return assert.fail(`${queue} has lost message ${wanted}`);
}

/** Returns a function to call for each delivery, and a promise of the last one. */
function countDown(count: number) {
  let [left, done] = [count, (): void => {}];
  const all = new Promise<void>((resolve) => (done = resolve));
  return { all, onMessage: (): void => (--left === 0 ? done() : undefined) };
}

function declarePolicy({ quire }: Cluster, number: number): Promise<unknown> {
  const definition = { "max-length": 1, overflow: "reject-publish" };
  return quire.amqp().declare("policy", { name: `policy-${number}`, pattern: `^short-${number}$`, definition });
}

export const AMQP_TRIALS: Trials = {
  "amqp-queues": {
    limit: amqpLimits.storedQueues,
    populate: (cluster, count) => ({
      create: () => onChannels(cluster, count, (channel, at) => channel.assertQueue(`queue-${at}`, QUORUM)),
      add: async (at) => (await openChannel(cluster)).assertQueue(`queue-${at}`, QUORUM),
      // One message stays in each queue, so that the second round gets the one from before the restart.
      async use(round) {
        const disordered: string[] = [];
        await onChannels(cluster, Math.ceil(count / QUEUES_PER_CONFIRM), async (channel, group) => {
          const first = group * QUEUES_PER_CONFIRM;
          const names = Array.from(
            numbersBelow(Math.min(QUEUES_PER_CONFIRM, count - first)),
            (at) => `queue-${first + at}`,
          );
          for (const name of names)
            for (const text of round === 0 ? ["0", "1"] : ["2"]) channel.sendToQueue(name, Buffer.from(text));
          await channel.waitForConfirms();
          for (const name of names) if (!(await takeNumber(channel, name, round))) disordered.push(name);
        });
        assert.ok(disordered.length <= count * DISORDERED_SHARE_MAX, `the order has changed in ${disordered}`);
      },
    }),
  },

  "amqp-bindings": {
    limit: amqpLimits.storedBindings,
    populate(cluster, count) {
      const queues = Math.min(BOUND_QUEUES, Math.ceil(count / 10));
      const bind = (channel: ConfirmChannel, at: number) =>
        channel.bindQueue(`bound-${at % queues}`, "amq.topic", `key.${at}.*`);
      return {
        add: async (at) => bind(await openChannel(cluster), at),
        async create() {
          await onChannels(cluster, queues, (channel, at) => channel.assertQueue(`bound-${at}`, QUORUM));
          await onChannels(cluster, count, bind);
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
    fullSize: amqpLimits.exchanges - BUILT_IN_EXCHANGES_MAX,
    populate: (cluster, count) => ({
      add: async (at) => (await openChannel(cluster)).assertExchange(`exchange-${at}`, "fanout"),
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
        add: (at) => cluster.quire.amqp().declare("vhost", { name: `host-${at}` }),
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
      add: (at) => declarePolicy(cluster, at),
      create: () =>
        onChannels(cluster, count, async (channel, at) => {
          await declarePolicy(cluster, at);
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
      add: async () => (await openChannel(cluster)).assertQueue("", { exclusive: true }),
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
      add: async () => (await openChannel(cluster)).consume("popular", () => {}),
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
    limit: limits.connectionsPerServer,
    refusal: /Socket closed abruptly|ECONNRESET/,
    populate: (cluster, count) => ({
      add: () => openChannel(cluster),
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
    // The client keeps to the limit that the broker has offered.
    refusal: /No channels left/,
    populate(cluster, count) {
      let connection: ChannelModel;
      const add = async () => publishEach(await connection.createConfirmChannel(), 1, () => ["", "channelled"]);
      return {
        add,
        create: async () => (await openChannel(cluster)).assertQueue("channelled", QUORUM),
        async use(round) {
          connection = await connectTo(cluster, 1);
          await forEachNumber(count, AT_ONCE, add);
          const { messageCount } = await (await openChannel(cluster)).checkQueue("channelled");
          assert.equal(messageCount, count * (round + 1));
        },
      };
    },
  },

  "amqp-connection-consumers": {
    limit: amqpLimits.consumersPerConnection,
    populate(cluster, count) {
      const queues = Math.ceil(count / CONSUMERS_PER_QUEUE);
      const queueOf = (at: number): string => `subscribed-${at % queues}`;
      let connection: ChannelModel;
      return {
        create: () => onChannels(cluster, queues, (channel, at) => channel.assertQueue(queueOf(at), QUORUM)),
        async use(round) {
          const { all, onMessage } = countDown(count);
          connection = await connectTo(cluster, 1);
          await forEachNumber(queues, queues, async (queue) => {
            const channel = await connection.createChannel();
            await channel.prefetch(1);
            for (let at = queue; at < count; at += queues) await channel.consume(queueOf(at), onMessage);
          });
          if (round === 0) await publishEach(await openChannel(cluster), count, (at) => ["", queueOf(at)]);
          await all;
        },
        // The refusal closes the connection, and the failed call does not say why.
        add: (at) =>
          new Promise((resolve, reject) => {
            connection.once("error", reject);
            connection
              .createChannel()
              .then((channel) => channel.consume(queueOf(at), () => {}).then(resolve, () => {}), reject);
          }),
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
