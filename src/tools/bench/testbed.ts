import { accessSync, constants, mkdirSync, rmSync, statfsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { assert } from "../../base/assert.ts";
import { freeBytesOf } from "../../base/cluster/disk-room.ts";
import { QuireError } from "../../base/errors.ts";
import { systemClock, systemRandom } from "../../base/system-ports.ts";
import { pause } from "../../base/waiting.ts";
import { type CreateTopicOptions, connect, type Quire, type Topic } from "../../client/index.ts";
import { LocalCluster } from "../local-cluster/local-cluster.ts";
import { checkFreeSpace, createBenchFolder } from "./bench-folder.ts";
import type { BenchHost } from "./bench-host.ts";
import { type Conditions, conditions, MEMORY_FILE_SYSTEM } from "./conditions.ts";
import type { Load } from "./load.ts";
import { Probes } from "./probes/probes.ts";
import type { ClusterConnection } from "./workers/worker-messages.ts";

const COMPLETE_TIMEOUT_MS = 120_000;
/** The time limit for administrative requests, which is enough to create thousands of partitions. */
const ADMIN_TIMEOUT_MS = 120_000;
const CLOSE_TIMEOUT_MS = 2_000;
/** If the end offsets of a topic do not change for this time, no more records are expected. */
const UNCHANGED_MS = 1_000;
const CHECK_MS = 100;
const UNCHANGED_TIMEOUT_MS = 30_000;
/** The number of replicas that a topic gets by default in a cluster of three or more brokers. */
const DEFAULT_REPLICAS = 3;

export interface TestbedOptions {
  /** The number of brokers that the benchmark starts; 0 to measure a running cluster. */
  readonly cluster: number;
  /** The folder for the data of these brokers. */
  readonly data: string | undefined;
  /** The folder for CPU profiles. */
  readonly profile: string | undefined;
}

/** The topic that all workers use, and how they connect to its cluster. */
export interface Target {
  readonly connection: ClusterConnection;
  readonly topic: string;
}

interface Parts {
  readonly options: TestbedOptions;
  readonly host: BenchHost;
  readonly signal: AbortSignal;
  readonly probes: Probes;
  readonly quire: Quire;
  readonly connection: ClusterConnection;
  readonly cluster: LocalCluster | undefined;
  readonly folder: string | undefined;
  readonly deaths: readonly string[];
}

/**
 * The environment of a benchmark: a new or running cluster, a topic, and probes in all processes that the benchmark
 * starts.
 */
export class Testbed implements AsyncDisposable {
  readonly options: TestbedOptions;
  readonly host: BenchHost;
  readonly signal: AbortSignal;
  readonly probes: Probes;
  readonly conditions: Conditions;
  /** The client for administrative requests. Workers produce and consume with clients of their own. */
  readonly quire: Quire;
  readonly topic: Topic<Uint8Array>;
  /** A message for each broker of the benchmark that ended unexpectedly. */
  readonly deaths: readonly string[];
  readonly #cluster: LocalCluster | undefined;
  readonly #connection: ClusterConnection;
  readonly #folder: string | undefined;
  readonly #workerNames = new Map<number, string>();
  #load: Load | undefined;
  #hasTopic = false;

  private constructor({ options, host, signal, probes, quire, connection, cluster, folder, deaths }: Parts) {
    this.options = options;
    this.host = host;
    this.signal = signal;
    this.probes = probes;
    this.quire = quire;
    this.#connection = connection;
    this.#cluster = cluster;
    this.#folder = folder;
    this.deaths = deaths;
    this.conditions = conditions(folder);
    this.topic = quire.topic(`bench-${systemRandom.uuid().slice(0, 8)}`);
  }

  static async open(options: TestbedOptions, host: BenchHost, signal: AbortSignal): Promise<Testbed> {
    if (options.profile !== undefined) createProfileFolder(options.profile);
    const probes = await Probes.listen();
    const deaths: string[] = [];
    const folder = options.cluster > 0 ? createBenchFolder(options.data) : undefined;
    let cluster: LocalCluster | undefined;
    try {
      if (folder !== undefined) {
        const onDeath = ({ nodeId }: { readonly nodeId: number }, how: string): number =>
          deaths.push(`Broker ${nodeId} ended with ${how}`);
        cluster = await LocalCluster.start({
          folder,
          brokers: options.cluster,
          nodeArguments: probes.nodeArguments,
          onDeath,
        });
        await host.untilComplete(cluster.addresses, {
          brokers: options.cluster,
          timeoutMs: COMPLETE_TIMEOUT_MS,
          signal,
        });
      }
      // The benchmark's own brokers get no credential of the user.
      const running = cluster === undefined ? await host.runningCluster() : undefined;
      const connection = running?.connection ?? { brokers: cluster?.addresses ?? [] };
      const quire = await connect({ ...connection, adminTimeoutMs: ADMIN_TIMEOUT_MS, signal }).catch(
        (thrown: unknown) => {
          throw running === undefined ? thrown : running.withRemedy(thrown);
        },
      );
      const testbed = new Testbed({ options, host, signal, probes, quire, connection, cluster, folder, deaths });
      if (testbed.conditions.fileSystem === MEMORY_FILE_SYSTEM) {
        host.warn(
          "The brokers' data is in memory (tmpfs), where a sync takes no time. " +
            "To measure a disk, name a folder on it with --data.",
        );
      }
      return testbed;
    } catch (thrown) {
      await killAndRemove(cluster, folder);
      probes.close();
      throw thrown;
    }
  }

  /** The cluster that the benchmark has started. Available only if `ownsCluster` is true. */
  get cluster(): LocalCluster {
    assert(this.#cluster !== undefined, "a benchmark that stops brokers has its own cluster");
    return this.#cluster;
  }

  get ownsCluster(): boolean {
    return this.#cluster !== undefined;
  }

  /**
   * The free space on the disk of the benchmark's own brokers. Undefined if the benchmark measures a running cluster.
   */
  get freeBytes(): number | undefined {
    return this.#folder === undefined ? undefined : freeBytesOf(statfsSync(this.#folder));
  }

  /**
   * Checks that the brokers of the benchmark have enough disk space for its records. A running cluster is not checked.
   *
   * @param bytes size of the records
   * @throws QuireError DISK_FULL
   */
  checkFreeSpace(bytes: number, replicas = DEFAULT_REPLICAS): void {
    if (this.#folder === undefined) return;
    checkFreeSpace({
      bytes,
      copies: Math.min(replicas, this.options.cluster),
      freeBytes: this.freeBytes ?? 0,
      folder: dirname(this.#folder),
    });
  }

  dataFolder(nodeId: number): string {
    return join(this.#folder ?? "", `broker-${nodeId}`);
  }

  get target(): Target {
    return { connection: this.#connection, topic: this.topic.name };
  }

  async createTopic(options: CreateTopicOptions): Promise<void> {
    this.#hasTopic = true;
    await this.topic.create({ ...options, signal: this.signal });
    // Without this wait, the first records could be delayed by an election.
    if (this.#cluster !== undefined) await this.untilComplete();
  }

  /** Resolves when all brokers of the benchmark have joined the cluster and every replica is complete. */
  async untilComplete(): Promise<void> {
    await this.host.untilComplete(this.cluster.addresses, {
      brokers: this.options.cluster,
      timeoutMs: COMPLETE_TIMEOUT_MS,
      signal: this.signal,
    });
  }

  /** Returns the offset after the last record of each partition. */
  async endOffsets(): Promise<Record<number, number>> {
    return Object.fromEntries(await this.topic.offsets("latest", { signal: this.signal }));
  }

  /**
   * Returns the end offsets after they have stopped changing, or after `UNCHANGED_TIMEOUT_MS`. Records that were sent
   * without waiting for a quorum may be committed after their producer has stopped.
   */
  async finalEndOffsets(): Promise<Record<number, number>> {
    let ends = await this.endOffsets();
    for (
      let unchangedMs = 0, elapsedMs = 0;
      unchangedMs < UNCHANGED_MS && elapsedMs < UNCHANGED_TIMEOUT_MS;
      elapsedMs += CHECK_MS
    ) {
      await this.wait(CHECK_MS);
      const now = await this.endOffsets();
      unchangedMs = Object.entries(now).every(([partition, end]) => ends[Number(partition)] === end)
        ? unchangedMs + CHECK_MS
        : 0;
      ends = now;
    }
    return ends;
  }

  /** @throws the signal's reason if the benchmark is interrupted */
  async wait(ms: number): Promise<void> {
    this.signal.throwIfAborted();
    await pause(systemClock, ms, this.signal);
    this.signal.throwIfAborted();
  }

  nameWorker(pid: number, name: string): void {
    this.#workerNames.set(pid, name);
  }

  /** Returns the names of the benchmark's running brokers and of its workers, by process id. */
  processNames(): ReadonlyMap<number, string> {
    const brokers = (this.#cluster?.brokers ?? [])
      .filter((broker) => broker.isRunning)
      .map((broker) => [broker.pid, `broker ${broker.nodeId}`] as const);
    return new Map([...brokers, ...this.#workerNames]);
  }

  /** Kills the previous load, and makes `load` the one that is killed when the benchmark ends. */
  use(load: Load): void {
    this.#load?.kill();
    this.#load = load;
    this.#workerNames.clear();
    if (this.signal.aborted) load.kill();
    this.signal.addEventListener("abort", () => load.kill(), { once: true });
  }

  async startProfiles(): Promise<void> {
    if (this.options.profile !== undefined) await this.probes.startProfiles();
  }

  /** Writes a CPU profile for each process, if `--profile` is set. @param phase part of the file names */
  async saveProfiles(phase: string): Promise<void> {
    const { profile } = this.options;
    if (profile === undefined) return;
    const names = this.processNames();
    await this.probes.saveProfiles((pid) =>
      resolve(profile, `${`${names.get(pid) ?? `process ${pid}`} ${phase}`.replaceAll(" ", "-")}.cpuprofile`),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#load?.kill();
    if (this.#cluster === undefined && this.#hasTopic) {
      await this.topic.delete().catch((thrown: unknown) => {
        if (!(thrown instanceof QuireError) || thrown.reason !== "TOPIC_NOT_FOUND")
          this.host.warn(`The benchmark's topic ${this.topic.name} could not be deleted: ${String(thrown)}`);
      });
    }
    await this.quire.close({ timeoutMs: CLOSE_TIMEOUT_MS });
    await killAndRemove(this.#cluster, this.#folder);
    this.probes.close();
  }
}

/** @throws QuireError INVALID_FIELD */
function createProfileFolder(folder: string): void {
  try {
    mkdirSync(folder, { recursive: true });
    accessSync(folder, constants.W_OK);
  } catch (cause) {
    throw new QuireError(
      "INVALID_FIELD",
      `--profile ${folder} is not a folder with write permission: ${String(cause)}`,
      { cause },
    );
  }
}

/** Kills the brokers and removes their data. A clean stop is not needed, because the data is not used again. */
async function killAndRemove(cluster: LocalCluster | undefined, folder: string | undefined): Promise<void> {
  for (const broker of cluster?.brokers ?? []) broker.signal("SIGKILL");
  await Promise.all((cluster?.brokers ?? []).map((broker) => broker.gone()));
  if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
}
