import assert from "node:assert/strict";
import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { systemClock } from "../../src/base/system-ports.js";
import { untilComplete } from "../../src/cli/status/until-complete.js";
import { type Quire, QuireError, type ReceivedRecord, text } from "../../src/client/index.js";
import { freePorts } from "../../src/local-cluster/free-ports.js";
import { KafkaCluster } from "../../src/protocols/kafka/client/kafka-cluster.js";
import { until, WAIT_MS_MAX } from "../support/until.js";
import { type Protection, type SecuredCluster, withSecuredCluster } from "../support/with-secured-cluster.js";
import { Program, type ProgramOptions } from "./program.js";

/** Where the client of this suite is installed. */
export const CLIENT_FOLDER = process.env["CLIENT_FOLDER"] ?? "";
export const PARTITIONS = [0, 1, 2];

/** How far a client has come in a topic. */
export interface Progress {
  readonly name: string;
  readonly topic: string;
  /** Whether the client has handled, in each of these partitions, a record at this offset or a later one. */
  hasPassed(offsets: ReadonlyMap<number, number>): boolean | Promise<boolean>;
}

// The signal ends the clients through the handler of "exit". Brokers end with their parent by themselves.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));

/** Declares a test with a cluster of its own. It also fails if a broker logs an error. */
export function stageTest(name: string, run: (stage: Stage) => Promise<void>, protection: Protection = "none"): void {
  void test(name, async () => {
    const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const flagsOf = (nodeId: number): string[] => ["--kafka-listen", addresses[nodeId - 1] ?? ""];
    await withSecuredCluster(protection, (secured) => new Stage(secured, addresses).play(run), flagsOf);
  });
}

/** Three brokers with Kafka listeners, and the client programs of one test. */
export class Stage {
  /** The Kafka addresses, separated by commas. */
  readonly brokers: string;
  /** The addresses for Quire's clients, separated by commas. */
  readonly quireBrokers: string;
  readonly quire: Quire;
  /** Speaks Kafka's protocol to a cluster without TLS. */
  readonly kafka: KafkaCluster;
  readonly caFile: string;
  /** A folder that is removed after the test. */
  readonly folder: string;
  readonly #cluster: SecuredCluster["cluster"];
  readonly #programs: Program[] = [];
  #isPlaying = true;

  constructor({ cluster, admin, caFile }: SecuredCluster, addresses: readonly string[]) {
    this.brokers = addresses.join(",");
    this.quireBrokers = cluster.addresses.join(",");
    this.quire = admin;
    this.kafka = new KafkaCluster({ brokers: addresses, clientId: "stage", timeoutMs: WAIT_MS_MAX, clock: systemClock, tls: undefined, login: undefined });
    this.caFile = caFile;
    this.folder = dirname(cluster.broker(1).logFile);
    this.#cluster = cluster;
  }

