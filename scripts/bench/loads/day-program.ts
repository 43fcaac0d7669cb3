/** The clients of the ordinary day that run in Node: three senders, and three receivers at other brokers. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectAmqp } from "amqplib";
import { connectAsync } from "mqtt";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import type { Client } from "../builds.ts";
import { quantile } from "../scenario.ts";
import type { DayPlan, DayTurn } from "./ordinary-day.ts";

const BODY_BYTES = 1_024;
const PREFETCH = 50;
const PATIENCE_MS = 120_000;

/** Sends to one of the plan's queues or partitions, and resolves with the acknowledgement. */
type Send = (lane: number, body: Buffer) => Promise<unknown>;
type Start = (plan: DayPlan, receive: (body: Buffer) => void) => Promise<Send>;

const lanesOf = ({ lanes }: DayPlan): number[] => Array.from({ length: lanes }, (_, lane) => lane);
const at = <Item>(items: readonly Item[], number: number): Item => items[number % items.length] as Item;

const startGrpc: Start = async (plan, receive) => {
  const { connect, bytes } = (await import(plan.client)) as Client;
  const open = async () => (await connect({ brokers: plan.addresses })).topic(plan.topic, { serializer: bytes });
  const senders = await Promise.all(plan.addresses.map(open));
  for (const number of plan.addresses.keys()) {
    const partitions = lanesOf(plan).filter((lane) => lane % plan.addresses.length === number);
    const reader = (await open()).read({ from: "earliest", partitions });
    void (async () => {
      for await (const { value } of reader) receive(Buffer.from(value));
    })();
  }
  return (partition, body) => at(senders, partition).send(body, { partition });
};

const startAmqp: Start = async (plan, receive) => {
  const open = async (address: string) =>
    await (await connectAmqp(`amqp://${address}?heartbeat=600`, { noDelay: true })).createConfirmChannel();
  const senders = await Promise.all(plan.addresses.map(open));
  const receivers = await Promise.all(plan.addresses.map(open));
  for (const lane of lanesOf(plan)) {
    const receiver = at(receivers, lane + 1);
    await receiver.assertQueue(`day-${lane}`, { arguments: { "x-queue-type": "quorum" } });
    await receiver.prefetch(PREFETCH);
    await receiver.consume(`day-${lane}`, (message) => {
      if (message === null) throw new Error(`the server has cancelled the consumer of day-${lane}`);
      receive(message.content);
      receiver.ack(message);
    });
  }
  return (lane, body) =>
    new Promise<void>((resolve, reject) =>
      at(senders, lane).sendToQueue(`day-${lane}`, body, { persistent: true }, (error) =>
        error ? reject(error) : resolve(),
      ),
    );
};

const startMqtt: Start = async (plan, receive) => {
  const open = (role: string) =>
    Promise.all(
      plan.addresses.map(async (address, number) => {
        const client = await connectAsync(`mqtt://${address}`, { clientId: `${role}${number}`, clean: false });
        (client.stream as { setNoDelay?(): void }).setNoDelay?.();
        return client.on("message", (_, body) => receive(body));
      }),
    );
  const senders = await open("sender");
  const receivers = await open("receiver");
  for (const lane of lanesOf(plan)) await at(receivers, lane + 1).subscribeAsync(`day/${lane}`, { qos: 1 });
  return (lane, body) => at(senders, lane).publishAsync(`day/${lane}`, body, { qos: 1 });
};

const STARTS = { grpc: startGrpc, amqp: startAmqp, mqtt: startMqtt };
export type NodeProtocol = keyof typeof STARTS;
export type DayCalls = typeof calls;

let plan: DayPlan;
let send: Send;
let lastNumber = 0;
/** The start of each send whose message has not arrived, by its number. A repeated delivery must not count. */
const unreceived = new Map<number, number>();
let deliveriesMs: number[] = [];

function receive(body: Buffer): void {
  const number = body.readUInt32BE();
  const sentMs = unreceived.get(number);
  if (sentMs !== undefined) deliveriesMs.push(performance.now() - sentMs);
  unreceived.delete(number);
}

function sendNext(): Promise<unknown> {
  const body = Buffer.alloc(BODY_BYTES);
  body.writeUInt32BE(++lastNumber);
  unreceived.set(lastNumber, performance.now());
  return send(lastNumber % plan.lanes, body);
}

const calls = {
  async start(protocol: NodeProtocol, given: DayPlan): Promise<void> {
    plan = given;
    send = await STARTS[protocol](plan, receive);
  },

  /** Sends at the plan's rate, without waiting for earlier messages. Ends when all messages have arrived. */
  async run(durationMs: number): Promise<DayTurn> {
    deliveriesMs = [];
    const startMs = performance.now();
    const acknowledgements: Promise<unknown>[] = [];
    for (let dueMs = 0; dueMs < durationMs; dueMs += 1_000 / plan.rate) {
      const leftMs = startMs + dueMs - performance.now();
      if (leftMs > 0) await sleep(leftMs);
      acknowledgements.push(sendNext());
    }
    await Promise.all(acknowledgements);
    while (unreceived.size > 0) {
      if (performance.now() > startMs + durationMs + PATIENCE_MS)
        throw new Error(`${unreceived.size} messages have not arrived`);
      await sleep(1);
    }
    return {
      count: deliveriesMs.length,
      deliveryMs: { p50: quantile(deliveriesMs, 0.5), p99: quantile(deliveriesMs, 0.99) },
    };
  },
};

serveParent<DayCalls>(calls);
