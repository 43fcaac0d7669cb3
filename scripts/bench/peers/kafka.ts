/** Starts Kafka with three brokers on loopback. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { cachedFolder } from "../builds.ts";
import { cpuMeter } from "../costs.ts";
import { createFolder, type Program, runProgram, signalProgram, startProgram } from "../programs.ts";
import type { Meter } from "../scenario.ts";

const VERSION = "4.4.0";
const BROKER_HEAP = ["-Xms1g", "-Xmx1g", "-XX:+UseG1GC"];
const NODE_IDS = [1, 2, 3];
/** The time in which the brokers reconnect after a suspension. */
const RESUME_MS = 1_000;

const POM = `<project><modelVersion>4.0.0</modelVersion><groupId>quire</groupId><artifactId>peer</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${VERSION}</version></dependency>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>${VERSION}</version></dependency>
<dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
</dependencies></project>`;

const SETTINGS = [
  "process.roles=broker,controller",
  "controller.listener.names=CONTROLLER",
  "default.replication.factor=3",
  "min.insync.replicas=2",
  "offsets.topic.replication.factor=3",
  // The default of 50 partitions is meant for large clusters. Fewer ones make larger batches.
  "offsets.topic.num.partitions=6",
  // The files of a deleted topic must be gone before the next turn. Kafka also polls at this interval, so 0 would cost
  // it CPU time.
  "log.segment.delete.delay.ms=100",
  "log.initial.task.delay.ms=0",
  "group.initial.rebalance.delay.ms=0",
  // Brokers that were suspended together must not consider each other dead.
  "broker.session.timeout.ms=3600000",
  "controller.quorum.fetch.timeout.ms=3600000",
  "replica.lag.time.max.ms=3600000",
];

interface Kafka {
  /** The brokers need some seconds until they answer there. */
  readonly addresses: readonly string[];
  readonly meter: Meter;
  /** Stops the brokers' processes between turns, because even an idle Kafka takes CPU time. */
  suspend(): void;
  resume(): Promise<void>;
}

/** Returns Java's arguments for Kafka's brokers, clients and tools. Maven downloads them once. */
export function kafkaClassPath(): string[] {
  const script = 'printf %s "$1" > pom.xml && mvn -q -B dependency:copy-dependencies -DoutputDirectory=.';
  return ["-cp", join(cachedFolder(`kafka-peer-${VERSION}`, script, [POM]), "*")];
}

export async function startKafka(): Promise<Kafka> {
  const [folder, classPath] = [createFolder("kafka"), kafkaClassPath()];
  const ports = await freePorts(2 * NODE_IDS.length);
  const clientAddress = (nodeId: number): string => `127.0.0.1:${ports[nodeId - 1]}`;
  const controllerAddress = (nodeId: number): string => clientAddress(nodeId + NODE_IDS.length);
  const clusterId = randomBytes(16).toString("base64url");
  const startBroker = async (nodeId: number): Promise<Program> => {
    const file = join(folder, `${nodeId}.properties`);
    const own = [
      `node.id=${nodeId}`,
      `controller.quorum.voters=${NODE_IDS.map((voter) => `${voter}@${controllerAddress(voter)}`).join(",")}`,
      `listeners=PLAINTEXT://${clientAddress(nodeId)},CONTROLLER://${controllerAddress(nodeId)}`,
      `log.dirs=${join(folder, String(nodeId))}`,
    ];
    writeFileSync(file, [...SETTINGS, ...own, ""].join("\n"));
    await runProgram("java", [
      ...classPath,
      "-XX:TieredStopAtLevel=1",
      "kafka.tools.StorageTool",
      "format",
      `--cluster-id=${clusterId}`,
      "--config",
      file,
    ]);
    const broker = startProgram("java", [...BROKER_HEAP, ...classPath, "kafka.Kafka", file]);
    broker.stdout.resume();
    return broker;
  };
  const brokers = await Promise.all(NODE_IDS.map(startBroker));
  const signalAll = (signal: NodeJS.Signals): void => {
    for (const broker of brokers) signalProgram(broker, signal);
  };
  return {
    addresses: NODE_IDS.map(clientAddress),
    meter: cpuMeter(brokers, "record"),
    suspend: () => signalAll("SIGSTOP"),
    async resume() {
      signalAll("SIGCONT");
      await sleep(RESUME_MS);
    },
  };
}
