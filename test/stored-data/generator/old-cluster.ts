import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { ConnectOptions, Quire } from "../../../src/client/index.ts";
import { BrokerProcess } from "../../../src/tools/local-cluster/broker-process.ts";
import { installedCommit, type ReleasedVersion } from "../../support/released-version.ts";
import { runQuire } from "../../support/run-quire.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { type Addresses, addressFlags, freeAddresses } from "../addresses.ts";
import type { Site } from "../kinds/kind.ts";
import { PRODUCERS_KEPT } from "../kinds/producers.ts";
import { dataFolderOf, type Expected, STORE_FOLDER } from "../sample.ts";
import type { Stage } from "./histories.ts";

const FOUNDERS = [1, 2, 3];
const NODE_IDS_MAX = 5;

const hasLogins = ({ level, onlyRaises }: Stage): boolean => level >= 5 && !onlyRaises;

/** A program gets those that it knows. */
const FLAGS = {
  "log-format": "json",
  "http-listen": "off",
  "retention-check-ms": "250ms",
  // A busy machine must cause no election.
  "timing-election-timeout-ms": "15s",
  "timing-heartbeat-ms": "500ms",
  "balance-new-brokers": "false",
  // LevelDB compresses each broker's small logs in another way, so they would triple the size of a sample.
  "disk-small-log-bytes-max": "3KiB",
  "producers-per-partition-max": String(PRODUCERS_KEPT),
  "tiering-upload-after-ms": "100ms",
};

/** Broker processes of earlier commits. They run in the folder of the sample, so that they store no absolute path. */
export class OldCluster {
  readonly #folder: string;
  readonly #logFolder: string;
  readonly #addresses: readonly Addresses[];
  readonly #brokers = new Map<number, BrokerProcess | undefined>(FOUNDERS.map((nodeId) => [nodeId, undefined]));
  #running: { stage: Stage; version: ReleasedVersion; help: string } | undefined;
  #quire: Quire | undefined;

  private constructor(folder: string, logFolder: string, addresses: readonly Addresses[]) {
    this.#folder = folder;
    this.#logFolder = logFolder;
    this.#addresses = addresses;
  }

  static async create({ folder, logFolder }: { folder: string; logFolder: string }): Promise<OldCluster> {
    const addresses: Addresses[] = [];
    while (addresses.length < NODE_IDS_MAX) addresses.push(await freeAddresses());
    return new OldCluster(folder, logFolder, addresses);
  }

  get brokers(): Expected["brokers"] {
    return [...this.#brokers.keys()].map((nodeId) => ({ nodeId, peerAddress: this.#addressesOf(nodeId).peer }));
  }

  get site(): Site {
    return { ...this.#addressesOf(1), quire: this.#client, connect: (options) => this.#connect(options) };
  }

  get #client(): Quire {
    return this.#quire ?? assert.fail("the cluster is stopped");
  }

  get #program() {
    return this.#running ?? assert.fail("the cluster is stopped");
  }

