/** A client that sends at a steady rate, and notes how long each message waits for its acknowledgement. */
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import type { Client } from "../builds.ts";
import { BODY, connectAmqp, QUORUM } from "./amqp-channels.ts";

const PERIOD_MS = 10;
/** The least wait with which a failed message counts. */
const FAILED_MS = 60_000;

export type BystanderPlan =
  | { readonly protocol: "AMQP"; readonly address: string }
  /** `client` is the URL of the build's client. */
  | { readonly protocol: "gRPC"; readonly address: string; readonly client: string };

export type BystanderCalls = typeof calls;

let waits: Promise<number>[] = [];

async function open(plan: BystanderPlan): Promise<() => Promise<unknown>> {
  const name = `bystander-${plan.protocol.toLowerCase()}`;
  if (plan.protocol === "gRPC") {
    const { connect, bytes } = (await import(plan.client)) as Client;
    const topic = (await connect({ brokers: [plan.address] })).topic(name, { serializer: bytes });
    await topic.create({ partitions: 1 });
    return () => topic.send(BODY);
  }
  const channel = await (await connectAmqp(plan.address)).createConfirmChannel();
  await channel.assertQueue(name, QUORUM);
  return () =>
    new Promise<void>((resolve, reject) => {
      channel.sendToQueue(name, BODY, {}, (error) => (error ? reject(error) : resolve()));
    });
}

const calls = {
  async start(plan: BystanderPlan): Promise<void> {
    const send = await open(plan);
    await send();
    setInterval(() => {
      const startMs = performance.now();
      waits.push(
        send().then(
          () => performance.now() - startMs,
          () => Math.max(FAILED_MS, performance.now() - startMs),
        ),
      );
    }, PERIOD_MS);
  },

  /** Returns the waits of the messages since the last call, in milliseconds, when all have their outcome. */
  takeWaits(): Promise<number[]> {
    const taken = waits;
    waits = [];
    return Promise.all(taken);
  },
};

serveParent<BystanderCalls>(calls);
