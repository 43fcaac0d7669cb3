/** A publisher with confirms and a consumer for each queue, as in RabbitMQ's PerfTest. */
import { once } from "node:events";
import { type ConfirmChannel, connect } from "amqplib";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import { ownCpuUs } from "../costs.ts";
import { perSecond, quantile, type Work } from "../scenario.ts";

const EXCHANGE = "amq.direct";
const BODY_BYTES = 1_024;
const PREFETCH = 500;
const PATIENCE_MS = 120_000;

export interface AmqpPlan {
  readonly addresses: readonly string[];
  readonly queues: number;
  /** The messages that each publisher may have without a confirm. */
  readonly unconfirmed: number;
}

/**
 * `balanced`: the servers choose the leaders, and a queue's publisher and consumer use different servers.
 * `client-local`: both use the server at which the queue was declared with this `x-queue-leader-locator`.
 */
export type Locator = "balanced" | "client-local";
export type AmqpCalls = typeof calls;

interface Tally {
  readonly confirmsMs: number[];
  readonly deliveriesMs: number[];
}

let plan: AmqpPlan;
const channels = new Map<string, Promise<ConfirmChannel>>();

async function openChannel(address: string | undefined): Promise<ConfirmChannel> {
  const connection = await connect(`amqp://${address}?heartbeat=600`, { noDelay: true });
  const channel = await connection.createConfirmChannel();
  await channel.prefetch(PREFETCH);
  return channel;
}

/** Each client has a connection of its own to each server that it has used. */
function channelOf(client: string, server: number): Promise<ConfirmChannel> {
  const address = plan.addresses[server % plan.addresses.length];
  const key = `${client} ${address}`;
  return channels.getOrInsertComputed(key, () => openChannel(address));
}

/** Returns the number of messages, when all are confirmed. */
function publishUntil(endMs: number, channel: ConfirmChannel, queue: string, { confirmsMs }: Tally): Promise<number> {
  // The client copies the body.
  const body = Buffer.alloc(BODY_BYTES, "x");
  let [sent, confirmed] = [0, 0];
  return new Promise((resolve, reject) => {
    const publish = (): void => {
      const sentMs = performance.now();
      body.writeDoubleBE(sentMs);
      sent += 1;
      channel.publish(EXCHANGE, queue, body, { persistent: true }, (error) => {
        if (error) return reject(error);
        const nowMs = performance.now();
        confirmsMs.push(nowMs - sentMs);
        confirmed += 1;
        if (nowMs < endMs) publish();
        else if (confirmed === sent) resolve(sent);
      });
    };
    while (sent < plan.unconfirmed) publish();
  });
}

/** Ends when the consumer has all messages. It acknowledges each one by itself. */
async function runQueue(number: number, locator: Locator, shift: number, endMs: number, tally: Tally): Promise<void> {
  const queue = `${locator}-${number}`;
  const isLocal = locator === "client-local";
  const publisher = await channelOf(`publisher ${number}`, isLocal ? number : number + shift);
  const consumer = await channelOf(`consumer ${number}`, isLocal ? number : number + shift + 1);
  let [received, expected] = [0, Number.POSITIVE_INFINITY];
  const { consumerTag } = await consumer.consume(queue, (message) => {
    if (message === null) throw new Error(`the server has cancelled the consumer of ${queue}`);
    consumer.ack(message);
    if (message.fields.redelivered) return;
    tally.deliveriesMs.push(performance.now() - message.content.readDoubleBE());
    if (++received === expected) consumer.emit("complete");
  });
  expected = await publishUntil(endMs, publisher, queue, tally);
  if (received < expected) await once(consumer, "complete", { signal: AbortSignal.timeout(PATIENCE_MS) });
  await consumer.cancel(consumerTag);
}

const calls = {
  async declare(given: AmqpPlan, locator: Locator): Promise<void> {
    plan = given;
    for (let number = 0; number < plan.queues; number++) {
      const channel = await channelOf(`publisher ${number}`, number);
      const table = { "x-queue-type": "quorum", "x-queue-leader-locator": locator };
      const { queue } = await channel.assertQueue(`${locator}-${number}`, { arguments: table });
      await channel.bindQueue(queue, EXCHANGE, queue);
    }
  },

  /**
   * With balanced leaders, the clients move on to the next server after each third of the time. Wherever a leader is,
   * it thus has the publisher for one third, the consumer for another, and neither for the rest.
   */
  async run(locator: Locator, durationMs: number): Promise<Work> {
    const tally: Tally = { confirmsMs: [], deliveriesMs: [] };
    const shifts = locator === "balanced" ? plan.addresses.length : 1;
    const [startMs, startCpuUs] = [performance.now(), ownCpuUs()];
    for (let shift = 0; shift < shifts; shift++) {
      const endMs = performance.now() + durationMs / shifts;
      await Promise.all(Array.from({ length: plan.queues }, (_, at) => runQueue(at, locator, shift, endMs, tally)));
    }
    const count = tally.confirmsMs.length;
    const rate = { "messages/s": perSecond(count, startMs) };
    const waits = {
      "confirm, p50, ms": quantile(tally.confirmsMs, 0.5),
      "confirm, p99, ms": quantile(tally.confirmsMs, 0.99),
      "delivery, p50, ms": quantile(tally.deliveriesMs, 0.5),
      "delivery, p99, ms": quantile(tally.deliveriesMs, 0.99),
    };
    const cpu = { "CPU of all clients, µs per message": (ownCpuUs() - startCpuUs) / count };
    return { count, figures: plan.unconfirmed === 1 ? { ...waits, ...rate, ...cpu } : { ...rate, ...waits, ...cpu } };
  },
};

serveParent<AmqpCalls>(calls);
