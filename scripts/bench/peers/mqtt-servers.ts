/** Starts Mosquitto and NATS on loopback. Their clients wait until they serve. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { cachedFolder } from "../builds.ts";
import { cpuMeter } from "../costs.ts";
import { createFolder, type Program, signalProgram, startProgram } from "../programs.ts";
import type { Meter, Setup } from "../scenario.ts";

const MOSQUITTO = "2.0.20";
const NATS = "2.15.4";

export interface MqttServers extends AsyncDisposable {
  readonly addresses: readonly string[];
  /** The process behind the first address. */
  readonly firstPid: number;
  readonly meter: Meter;
}

const addressOf = (port: number | undefined): string => `127.0.0.1:${port}`;

function startServer(program: string, settingsIn: (folder: string) => readonly string[]): Program {
  const folder = createFolder("server");
  const file = join(folder, "server.conf");
  writeFileSync(file, `${settingsIn(folder).join("\n")}\n`);
  const server = startProgram(program, ["-c", file]);
  server.stdout.resume();
  return server;
}

const serversOf = (programs: readonly Program[], ports: readonly number[]): MqttServers => ({
  addresses: ports.map(addressOf),
  firstPid: programs[0]?.pid ?? 0,
  meter: cpuMeter(programs, "message"),
  async [Symbol.asyncDispose]() {
    const running = programs.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    for (const program of running) signalProgram(program, "SIGKILL");
    await Promise.all(running.map((program) => once(program, "exit")));
  },
});

/** One process, which neither replicates nor writes to disk. */
export async function startMosquitto(): Promise<MqttServers> {
  const script = 'micromamba create -yq -p "$PWD/prefix" --override-channels -c conda-forge "mosquitto=$1"';
  const program = join(cachedFolder(`mosquitto-peer-${MOSQUITTO}`, script, [MOSQUITTO]), "prefix/sbin/mosquitto");
  const ports = await freePorts(1);
  const settings = [
    `listener ${ports[0]} 127.0.0.1`,
    "allow_anonymous true",
    "set_tcp_nodelay true",
    "max_queued_messages 1000000",
    "log_type error",
  ];
  return serversOf([startServer(program, () => [`user ${userInfo().username}`, ...settings])], ports);
}

/** Three servers, with three replicas of sessions and messages. */
export async function startNats({ fsync }: Setup): Promise<MqttServers> {
  const program = join(
    cachedFolder(`nats-peer-${NATS}`, 'GOBIN="$PWD" go install "github.com/nats-io/nats-server/v2@v$1"', [NATS]),
    "nats-server",
  );
  const [ports, ownPorts, routePorts] = [await freePorts(3), await freePorts(3), await freePorts(3)];
  const routes = routePorts.map((port) => `nats://${addressOf(port)}`).join(", ");
  const programs = ports.map((port, at) =>
    startServer(program, (folder) => [
      `server_name: server${at}`,
      `listen: ${addressOf(ownPorts[at])}`,
      `log_file: "${join(folder, "server.log")}"`,
      `jetstream { store_dir: "${folder}", sync_interval: ${fsync ? "always" : '"2m"'} }`,
      `cluster { name: bench, listen: ${addressOf(routePorts[at])}, routes: [${routes}] }`,
      `mqtt { listen: ${addressOf(port)}, stream_replicas: 3 }`,
    ]),
  );
  return serversOf(programs, ports);
}
