/** Runs the loads of the scenarios `jobs` and `flows` on Redis and RabbitMQ from Debian's packages. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.js";
import { cachedFolder } from "../builds.js";
import { sendAndWork } from "../loads/jobs.js";
import { createFolder, startProgram } from "../programs.js";
import type { Load, Meter, Setup } from "../scenario.js";

const REDIS = "/usr/bin/redis-server";
/** The program in `/usr/sbin` changes to another user, and ignores the folders given here. */
const RABBITMQ = "/usr/lib/rabbitmq/bin/rabbitmq-server";
const START_MS_MAX = 180_000;

const withoutCosts: Meter = async (work) => (await work()).figures;

/** Installs a peer's client outside the project, which does not depend on it. */
const install = (client: string): string =>
  cachedFolder(client, 'npm install --silent --ignore-scripts --prefix . "$1"', [client]);

function checkInstalled(program: string, debianPackage: string): void {
  if (!existsSync(program)) throw new Error(`the peer needs ${program}, from Debian's package ${debianPackage}`);
}

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => resolve(socket.destroy().destroyed)).on("error", () =>
      resolve(false),
    );
  });

async function startServer(
  program: string,
  args: readonly string[],
  port: number,
  environment?: NodeJS.ProcessEnv,
): Promise<void> {
  const server = startProgram(program, args, environment);
  server.stdout.resume();
  for (const endMs = performance.now() + START_MS_MAX; !(await isListening(port)); await sleep(200)) {
    if (server.exitCode !== null || performance.now() > endMs) throw new Error(`${program} did not start`);
  }
}

/**
 * One Redis, which replicates nothing. With `--no-fsync` it writes nothing to disk, which is the fastest that BullMQ
 * can be.
 */
async function startRedis(setup: Setup): Promise<{ readonly addresses: string[]; readonly library: string }> {
  checkInstalled(REDIS, "redis-server");
  const [port = 0] = await freePorts(1);
  const durability = setup.fsync ? ["--appendonly", "yes", "--appendfsync", "always"] : [];
  await startServer(REDIS, ["--bind", "127.0.0.1", "--port", String(port), "--save", "", ...durability], port);
  return { addresses: [`127.0.0.1:${port}`], library: install("bullmq@5") };
}

export const bullmqFlows: Load = async (setup) => {
  const plan = { system: "bullmqFlows", ...(await startRedis(setup)) } as const;
  return await sendAndWork(setup, { plan, backlog: 1_000, meter: withoutCosts, unit: "flows" });
};

export const bullmqJobs: Load = async (setup) => {
  const plan = { system: "bullmq", ...(await startRedis(setup)) } as const;
  return await sendAndWork(setup, { plan, backlog: 10_000, meter: withoutCosts });
};

/** Three nodes with quorum queues. */
export const rabbitmqJobs: Load = async (setup) => {
  checkInstalled(RABBITMQ, "rabbitmq-server");
  if (!setup.fsync) throw new Error("quorum queues always sync; leave out --no-fsync");
  const home = createFolder("rabbitmq");
  const [mapperPort = 0, ...ports] = await freePorts(7);
  const nodes = ["a", "b", "c"].map((name, at) => ({
    name: `${name}@localhost`,
    port: ports[at] ?? 0,
    peerPort: ports[at + 3] ?? 0,
  }));
  const members = nodes.map(({ name }, at) => `cluster_formation.classic_config.nodes.${at + 1} = ${name}`);
  await startServer("epmd", ["-address", "127.0.0.1", "-port", String(mapperPort)], mapperPort);
  for (const { name, port, peerPort } of nodes) {
    const folder = join(home, name);
    mkdirSync(folder);
    const settings = [
      `listeners.tcp.default = 127.0.0.1:${port}`,
      "cluster_formation.peer_discovery_backend = classic_config",
      ...members,
    ];
    writeFileSync(join(folder, "rabbitmq.conf"), `${settings.join("\n")}\n`);
    await startServer(RABBITMQ, [], port, {
      HOME: home,
      ERL_EPMD_PORT: String(mapperPort),
      RABBITMQ_NODENAME: name,
      RABBITMQ_DIST_PORT: String(peerPort),
      RABBITMQ_CONFIG_FILE: join(folder, "rabbitmq.conf"),
      RABBITMQ_MNESIA_BASE: folder,
      RABBITMQ_LOG_BASE: folder,
      RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, "plugins"),
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "-kernel inet_dist_use_interface {127,0,0,1}",
    });
  }
  const plan = {
    system: "rabbitmq",
    addresses: nodes.map(({ port }) => `127.0.0.1:${port}`),
    library: install("amqplib@0.10"),
  } as const;
  return await sendAndWork(setup, { plan, backlog: 30_000, meter: withoutCosts });
};
