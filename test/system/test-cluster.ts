import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { type ConnectOptions, connect, type Quire } from "quiremq";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import type { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { LocalCluster } from "../../src/tools/local-cluster/local-cluster.ts";
import type { LogLine } from "../support/in-process-broker.ts";
import type { ClusterOptions } from "../support/in-process-cluster.ts";
import { WAIT_MS_MAX, until as waitUntil } from "../support/until.ts";

/** Waits until `condition` returns true. @throws Error with `what` after a time limit */
export const until = (what: string, condition: () => boolean | Promise<boolean>): Promise<void> =>
  waitUntil(condition, what);

/**
 * Real broker processes with free ports on the loopback interface, and a folder that is removed after the test. Each
 * start costs about a second of CPU time, so tests that need no signal use `InProcessCluster` or the in-memory cluster.
 */
export class TestCluster implements AsyncDisposable {
  readonly folder: string;
  readonly #local: LocalCluster;
  readonly #clients: Quire[] = [];

  private constructor(folder: string, local: LocalCluster) {
    this.folder = folder;
    this.#local = local;
  }

  static async start({
    brokers = 3,
    flags = [],
    flagsOf = () => [],
    http = false,
    kafka = false,
  }: ClusterOptions = {}): Promise<TestCluster> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
    return new TestCluster(
      folder,
      await LocalCluster.start({
        folder,
        brokers,
        flags,
        flagsOf,
        http,
        ...(kafka && { listenerPortBases: { kafka: "free" } }),
      }),
    );
  }

  get addresses(): string[] {
    return this.brokers.map((broker) => broker.address);
  }

  /** The addresses of the founders' consoles and metrics. Empty without `http`. */
  get httpAddresses(): readonly string[] {
    return this.#local.httpAddresses;
  }

  /** The addresses for Kafka's clients, in the order of the node ids. Empty without `kafka`. */
  get kafkaAddresses(): readonly string[] {
    return this.#local.listenerAddresses("kafka");
  }

  /** The founders, then the brokers that joined later. */
  get brokers(): readonly BrokerProcess[] {
    return this.#local.brokers;
  }

  broker(nodeId: number): BrokerProcess {
    return this.#local.broker(nodeId);
  }

  /** Starts another broker, which joins the cluster with the next node id. */
  join(): Promise<BrokerProcess> {
    return this.#local.join();
  }

  /** Returns the log of a broker since its last start. */
  logOf(nodeId: number): LogLine[] {
    const lines = fs.readFileSync(this.broker(nodeId).logFile, "utf8").split("\n");
    return lines
      .filter((line) => line.startsWith("{") && line.endsWith("}"))
      .map((line) => JSON.parse(line) as LogLine);
  }

  dataFolder(nodeId: number): string {
    return path.join(this.folder, `broker-${nodeId}`);
  }

  /** Waits until the cluster has this number of brokers, and all replicas are complete. */
  untilComplete(brokers = 3): Promise<void> {
    return untilClusterComplete(this.addresses, { brokers, timeoutMs: WAIT_MS_MAX });
  }

  /** Kills a broker and waits for the end of its process. */
  async kill(nodeId: number): Promise<void> {
    this.broker(nodeId).signal("SIGKILL");
    await this.broker(nodeId).gone();
  }

  /** Creates a client that is closed with the cluster. */
  async connect(options: Omit<ConnectOptions, "brokers"> = {}): Promise<Quire> {
    const quire = await connect({ brokers: this.addresses, ...options });
    this.#clients.push(quire);
    return quire;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#clients.map((quire) => quire.close({ timeoutMs: 1_000 })));
    for (const broker of this.brokers) broker.signal("SIGKILL");
    await Promise.all(this.brokers.map((broker) => broker.gone()));
    fs.rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Returns the present and the highest resident memory of a process. */
export function memoryOf(pid: number): { residentBytes: number; peakBytes: number } {
  const status = fs.readFileSync(`/proc/${pid}/status`, "utf8");
  const bytes = (name: string): number => Number(new RegExp(`${name}:\\s+(\\d+) kB`).exec(status)?.[1] ?? 0) * 1024;
  return { residentBytes: bytes("VmRSS"), peakBytes: bytes("VmHWM") };
}
