/** A sender or a worker of Quire, BullMQ or RabbitMQ. Each job is acknowledged on its own. */
import { createRequire } from "node:module";
import { serveParent } from "../../../src/bench/workers/worker-process.js";
import type { Client } from "../builds.js";

export interface JobPlan {
  readonly system: keyof typeof SYSTEMS;
  readonly addresses: readonly string[];
  /** The URL of Quire's client, or the folder in which a peer's client is installed. */
  readonly library: string;
  readonly jobBytes: number;
  readonly hasResults?: boolean | undefined;
  readonly keys?: number | undefined;
}

export interface JobCalls {
  work(plan: JobPlan): Promise<void>;
  /** The number of jobs that the worker has got. */
  received(): number;
  prepareSender(plan: JobPlan): Promise<void>;
  /** Lets the sender continue until it has sent this many jobs in all. */
  sendUpTo(jobs: number): void;
  /** Returns the number of jobs that the sender has sent in all, or is still sending. */
  pause(): number;
}

interface JobClient {
  work(onJob: () => unknown): Promise<unknown>;
  /** Sends jobs, and resolves when they are acknowledged. */
  send(jobs: number): Promise<unknown>;
  /** The limits for concurrent calls of `send`, and for the jobs of one call. */
  readonly sendsMax: number;
  readonly bulkMax: number;
}

const PEER_LIMITS = { sendsMax: 6, bulkMax: 1_000 };
const RABBITMQ_QUEUES = ["a", "b", "c", "d", "e", "f"];

async function quire({ addresses, library, jobBytes, keys }: JobPlan): Promise<JobClient> {
  const { connect, bytes } = (await import(library)) as Client;
  const topic = (await connect({ brokers: addresses })).topic("jobs", { serializer: bytes });
  const value = Buffer.alloc(jobBytes, "x");
  let number = 0;
  return {
    work: (onJob) => topic.work("workers", onJob, { concurrency: 1_000 }),
    send: (jobs) => topic.sendAll(Array<Buffer>(jobs).fill(value), keys === undefined ? {} : { key: () => `key-${number++ % keys}` }),
    sendsMax: 1,
    bulkMax: Number.POSITIVE_INFINITY,
  };
}

async function bullmq({ addresses: [address = ""], library, jobBytes }: JobPlan): Promise<JobClient> {
  const { Queue, Worker } = createRequire(`${library}/`)("bullmq");
  const [host, port] = address.split(":");
  const connection = { host, port: Number(port) };
  const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
  const data = "x".repeat(jobBytes);
  return {
    work: (onJob) => new Worker("jobs", async () => onJob(), { connection, concurrency: 100 }).waitUntilReady(),
    send: (jobs) => queue.addBulk(Array.from({ length: jobs }, () => ({ name: "job", data }))),
    ...PEER_LIMITS,
  };
}

/** Each node leads two quorum queues, and has the connection for them. */
async function rabbitmq({ addresses, library, jobBytes }: JobPlan): Promise<JobClient> {
  const { connect } = createRequire(`${library}/`)("amqplib");
  const connections = await Promise.all(addresses.map((address) => connect(`amqp://${address}`, { noDelay: true })));
  const channels = await Promise.all(RABBITMQ_QUEUES.map((_, at) => connections[at % connections.length].createConfirmChannel()));
  for (const [at, queue] of RABBITMQ_QUEUES.entries()) await channels[at].assertQueue(queue, { durable: true, arguments: { "x-queue-type": "quorum" } });
  const value = Buffer.alloc(jobBytes, "x");
  let next = 0;
  return {
    async work(onJob) {
      for (const [at, channel] of channels.entries()) {
        await channel.prefetch(1_000);
        await channel.consume(RABBITMQ_QUEUES[at], (message: unknown) => {
          onJob();
          channel.ack(message);
        });
      }
    },
    send(jobs) {
      const at = next++ % channels.length;
      for (let count = 0; count < jobs; count++) channels[at].sendToQueue(RABBITMQ_QUEUES[at], value, { persistent: true });
      return channels[at].waitForConfirms();
    },
    ...PEER_LIMITS,
  };
}

const SYSTEMS = { quire, bullmq, rabbitmq };

const counts = { received: 0, sent: 0, allowed: 0, sends: 0 };
let sender: JobClient | undefined;

/** A failed send is an unhandled rejection, which ends this process and with it the scenario. */
function sendAllowed(): void {
  while (sender !== undefined && counts.sent < counts.allowed && counts.sends < sender.sendsMax) {
    const jobs = Math.min(sender.bulkMax, counts.allowed - counts.sent);
    counts.sent += jobs;
    counts.sends += 1;
    void sender.send(jobs).then(() => {
      counts.sends -= 1;
      sendAllowed();
    });
  }
}

serveParent<JobCalls>({
  async work(plan) {
    const client = await SYSTEMS[plan.system](plan);
    await client.work(plan.hasResults === true ? () => ({ sent: true, number: counts.received++ }) : () => void counts.received++);
  },
  received: () => counts.received,
  async prepareSender(plan) {
    sender = await SYSTEMS[plan.system](plan);
  },
  sendUpTo(jobs) {
    counts.allowed = jobs;
    sendAllowed();
  },
  pause() {
    counts.allowed = 0;
    return counts.sent;
  },
});
