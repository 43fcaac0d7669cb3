/** The load of RocketMQ's Java client, which runs against Quire and against RocketMQ. */
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { lacks } from "../../../test/deploy/artefacts/tools.js";
import { ROCKETMQ, startRocketmq } from "../../../test/rocketmq-clients/rocketmq-server.js";
import { sourceOf } from "../../../test/rocketmq-clients/source-of.js";
import { mavenJars } from "../../../test/support/outside-clients/installation.js";
import { ROOT } from "../builds.js";
import { startCluster } from "../cluster.js";
import { cpuMeter } from "../costs.js";
import { askerOf, missingJava } from "../java.js";
import { createFolder, startProgram } from "../programs.js";
import { type Load, type Meter, type Scenario, type Setup, type Turn, type Work, warmUp } from "../scenario.js";

const CLIENT_VERSION = "5.2.2";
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

interface Brokers {
  readonly addresses: readonly string[];
  readonly meter: Meter;
  /** The prefix of a command that can reach the addresses. */
  readonly enter?: readonly string[];
}

async function warmUpClient(setup: Setup, { addresses, meter, enter = [] }: Brokers): Promise<Turn> {
  const client = mavenJars(
    sourceOf("java/pom.xml"),
    "rocketmq-client-java",
    CLIENT_VERSION,
    join(ROOT, "scripts/bench/loads/RocketmqLoad.java"),
  );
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
    ...["RocketmqLoad", addresses.join(";"), TOPIC, GROUP, String(setup.isSmoke ? 4 : SENDERS)],
  ];
  const ask = askerOf<Record<"count" | "seconds" | "backlog", number>>(
    startProgram(command, args),
    "RocketmqLoad.java",
  );
  const run = async (durationMs: number): Promise<Work> => {
    const { count, seconds, backlog } = await ask(String(durationMs));
    return { count, figures: { "messages/s": count / seconds, "backlog after the last send, messages": backlog } };
  };
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter, run });
}

const onQuire: Load = async (setup) => {
  const cluster = await startCluster(setup, { listenerPortBases: { rocketmq: "free" } });
  await cluster.createTopic(TOPIC, { partitions: PARTITIONS, replicas: 3 });
  return await warmUpClient(setup, {
    addresses: cluster.local.listenerAddresses("rocketmq"),
    meter: cluster.meter("message"),
  });
};

const onRocketmq: Load = async (setup) => {
  await ROCKETMQ.install();
  const topics = [{ name: TOPIC, type: "NORMAL", queues: PARTITIONS }] as const;
  const server = await startRocketmq({
    folder: createFolder("rocketmq"),
    topics,
    groups: [{ name: GROUP }],
    syncFlush: setup.fsync,
    settings: PEER_SETTINGS,
  });
  return await warmUpClient(setup, {
    addresses: [server.address],
    enter: server.enter,
    meter: cpuMeter([server], "message"),
  });
};

export const rocketmq: Omit<Scenario, "title"> = {
  load: onQuire,
  peers: { rocketmq: onRocketmq },
  obstacle: (peer) => missingJava() ?? ((peer && lacks("unshare", "nsenter", "ip")) || undefined),
};
