import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Quire } from "../../src/client/index.ts";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import type { ReleasedVersion } from "../support/released-version.ts";

export const NODE_IDS = [1, 2, 3] as const;

/** Returns further flags of a broker, which both versions must know. */
type FlagsOf = (nodeId: number, folder: string) => readonly string[];

/** Three broker processes on loopback, each of which runs the released version or this one. */
export class MixedCluster implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  readonly #ports: readonly number[];
  /** The main file of the released version. */
  readonly #releasedProgram: string;
  readonly #flagsOf: FlagsOf;
  readonly #running = new Map<number, BrokerProcess>();
  /** All that the brokers have printed. Each line begins with the node id. */
  output = "";

  constructor(ports: readonly number[], releasedProgram: string, flagsOf: FlagsOf = () => []) {
    this.#ports = ports;
    this.#releasedProgram = releasedProgram;
    this.#flagsOf = flagsOf;
  }

  get addresses(): string[] {
    return NODE_IDS.map((nodeId) => this.#address(nodeId));
  }

  /** Starts a broker, after its previous run has stopped. */
  async run(nodeId: number, version: "released" | "this" | ReleasedVersion): Promise<void> {
    await this.stop(nodeId);
    const broker = new BrokerProcess({
      nodeId,
      address: this.#address(nodeId),
      flags: this.flagsOf(nodeId),
      brokersOnMachine: NODE_IDS.length,
      logFile: join(this.folder, `broker-${nodeId}.log`),
      onLine: (line) => (this.output += `${nodeId}: ${line}\n`),
      ...(version !== "this" && { program: version === "released" ? this.#releasedProgram : version.program }),
    });
    this.#running.set(nodeId, broker);
    await broker.start();
  }

  flagsOf(nodeId: number): string[] {
    const peers = NODE_IDS.map((id) => `${id}@${this.#peerAddress(id)}`).join(",");
    return [
      ...["--node-id", String(nodeId), "--data-folder", this.dataFolderOf(nodeId), "--peers", peers],
      ...["--listen", this.#address(nodeId), "--peer-listen", this.#peerAddress(nodeId)],
      ...["--log-format", "json", "--http-listen", "off"],
      ...this.#flagsOf(nodeId, this.folder),
    ];
  }

  dataFolderOf(nodeId: number): string {
    return join(this.folder, `broker-${nodeId}`);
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
