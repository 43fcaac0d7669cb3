/** The load of RocketMQ's two Java clients, which runs against Quire and against RocketMQ. */
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { lacks } from "../../../test/deploy/artefacts/tools.js";
import { ROCKETMQ, startReplica, startRocketmq } from "../../../test/rocketmq-clients/rocketmq-server.js";
import { sourceOf } from "../../../test/rocketmq-clients/source-of.js";
import { mavenJars } from "../../../test/support/outside-clients/installation.js";
import { ROOT } from "../builds.js";
import { startCluster } from "../cluster.js";
import { cpuMeter } from "../costs.js";
import { askerOf, missingJava } from "../java.js";
import { createFolder, startProgram } from "../programs.js";
import { type Load, type Meter, type Scenario, type Setup, type Turn, type Work, warmUp } from "../scenario.js";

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
    version: "5.3.2",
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

async function warmUpClient(setup: Setup, port: Port, { addresses, meter, enter = [] }: Brokers): Promise<Turn> {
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
  const ask = askerOf<Measured>(startProgram(command, args), `${program}.java`);
  const run = async (durationMs: number): Promise<Work> => workOf(await ask(String(durationMs)));
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter, run });
}

const onQuire =
  (port: Port): Load =>
  async (setup) => {
    const cluster = await startCluster(setup, { listenerPortBases: { [port]: "free" } });
    await cluster.createTopic(TOPIC, { partitions: PARTITIONS, replicas: 3 });
    const addresses = cluster.local.listenerAddresses(port);
    return await warmUpClient(setup, port, { addresses, meter: cluster.meter("message") });
  };

const peerOptions = (setup: Setup, settings = {}) => ({
  folder: createFolder("rocketmq"),
  topics: [{ name: TOPIC, type: "NORMAL", queues: PARTITIONS }] as const,
  groups: [{ name: GROUP }],
  syncFlush: setup.fsync,
  settings: { ...PEER_SETTINGS, ...settings },
});

const onOneBroker: Load = async (setup) => {
  await ROCKETMQ.install();
  const server = await startRocketmq(peerOptions(setup));
  const meter = cpuMeter([server], "message");
  return await warmUpClient(setup, "rocketmq", { addresses: [server.address], enter: server.enter, meter });
};

const onMasterAndReplica: Load = async (setup) => {
  await ROCKETMQ.install();
  const master = await startRocketmq(peerOptions(setup, MASTER_SETTINGS));
  const replica = await startReplica(master, peerOptions(setup));
  const meter = cpuMeter([master, replica], "message");
  return await warmUpClient(setup, "rocketmq-remoting", { addresses: [master.nameServer], enter: master.enter, meter });
};

const scenarioOf = (port: Port, peer: Load): Omit<Scenario, "title"> => ({
  load: onQuire(port),
  peers: { rocketmq: peer },
  obstacle: (peer) => missingJava() ?? ((peer && lacks("unshare", "nsenter", "ip")) || undefined),
});

export const rocketmq = scenarioOf("rocketmq", onOneBroker);
export const rocketmqRemoting = scenarioOf("rocketmq-remoting", onMasterAndReplica);
