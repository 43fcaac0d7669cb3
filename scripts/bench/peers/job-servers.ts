/** Runs the loads of the scenarios `jobs`, `flows` and `python-jobs` on Redis and RabbitMQ. */
import { existsSync } from "node:fs";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { cachedFolder } from "../builds.ts";
import { sendAndWork } from "../loads/jobs.ts";
import { installInPython, pythonWorker } from "../loads/python-jobs.ts";
import type { Load, Meter, Setup } from "../scenario.ts";
import { startRabbitmq } from "./rabbitmq.ts";
import { startServer } from "./start-server.ts";

const REDIS = "/usr/bin/redis-server";

const withoutCosts: Meter = async (work) => (await work()).figures;

/** Installs a peer's client outside the project, which does not depend on it. */
const install = (client: string, ...peers: readonly string[]): string =>
  cachedFolder(client, 'npm install --silent --ignore-scripts --prefix . "$@"', [client, ...peers]);
const installBullmq = (): string => install("bullmq@6", "ioredis");

function checkInstalled(program: string, debianPackage: string): void {
  if (!existsSync(program)) throw new Error(`the peer needs ${program}, from Debian's package ${debianPackage}`);
}

/**
 * One Redis, which replicates nothing. With `--no-fsync` it writes nothing to disk, which is the fastest that BullMQ
 * can be.
 */
async function startRedis(setup: Setup): Promise<string[]> {
  checkInstalled(REDIS, "redis-server");
  const [port = 0] = await freePorts(1);
  const durability = setup.fsync ? ["--appendonly", "yes", "--appendfsync", "always"] : [];
  await startServer(REDIS, ["--bind", "127.0.0.1", "--port", String(port), "--save", "", ...durability], port);
  return [`127.0.0.1:${port}`];
}

export const bullmqFlows: Load = async (setup) => {
  const plan = { system: "bullmqFlows", addresses: await startRedis(setup), library: installBullmq() } as const;
  return await sendAndWork(setup, { plan, backlog: 1_000, meter: withoutCosts, unit: "flows" });
};

export const bullmqJobs: Load = async (setup) => {
  const plan = { system: "bullmq", addresses: await startRedis(setup), library: installBullmq() } as const;
  return await sendAndWork(setup, { plan, backlog: 10_000, meter: withoutCosts });
};

export const bullmqPythonJobs: Load = async (setup) =>
  await pythonWorker(setup, ["bullmq", ...(await startRedis(setup))], [installInPython("bullmq==3.4.4")]);

/** Three nodes with quorum queues. */
export const rabbitmqJobs: Load = async (setup) => {
  const { addresses } = await startRabbitmq(setup);
  const plan = { system: "rabbitmq", addresses: [...addresses], library: install("amqplib@2") } as const;
  return await sendAndWork(setup, { plan, backlog: 30_000, meter: withoutCosts });
};