  /** Starts all brokers, and raises the feature level to that of the stage. */
  async start(stage: Stage): Promise<void> {
    const version = installedCommit(stage.commit);
    const { stdout: help } = await runQuire(["server", "--help"], version);
    this.#running = { stage, version, help };
    await Promise.all(this.#brokers.keys().map((nodeId) => this.#start(nodeId)));
    this.#quire = await this.#connect();
    await this.#untilWhole();
    // Release 0.1.0 reports no level.
    const levelOf = async (): Promise<number> => (await this.#client.cluster()).featureLevel ?? 1;
    if ((await levelOf()) < stage.level) await this.run("cluster", "upgrade");
    await until(async () => (await levelOf()) === stage.level);
  }

  async join(nodeId: number): Promise<void> {
    await this.#start(nodeId);
    await this.#untilWhole();
  }

  /** Moves the replicas of a broker to the others. The broker then ends by itself. */
  async remove(nodeId: number): Promise<void> {
    await this.run("broker", "remove", String(nodeId));
    await this.#brokers.get(nodeId)?.stop();
    this.#brokers.delete(nodeId);
    await this.#untilWhole();
  }

  async run(...args: string[]): Promise<void> {
    const { program } = this.#program.version;
    const { stdout: help } = await runQuire([...args, "--help"], { program });
    const line = [...args, ...(help.includes("--yes") ? ["--yes"] : []), "--brokers", this.#addressesOf(1).grpc];
    const { code, stdout, stderr } = await runQuire(line, { program, folder: this.#folder });
    assert.equal(code, 0, `${args.join(" ")}: ${stdout}${stderr}`);
  }

  untilParked(topic: string): Promise<void> {
    return until(async () => (await this.#client.statistics().partitions(topic)).every(({ parked }) => parked));
  }

  async stop(): Promise<void> {
    await this.#quire?.close();
    const areClean = await Promise.all(this.#brokers.values().map((broker) => broker?.stop()));
    assert.ok(areClean.every(Boolean), "all brokers have stopped cleanly");
  }

  /** Kills all brokers but the first, which stops cleanly. The client's work stays unfinished. */
  async crash(): Promise<void> {
    await this.#untilWhole();
    const [first, ...others] = this.#brokers.values();
    for (const broker of others) broker?.signal("SIGKILL");
    await Promise.all(others.map((broker) => broker?.gone()));
    assert.ok(await first?.stop(), "the first broker has stopped cleanly");
  }

  /** Ends the brokers that a failure has left running. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const broker of this.#brokers.values()) broker?.signal("SIGKILL");
    await Promise.all(this.#brokers.values().map((broker) => broker?.gone()));
  }

  async #start(nodeId: number): Promise<void> {
    const { stage, version, help } = this.#program;
    const addresses = this.#addressesOf(nodeId);
    const founders = FOUNDERS.map((id) => `${id}@${this.#addressesOf(id).peer}`).join();
    const flags = {
      ...FLAGS,
      "node-id": String(nodeId),
      "data-folder": dataFolderOf(nodeId),
      ...(FOUNDERS.includes(nodeId) ? { peers: founders } : { join: this.#addressesOf(1).peer }),
      ...addressFlags(addresses),
      ...(hasLogins(stage) && { "auth-mode": "optional", "auth-allow-plaintext": "true" }),
      "tiering-store": STORE_FOLDER,
      ...stage.flags,
    };
    const known = Object.entries(flags).filter(([name]) => help.includes(`--${name} `));
    const broker = new BrokerProcess({
      nodeId,
      address: addresses.grpc,
      flags: known.flatMap(([name, value]) => [`--${name}`, value]),
      launcher: ["env", "-C", this.#folder],
      program: version.program,
      logFile: join(this.#logFolder, `${stage.commit}-${nodeId}.log`),
    });
    this.#brokers.set(nodeId, broker);
    await broker.start();
  }

  async #connect(options: Omit<ConnectOptions, "brokers"> = {}): Promise<Quire> {
    const { stage, version } = this.#program;
    const client: typeof import("../../../src/client/index.ts") = await import(pathToFileURL(version.client).href);
    return await client.connect({
      brokers: [this.#addressesOf(1).grpc],
      requestTimeoutMs: WAIT_MS_MAX,
      deliveryTimeoutMs: WAIT_MS_MAX,
      ...(hasLogins(stage) && { allowPlaintext: true }),
      ...options,
    });
  }

  /** Waits until the cluster has all brokers, and all replicas are complete. */
  #untilWhole(): Promise<void> {
    const isWhole = async (): Promise<boolean> => {
      const { brokers, leaderlessPartitions, underReplicatedPartitions, incompleteReplicas } =
        await this.#client.cluster();
      const lacking = leaderlessPartitions + underReplicatedPartitions + (incompleteReplicas ?? 0);
      return brokers.filter(({ alive }) => alive).length === this.#brokers.size && lacking === 0;
    };
    return until(() => isWhole().catch(() => false), "the cluster is whole");
  }

  #addressesOf(nodeId: number): Addresses {
    return this.#addresses[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  }
}
