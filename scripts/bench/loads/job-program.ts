/** A sender or a worker of Quire, BullMQ or RabbitMQ. Each job is acknowledged on its own. A flow counts as one job. */
import { createRequire } from "node:module";
import type { Job } from "../../../src/client/index.ts";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import type { Client } from "../builds.ts";

export interface JobPlan {
  readonly system: keyof typeof SYSTEMS;
  readonly addresses: readonly string[];
  /** The URL of Quire's client, or the folder in which a peer's client is installed. */
  readonly library: string;
  readonly jobBytes: number;
  readonly keys?: number;
  readonly tenants?: number;
  readonly hasResults?: boolean;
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
const CHILDREN = 10;
const FLOWS_AT_ONCE = 100;
const RESULT = { status: "sent", id: 1_234_567 };
const RABBITMQ_QUEUES = ["a", "b", "c", "d", "e", "f"];

async function quire({ addresses, library, jobBytes, keys, tenants }: JobPlan): Promise<JobClient> {
  const { connect, bytes } = (await import(library)) as Client;
  const topic = (await connect({ brokers: addresses })).topic("jobs", { serializer: bytes });
  const value = Buffer.alloc(jobBytes, "x");
  let number = 0;
  const options = {
    ...(keys !== undefined && { key: () => `key-${number++ % keys}` }),
    ...(tenants !== undefined && { job: () => ({ tenant: `tenant-${number++ % tenants}` }) }),
  };
  return {
    work: (onJob) => topic.work("workers", onJob, { concurrency: 1_000 }),
    send: (jobs) => topic.sendAll(Array<Buffer>(jobs).fill(value), options),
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

/** Counts a parent only if it has all results, so that a turn with a missing one fails. */
function countParent(results: readonly unknown[], onJob: () => void): void {
  if (results.filter((result) => (result as typeof RESULT | undefined)?.id === RESULT.id).length === CHILDREN) onJob();
}

async function quireFlows({ addresses, library, jobBytes }: JobPlan): Promise<JobClient> {
  const { connect, bytes } = (await import(library)) as Client;
  const client = await connect({ brokers: addresses });
  const jobIn = (name: string) => ({
    topic: client.topic(name, { serializer: bytes }),
    group: "workers",
    value: Buffer.alloc(jobBytes, "x"),
  });
  const [parent, child] = [jobIn("parents"), jobIn("children")];
  const flow = { ...parent, children: Array.from({ length: CHILDREN }, () => child) };
  const resultsOf = async (job: Job<unknown>): Promise<unknown[]> => (await job.children()).map(({ result }) => result);
  return {
    async work(onJob) {
      await child.topic.work("workers", () => RESULT, { concurrency: 1_000 });
      await parent.topic.work("workers", async (_, job) => countParent(await resultsOf(job), onJob), {
        concurrency: 1_000,
      });
    },
    send: (flows) => Promise.all(Array.from({ length: flows }, () => client.sendFlow(flow))),
    sendsMax: 20,
    bulkMax: FLOWS_AT_ONCE,
  };
}

async function bullmqFlows({ addresses: [address = ""], library, jobBytes }: JobPlan): Promise<JobClient> {
  const { FlowProducer, Worker } = createRequire(`${library}/`)("bullmq");
  const [host, port] = address.split(":");
  const connection = { host, port: Number(port) };
  const producer = new FlowProducer({ connection });
  const jobIn = (queueName: string) => ({
    name: "job",
    queueName,
    data: "x".repeat(jobBytes),
    opts: { removeOnComplete: true },
  });
  const flow = { ...jobIn("parents"), children: Array.from({ length: CHILDREN }, () => jobIn("children")) };
  return {
    async work(onJob) {
      const runParent = async (job: { getChildrenValues(): Promise<object> }) =>
        countParent(Object.values(await job.getChildrenValues()), onJob);
      await new Worker("children", async () => RESULT, { connection, concurrency: 100 }).waitUntilReady();
      await new Worker("parents", runParent, { connection, concurrency: 100 }).waitUntilReady();
    },
    send: (flows) => producer.addBulk(Array.from({ length: flows }, () => flow)),
    ...PEER_LIMITS,
    bulkMax: FLOWS_AT_ONCE,
  };
}

/** Each node leads two quorum queues, and has the connection for them. */
async function rabbitmq({ addresses, library, jobBytes }: JobPlan): Promise<JobClient> {
  const { connect } = createRequire(`${library}/`)("amqplib");
  const connections = await Promise.all(addresses.map((address) => connect(`amqp://${address}`, { noDelay: true })));
  const channels = await Promise.all(
    RABBITMQ_QUEUES.map((_, at) => connections[at % connections.length].createConfirmChannel()),
  );
  for (const [at, queue] of RABBITMQ_QUEUES.entries())
    await channels[at].assertQueue(queue, { durable: true, arguments: { "x-queue-type": "quorum" } });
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
      for (let count = 0; count < jobs; count++)
        channels[at].sendToQueue(RABBITMQ_QUEUES[at], value, { persistent: true });
      return channels[at].waitForConfirms();
    },
    ...PEER_LIMITS,
  };
}

const SYSTEMS = { quire, bullmq, rabbitmq, quireFlows, bullmqFlows };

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
    await client.work(
      plan.hasResults === true ? () => ({ sent: true, number: counts.received++ }) : () => void counts.received++,
    );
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
