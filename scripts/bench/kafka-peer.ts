/** Starts Kafka with three brokers on loopback, for comparisons. */
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { freePorts } from "../../src/cli/local/free-ports.js";
import { LineProcess } from "./transactions/line-process.js";

const VERSION = "4.4.0";
const JAVA_VERSION_MIN = 17;
const CACHE = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quire");
const JARS = join(CACHE, `kafka-peer-${VERSION}`);
const CLASS_PATH = ["-cp", join(JARS, "*")];
const BROKER_HEAP = ["-Xms1g", "-Xmx1g", "-XX:+UseG1GC"];
/** With the brokers' settings, a client spends more than half of its time on garbage, because each batch of 512 KiB is a humongous object for G1. */
const CLIENT_HEAP = ["-Xms3g", "-Xmx3g", "-Xmn2g", "-XX:+UseParallelGC"];
const NODE_IDS = [1, 2, 3];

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
  "transaction.state.log.replication.factor=3",
  "transaction.state.log.min.isr=2",
  // The default of 50 partitions is meant for large clusters. Fewer ones make larger batches.
  "offsets.topic.num.partitions=6",
  "transaction.state.log.num.partitions=6",
  // The files of a deleted topic must be gone before the next measurement.
  "log.segment.delete.delay.ms=0",
  "log.initial.task.delay.ms=0",
  "group.initial.rebalance.delay.ms=0",
  // No comparison kills a broker. Brokers that were suspended together must not take each other for dead.
  "broker.session.timeout.ms=3600000",
  "controller.quorum.fetch.timeout.ms=3600000",
  "replica.lag.time.max.ms=3600000",
];

const run = promisify(execFile);

export class KafkaPeer implements Disposable {
  /** The brokers need some seconds until they answer there. */
  addresses: readonly string[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), "quire-peer-"));
  readonly #brokers: ChildProcess[] = [];

  /** Returns undefined, after a message, if Java or Maven is missing. */
  static async start(): Promise<KafkaPeer | undefined> {
    if (!(await prepareJava())) return undefined;
    const kafka = new KafkaPeer();
    // The brokers would outlive this process after a signal or an error.
    process.once("exit", () => kafka[Symbol.dispose]());
    await kafka.#start();
    return kafka;
  }

  get pids(): number[] {
    return this.#brokers.flatMap(({ pid }) => pid ?? []);
  }

  signal(signal: NodeJS.Signals): void {
    for (const broker of this.#brokers) broker.kill(signal);
  }

  [Symbol.dispose](): void {
    this.signal("SIGKILL");
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  async #start(): Promise<void> {
    const [firstPort = 0] = await freePorts(2 * NODE_IDS.length);
    const clientAddress = (nodeId: number): string => `127.0.0.1:${firstPort + nodeId - 1}`;
    const controllerAddress = (nodeId: number): string => clientAddress(nodeId + NODE_IDS.length);
    const clusterId = Buffer.from(randomUUID().replaceAll("-", ""), "hex").toString("base64url");
    const startBroker = async (nodeId: number): Promise<void> => {
      const file = join(this.#folder, `${nodeId}.properties`);
      const own = [
        `node.id=${nodeId}`,
        `controller.quorum.voters=${NODE_IDS.map((voter) => `${voter}@${controllerAddress(voter)}`).join(",")}`,
        `listeners=PLAINTEXT://${clientAddress(nodeId)},CONTROLLER://${controllerAddress(nodeId)}`,
        `log.dirs=${join(this.#folder, String(nodeId))}`,
      ];
      writeFileSync(file, [...SETTINGS, ...own, ""].join("\n"));
      await run("java", [...CLASS_PATH, "-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format", `--cluster-id=${clusterId}`, "--config", file]);
      this.#brokers.push(spawn("java", [...BROKER_HEAP, ...CLASS_PATH, "kafka.Kafka", file], { cwd: this.#folder, stdio: "ignore" }));
    };
    await Promise.all(NODE_IDS.map(startBroker));
    this.addresses = NODE_IDS.map(clientAddress);
  }
}

/** Downloads Kafka if necessary. Returns false, after a message, if Java or Maven is missing. */
export async function prepareJava(): Promise<boolean> {
  const missing = missingTool();
  if (missing !== undefined) process.stderr.write(`Kafka is skipped: ${missing}\n`);
  else if (!existsSync(JARS)) await downloadJars();
  return missing === undefined;
}

/** Starts a Java source file with Kafka's clients and tools. Call it after `prepareJava`. */
export const startJava = (file: string, args: readonly string[] = []): LineProcess => new LineProcess("java", [...CLIENT_HEAP, ...CLASS_PATH, file, ...args]);

function missingTool(): string | undefined {
  const version = Number(/^javac (\d+)/.exec(spawnSync("javac", ["-version"], { encoding: "utf8" }).stdout ?? "")?.[1] ?? 0);
  if (version < JAVA_VERSION_MIN) return `no JDK ${JAVA_VERSION_MIN} or later is installed`;
  if (!existsSync(JARS) && spawnSync("mvn", ["-version"]).status !== 0) return "Maven is not installed, which downloads it";
  return undefined;
}

/** The folder gets its name last, so that an interrupted download is not taken for a complete one. */
async function downloadJars(): Promise<void> {
  process.stderr.write(`Downloading Kafka ${VERSION} to ${JARS} (once) …\n`);
  mkdirSync(CACHE, { recursive: true });
  const folder = mkdtempSync(join(CACHE, "download-"));
  try {
    writeFileSync(join(folder, "pom.xml"), POM);
    await run("mvn", ["-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=jars"], { cwd: folder });
    renameSync(join(folder, "jars"), JARS);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