  async play(run: (stage: Stage) => Promise<void>): Promise<void> {
    const killAll = (): Promise<unknown> => Promise.all(this.#programs.map((program) => program.kill()));
    const abandon = (): void => {
      void killAll();
      for (const broker of this.#cluster.brokers) broker.signal("SIGKILL");
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
    };
    process.once("exit", abandon);
    try {
      await run(this);
      for (const broker of this.#cluster.brokers) this.#assertHealthy(broker.nodeId);
    } catch (error) {
      for (const program of this.#programs) console.error(program.lastOutput);
      throw error;
    } finally {
      this.#isPlaying = false;
      process.off("exit", abandon);
      this.kafka.close();
      await killAll();
      if (process.env["KEEP_LOGS"] === "true") this.#keepLogs();
    }
  }

  start(name: string, command: readonly string[], options: ProgramOptions = {}): Program {
    const program = new Program(name, command, join(this.folder, `${this.#programs.length}-${name.replaceAll(/\W/g, "-")}.log`), options);
    this.#programs.push(program);
    return program;
  }

  /** Writes a file of Java properties, and returns its path. */
  properties(name: string, settings: object): string {
    const file = join(this.folder, `${name}.properties`);
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
    writeFileSync(file, lines.join(""));
    return file;
  }

  async createTopics(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.quire.topic(name).create({ partitions: PARTITIONS.length });
  }

  /** Waits for a condition, and fails at once if a client has crashed. */
  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    if (process.env["KEEP_LOGS"] === "true") appendFileSync(join(this.folder, "waits.log"), `${new Date().toISOString()} ${what}\n`);
    return until(async () => {
      for (const program of this.#programs) program.assertNotCrashed();
      // Clients and brokers need the processor more than the condition does.
      return (await condition()) || sleep(100, false);
    }, what);
  }

  /** Waits until each client has handled a new record in each partition of its topic. `feed` is called before each look, to give the clients work. */
  async untilProgress(clients: readonly Progress[], feed?: () => void): Promise<void> {
    const ends = await Promise.all(clients.map(async (client) => ({ client, offsets: await this.quire.topic(client.topic).offsets("latest") })));
    for (const { client, offsets } of ends) {
      await this.until(`${client.name} passes the offsets ${[...offsets.values()].join(", ")} of ${client.topic}`, () => {
        feed?.();
        return client.hasPassed(offsets);
      });
    }
  }

  /**
   * Kills and restarts one broker after the other, and thus all coordinators. Each broker dies as a leader in each of the clients' topics,
   * and the clients must make progress in all partitions while it is down.
   */
  async killEachBroker(clients: readonly Progress[], feed?: () => void): Promise<void> {
    await this.untilProgress(clients, feed);
    for (const { nodeId } of this.#cluster.brokers) {
      await this.#makeLeader(nodeId, new Set(clients.map(({ topic }) => topic)));
      await this.#withoutBroker(nodeId, () => this.untilProgress(clients, feed));
    }
  }

  /** Returns a list that gets the committed records of a topic, as Quire's own client reads them, until the test ends. */
  follow(topic: string): readonly ReceivedRecord<string>[] {
    const records: ReceivedRecord<string>[] = [];
    const readAll = async (): Promise<void> => {
      for await (const record of this.quire.topic(topic, { serializer: text }).read({ from: "earliest" })) records.push(record);
    };
    readAll().catch((error) => assert.ok(!this.#isPlaying, error));
    return records;
  }

  /** Returns the committed records of a topic, as Quire's own client reads them, ordered by partition and offset. */
  async read(topic: string): Promise<ReceivedRecord<string>[]> {
    const records: ReceivedRecord<string>[] = [];
    for await (const record of this.quire.topic(topic, { serializer: text }).read({ from: "earliest", to: "latest" })) records.push(record);
    return records.sort((one, other) => one.partition - other.partition);
  }

  /** Resolves when the broker leads a partition of each topic. It takes over partition 0 of a topic in which it leads none. */
  #makeLeader(nodeId: number, topics: ReadonlySet<string>): Promise<void> {
    return this.until(`broker ${nodeId} leads a partition of each of ${[...topics].join(", ")}`, async () => {
      const described = await Promise.all([...topics].map((topic) => this.quire.topic(topic).describe()));
      const lacking = described.filter(({ partitionStates }) => partitionStates.every(({ leader }) => leader !== nodeId));
      try {
        for (const { name } of lacking) await this.quire.topic(name).transferLeader(0, nodeId);
      } catch (error) {
        if (!(error instanceof QuireError && error.reason === "NOT_READY")) throw error;
      }
      return lacking.length === 0;
    });
  }

  /** Kills a broker, calls `meanwhile` when its partitions have new leaders, and restarts it. */
  async #withoutBroker(nodeId: number, meanwhile: () => Promise<void>): Promise<void> {
    const broker = this.#cluster.broker(nodeId);
    this.#assertHealthy(nodeId);
    broker.signal("SIGKILL");
    await broker.gone();
    await this.until(`broker ${nodeId} leads no partition that has other replicas`, async () => {
      const partitions = (await this.quire.topics()).flatMap((topic) => topic.partitionStates);
      return partitions.every(({ leader = nodeId, replicas }) => leader !== nodeId || replicas.length === 1);
    });
    await meanwhile();
    await broker.start();
    await untilComplete(this.quire, { brokers: 3, timeoutMs: WAIT_MS_MAX });
  }

  #assertHealthy(nodeId: number): void {
    const broker = this.#cluster.broker(nodeId);
    const lines = readFileSync(broker.logFile, "utf8").split("\n");
    assert.ok(broker.isRunning, `broker ${nodeId} has crashed:\n${lines.slice(-20).join("\n")}`);
    const errors = lines.filter((line) => /"level":"(error|fatal)"/.test(line));
    assert.deepEqual(errors, [], `broker ${nodeId} has logged errors:\n${errors.join("\n")}`);
  }

  #keepLogs(): void {
    const kept = mkdtempSync(join(tmpdir(), "quire-kafka-logs-"));
    for (const file of readdirSync(this.folder)) if (file.includes(".log")) cpSync(join(this.folder, file), join(kept, file));
    console.error(`logs: ${kept}`);
  }
}
