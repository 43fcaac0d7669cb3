import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Quire } from "../../src/client/index.ts";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { InProcessBroker, type LogLine } from "../support/in-process-broker.ts";

export const NODE_IDS = [1, 2, 3] as const;

interface MixedClusterOptions {
  readonly releaseHasHttp?: boolean;
  /** Further flags of a broker, which both versions must know. */
  readonly flagsOf?: (nodeId: number, folder: string) => readonly string[];
}

/**
 * Three brokers on loopback, each of which runs the released version in a process of its own, or this version in the
 * test's process.
 */
export class MixedCluster implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  readonly #ports: readonly number[];
  /** The main file of the released version. */
  readonly #releasedProgram: string;
  readonly #options: MixedClusterOptions;
  readonly #running = new Map<number, BrokerProcess | InProcessBroker>();

  constructor(ports: readonly number[], releasedProgram: string, options: MixedClusterOptions = {}) {
    this.#ports = ports;
    this.#releasedProgram = releasedProgram;
    this.#options = options;
  }

  get addresses(): string[] {
    return NODE_IDS.map((nodeId) => this.#address(nodeId));
  }

  /** Starts a broker, after its previous run has stopped. */
  async run(nodeId: number, version: "released" | "this"): Promise<void> {
    await this.stop(nodeId);
    const peers = NODE_IDS.map((id) => `${id}@${this.#peerAddress(id)}`).join(",");
    const options = {
      nodeId,
      address: this.#address(nodeId),
      flags: [
        ...["--node-id", String(nodeId), "--data-folder", join(this.folder, `broker-${nodeId}`), "--peers", peers],
        ...["--listen", this.#address(nodeId), "--peer-listen", this.#peerAddress(nodeId), "--log-format", "json"],
        ...(version === "this" || this.#options.releaseHasHttp ? ["--http-listen", "off"] : []),
        ...(this.#options.flagsOf?.(nodeId, this.folder) ?? []),
      ],
    };
    const logFile = join(this.folder, `broker-${nodeId}.log`);
    const broker =
      version === "this"
        ? new InProcessBroker(options)
        : new BrokerProcess({ ...options, logFile, program: this.#releasedProgram });
    this.#running.set(nodeId, broker);
    await broker.start();
  }

  /** Returns the logs of the brokers that run this version, since their last starts. */
  get log(): LogLine[] {
    return [...this.#running.values()].flatMap((broker) => (broker instanceof InProcessBroker ? broker.log : []));
  }

  async stop(nodeId: number): Promise<void> {
    await this.#running.get(nodeId)?.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((broker) => broker.stop()));
    rmSync(this.folder, { recursive: true, force: true });
  }

  #address(nodeId: number): string {
    return `127.0.0.1:${this.#ports[nodeId - 1]}`;
  }

  #peerAddress(nodeId: number): string {
    return `127.0.0.1:${this.#ports[nodeId + 2]}`;
  }
}

/** Every broker is up, and no replica is known to lack anything. */
export const isWhole = async (quire: Quire): Promise<boolean> => {
  const { brokers, leaderlessPartitions, underReplicatedPartitions, controllerNodeId } = await quire.cluster({
    timeoutMs: 5_000,
  });
  return (
    brokers.filter(({ alive }) => alive).length === NODE_IDS.length &&
    leaderlessPartitions + underReplicatedPartitions === 0 &&
    controllerNodeId !== 0
  );
};
