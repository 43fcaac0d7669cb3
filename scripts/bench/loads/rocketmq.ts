/** The load of RocketMQ's two Java clients, which runs against Quire and against RocketMQ. */
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { lacks } from "../../../test/deploy/artefacts/tools.ts";
import { ROCKETMQ, startReplica, startRocketmq } from "../../../test/rocketmq-clients/rocketmq-server.ts";
import { sourceOf } from "../../../test/rocketmq-clients/source-of.ts";
import { mavenJars } from "../../../test/support/outside-clients/installation.ts";
import { ROOT } from "../builds.ts";
import { startCluster } from "../cluster.ts";
import { cpuMeter } from "../costs.ts";
import { askerOf, missingJava } from "../java.ts";
import { createFolder, startProgram } from "../programs.ts";
import { type Load, type Meter, type Scenario, type Setup, type Turn, type Work, warmUp } from "../scenario.ts";

const [TOPIC, GROUP] = ["load", "readers"];
const PARTITIONS = 6;
const SENDERS = 64;
/** Java compiles the client and RocketMQ for minutes on two cores. */
const WARM_UP_SECONDS = 180;
const PEER_SETTINGS = {
  // These two background tasks take CPU time even without transactions and delays.
  transactionOpBatchInterval: 3_600_000,
  timerFlushIntervalMs: 3_600_000,
  // The broker would refuse sends that have waited for 200 ms, which ends the load while Java is cold.
  brokerFastFailureEnable: false,
};

/** Without `inSyncReplicas`, even a SYNC_MASTER waits for no replica. */
const MASTER_SETTINGS = { brokerRole: "SYNC_MASTER", totalReplicas: 2, inSyncReplicas: 2 };

/** By the names of Quire's ports. */
const CLIENTS = {
  rocketmq: { pom: "java/pom.xml", name: "rocketmq-client-java", version: "5.2.2", program: "RocketmqLoad" },
  "rocketmq-remoting": {
    pom: "remoting/java/pom.xml",
    name: "rocketmq-client",
    version: "5.5.1",
    program: "RemotingLoad",
  },
};
type Port = keyof typeof CLIENTS;

interface Brokers {
  readonly addresses: readonly string[];
  readonly meter: Meter;
  /** The prefix of a command that can reach the addresses. */
  readonly enter?: readonly string[];
}

/** The answer of RocketmqTurns.java. */
type Measured = Record<"count" | "failures" | "backlog" | "sendSeconds" | "seconds", number> &
  Record<"acknowledgementMs" | "deliveryMs", Record<"p50" | "p99", number>>;

function workOf({ count, failures, backlog, sendSeconds, seconds, acknowledgementMs, deliveryMs }: Measured): Work {
  const figures = {
    "delivered messages/s": count / seconds,
    "sent messages/s": count / sendSeconds,
    "acknowledgement, p50, ms": acknowledgementMs.p50,
    "acknowledgement, p99, ms": acknowledgementMs.p99,
    "delivery, p50, ms": deliveryMs.p50,
    "delivery, p99, ms": deliveryMs.p99,
    "backlog after the last send, messages": backlog,
    "failed sends": failures,
  };
  return { count, figures };
}

/** Warms up and returns the turn. `ask` sends a line to RocketmqTurns.java. */
export type RocketmqLoad = (setup: Setup, meter: Meter, ask: (line: string) => Promise<Measured>) => Promise<Turn>;

const atFullSpeed: RocketmqLoad = (setup, meter, ask) =>
  warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter, run: async (ms) => workOf(await ask(String(ms))) });

async function startClient(setup: Setup, port: Port, { addresses, enter = [] }: Brokers) {
  const { pom, name, version, program } = CLIENTS[port];
  const sources = ["RocketmqTurns", program].map((each) => join(ROOT, `scripts/bench/loads/${each}.java`));
  const client = mavenJars(sourceOf(pom), name, version, ...sources);
  await client.install();
  const [command = "", ...args] = [
    ...[
      ...enter,
      "java",
      "-Xms1g",
      "-Xmx1g",
      "-XX:+UseParallelGC",
      ...(setup.isSmoke ? ["-XX:TieredStopAtLevel=1"] : []),
    ],
    // The client writes its log into the home folder.
    ...[`-Duser.home=${tmpdir()}`, "-cp", [client.folder, join(client.folder, "*")].join(delimiter)],
    ...[program, addresses.join(";"), TOPIC, GROUP, String(setup.isSmoke ? 4 : SENDERS)],
  ];
  return askerOf<Measured>(startProgram(command, args), `${program}.java`);
}

async function startQuire(setup: Setup, port: Port): Promise<Brokers> {
  const cluster = await startCluster(setup, { listenerPortBases: { [port]: "free" } });
  await cluster.createTopic(TOPIC, { partitions: PARTITIONS, replicas: 3 });
  return { addresses: cluster.local.listenerAddresses(port), meter: cluster.meter("message") };
}

const peerOptions = (setup: Setup, settings = {}) => ({
  folder: createFolder("rocketmq"),
  topics: [{ name: TOPIC, type: "NORMAL", queues: PARTITIONS }] as const,
  groups: [{ name: GROUP }],
  syncFlush: setup.fsync,
  settings: { ...PEER_SETTINGS, ...settings },
});

async function startOneBroker(setup: Setup): Promise<Brokers> {
  await ROCKETMQ.install();
  const server = await startRocketmq(peerOptions(setup));
  return { addresses: [server.address], enter: server.enter, meter: cpuMeter([server], "message") };
}

async function startMasterAndReplica(setup: Setup): Promise<Brokers> {
  await ROCKETMQ.install();
  const master = await startRocketmq(peerOptions(setup, MASTER_SETTINGS));
  const replica = await startReplica(master, peerOptions(setup));
  return { addresses: [master.nameServer], enter: master.enter, meter: cpuMeter([master, replica], "message") };
}

export function rocketmqScenario(port: Port, load: RocketmqLoad): Omit<Scenario, "title"> {
  const on =
    (start: (setup: Setup, port: Port) => Promise<Brokers>): Load =>
    async (setup) => {
      const brokers = await start(setup, port);
      return await load(setup, brokers.meter, await startClient(setup, port, brokers));
    };
  return {
    load: on(startQuire),
    peers: { rocketmq: on(port === "rocketmq" ? startOneBroker : startMasterAndReplica) },
    obstacle: (peer) => missingJava() ?? ((peer && lacks("unshare", "nsenter", "ip")) || undefined),
  };
}

export const rocketmq = rocketmqScenario("rocketmq", atFullSpeed);
export const rocketmqRemoting = rocketmqScenario("rocketmq-remoting", atFullSpeed);
