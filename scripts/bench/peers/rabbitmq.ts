import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { condaPackage } from "../../../test/support/outside-clients/installation.ts";
import { createFolder, signalProgram } from "../programs.ts";
import type { Setup } from "../scenario.ts";
import { startServer } from "./start-server.ts";

const RABBITMQ = condaPackage("rabbitmq-server", "4.2.5");

export interface AmqpServers extends AsyncDisposable {
  readonly addresses: readonly string[];
}

interface RabbitmqCluster extends AmqpServers {
  /** The Erlang machine of each node. It is a child of the start script, whose CPU time does not include it. */
  readonly processes: readonly { readonly pid: number }[];
}

/** Starts a cluster of three nodes on the loopback interface. */
export async function startRabbitmq({ fsync }: Setup): Promise<RabbitmqCluster> {
  if (!fsync) throw new Error("quorum queues always sync; leave out --no-fsync");
  await RABBITMQ.install();
  const missing = RABBITMQ.lacks();
  if (missing) throw new Error(missing);
  const home = createFolder("rabbitmq");
  const [mapperPort = 0, ...ports] = await freePorts(7);
  const nodes = ["a", "b", "c"].map((name, at) => ({
    name: `${name}@localhost`,
    port: ports[at] ?? 0,
    peerPort: ports[at + 3] ?? 0,
  }));
  const mapperArguments = ["-address", "127.0.0.1", "-port", String(mapperPort)];
  const programs = [await startServer(join(RABBITMQ.folder, "bin/epmd"), mapperArguments, mapperPort)];
  for (const [at, { name, port, peerPort }] of nodes.entries()) {
    const folder = join(home, name);
    mkdirSync(folder);
    const settings = [
      `listeners.tcp.1 = 127.0.0.1:${port}`,
      "distribution.listener.interface = 127.0.0.1",
      "queue_leader_locator = balanced",
      "cluster_formation.peer_discovery_backend = classic_config",
      // A node would wait for members that have not started yet.
      ...nodes
        .slice(0, at + 1)
        .map((node, each) => `cluster_formation.classic_config.nodes.${each + 1} = ${node.name}`),
    ];
    writeFileSync(join(folder, "rabbitmq.conf"), `${settings.join("\n")}\n`);
    const environment = {
      PATH: [join(RABBITMQ.folder, "bin"), process.env["PATH"]].join(delimiter),
      HOME: home,
      LC_ALL: "C.UTF-8",
      ERL_EPMD_ADDRESS: "127.0.0.1",
      ERL_EPMD_PORT: String(mapperPort),
      // Idle schedulers would otherwise spin, and take the CPU from the other nodes.
      ERL_AFLAGS: "-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +sbwtdcpu none +sbwtdio none",
      RABBITMQ_NODENAME: name,
      RABBITMQ_DIST_PORT: String(peerPort),
      RABBITMQ_CONFIG_FILE: join(folder, "rabbitmq.conf"),
      RABBITMQ_MNESIA_BASE: folder,
      RABBITMQ_PID_FILE: join(folder, "pid"),
      RABBITMQ_LOG_BASE: folder,
      RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, "plugins"),
    };
    programs.push(await startServer(join(RABBITMQ.folder, "lib/rabbitmq/sbin/rabbitmq-server"), [], port, environment));
  }
  return {
    addresses: nodes.map(({ port }) => `127.0.0.1:${port}`),
    processes: nodes.map(({ name }) => ({ pid: Number(readFileSync(join(home, name, "pid"), "utf8")) })),
    async [Symbol.asyncDispose]() {
      const running = programs.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
      for (const program of running) signalProgram(program, "SIGKILL");
      await Promise.all(running.map((program) => once(program, "exit")));
      rmSync(home, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}
