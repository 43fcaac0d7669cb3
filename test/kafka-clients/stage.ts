import assert from "node:assert/strict";
import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Protection, type SecuredCluster, withSecuredCluster } from "../../scripts/measure/secured-cluster.js";
import { freePorts } from "../../src/cli/local/free-ports.js";
import { untilComplete } from "../../src/cli/status/until-complete.js";
import { type Quire, type ReceivedRecord, text } from "../../src/client/index.js";
import { until, WAIT_MS_MAX } from "../support/until.js";
import { Program, type ProgramOptions } from "./program.js";

/** Where the client of this suite is installed. */
export const CLIENT_FOLDER = process.env["CLIENT_FOLDER"] ?? "";
export const PARTITIONS = [0, 1, 2];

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
  readonly quire: Quire;
  readonly caFile: string;
  /** A folder that is removed after the test. */
  readonly folder: string;
  readonly #cluster: SecuredCluster["cluster"];
  readonly #programs: Program[] = [];
  #isPlaying = true;

  constructor({ cluster, admin, caFile }: SecuredCluster, addresses: readonly string[]) {
    this.brokers = addresses.join(",");
    this.quire = admin;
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

  /** Waits until each of the named numbers has grown. */
  async untilProgress(counts: Readonly<Record<string, () => number>>): Promise<void> {
    const before = Object.entries(counts).map(([name, count]) => ({ name, count, start: count() }));
    for (const { name, count, start } of before) await this.until(`${name} makes progress`, () => count() > start);
  }

  /**
   * Kills and restarts one broker after the other, and thus the leaders of all partitions and all coordinators. The
   * clients must make progress while each broker is down.
   */
  async killEachBroker(counts: Readonly<Record<string, () => number>>): Promise<void> {
    await this.untilProgress(counts);
    for (const { nodeId } of this.#cluster.brokers) await this.withoutBroker(nodeId, () => this.untilProgress(counts));
  }

  /** Kills a broker, calls `meanwhile` when its partitions have new leaders, and restarts it. */
  async withoutBroker(nodeId: number, meanwhile: () => Promise<void>): Promise<void> {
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
