import assert from "node:assert/strict";
import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Quire, QuireError } from "quiremq";
import { untilComplete } from "../../../src/cli/status/until-complete.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { until, WAIT_MS_MAX } from "../until.ts";
import { type Protection, type SecuredCluster, withSecuredCluster } from "../with-secured-cluster.ts";
import { Program, type ProgramOptions } from "./program.ts";

/** Where the client of this suite is installed. */
export const CLIENT_FOLDER = process.env["CLIENT_FOLDER"] ?? "";

// The signal ends the clients through the handler of "exit". Brokers end with their parent by themselves.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));

/**
 * Returns a function that declares a test with a cluster of its own, whose brokers have this listener. The test also
 * fails if a broker logs an error.
 */
export function stageTests<Stage extends ClientStage>(
  listener: string,
  create: (secured: SecuredCluster, addresses: readonly string[]) => Stage,
) {
  return (
    name: string,
    run: (stage: Stage) => Promise<void>,
    protection: Protection = "none",
    flags: readonly string[] | ((nodeId: number) => readonly string[]) = [],
  ): void => {
    void test(name, async () => {
      const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
      const flagsOf = (nodeId: number): string[] => [
        `--${listener}-listen`,
        addresses[nodeId - 1] ?? "",
        ...(typeof flags === "function" ? flags(nodeId) : flags),
      ];
      await withSecuredCluster(protection, (secured) => create(secured, addresses).play(run), flagsOf);
    });
  };
}

/** Three brokers, and the client programs of one test. */
export class ClientStage {
  /** The addresses for Quire's clients, separated by commas. */
  readonly quireBrokers: string;
  readonly quire: Quire;
  readonly caFile: string;
  /** A folder that is removed after the test. */
  readonly folder: string;
  protected isPlaying = true;
  readonly #cluster: SecuredCluster["cluster"];
  readonly #programs: Program[] = [];

  constructor({ cluster, admin, caFile }: SecuredCluster) {
    this.quireBrokers = cluster.addresses.join(",");
    this.quire = admin;
    this.caFile = caFile;
    this.folder = dirname(cluster.broker(1).logFile);
    this.#cluster = cluster;
  }

  async play(run: (stage: this) => Promise<void>): Promise<void> {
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
      this.isPlaying = false;
      process.off("exit", abandon);
      await killAll();
      if (process.env["KEEP_LOGS"] === "true") this.#keepLogs();
    }
  }

  start(name: string, command: readonly string[], options: ProgramOptions = {}): Program {
    const program = new Program(
      name,
      command,
      join(this.folder, `${this.#programs.length}-${name.replaceAll(/\W/g, "-")}.log`),
      options,
    );
    this.#programs.push(program);
    return program;
  }

  /** Waits for a condition, and fails at once if a client has crashed. */
  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    if (process.env["KEEP_LOGS"] === "true")
      appendFileSync(join(this.folder, "waits.log"), `${new Date().toISOString()} ${what}\n`);
    return until(async () => {
      for (const program of this.#programs) program.assertNotCrashed();
      // Clients and brokers need the processor more than the condition does.
      return (await condition()) || sleep(100, false);
    }, what);
  }

  /**
   * Kills and restarts one broker after the other, and thus all coordinators. Each broker dies as a leader in each of
   * the topics. `progress` is awaited first, and again while each broker is down.
   */
  async killInTurn(topics: ReadonlySet<string>, progress: (killed?: number) => Promise<void>): Promise<void> {
    await progress();
    for (const { nodeId } of this.#cluster.brokers) {
      await this.#makeLeader(nodeId, topics);
      await this.#withoutBroker(nodeId, () => progress(nodeId));
    }
  }

  /**
   * Resolves when the broker leads a partition of each topic. It takes over partition 0 of a topic in which it leads
   * none.
   */
  #makeLeader(nodeId: number, topics: ReadonlySet<string>): Promise<void> {
    return this.until(`broker ${nodeId} leads a partition of each of ${[...topics].join(", ")}`, async () => {
      const described = await Promise.all([...topics].map((topic) => this.quire.topic(topic).describe()));
      const lacking = described.filter(({ partitionStates }) =>
        partitionStates.every(({ leader }) => leader !== nodeId),
      );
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
    const kept = mkdtempSync(join(tmpdir(), "quire-clients-logs-"));
    for (const file of readdirSync(this.folder))
      if (file.includes(".log")) cpSync(join(this.folder, file), join(kept, file));
    console.error(`logs: ${kept}`);
  }
}
