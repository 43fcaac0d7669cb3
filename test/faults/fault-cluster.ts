import { appendFileSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { cutPower, LoopDisk } from "./loop-disk.ts";
import { type Host, NamespaceNetwork } from "./namespace-network.ts";

const PORT = 9701;
const PEER_PORT = 9801;
const HTTP_PORT = 9601;
const PROTOCOL_PORTS = { kafka: 9092, amqp: 5672, mqtt: 1883, rocketmq: 8081 } as const;
const POLL_MS = 100;
/** After this time, a broker counts as lost for good. */
const READY_MS_MAX = 90_000;
export const RESERVE_BYTES = 32 * 1024 * 1024;
const CLOCK_SHIFT = join(import.meta.dirname, "clock-shift.ts");

export interface FaultClusterOptions {
  readonly folder: string;
  /** The number of founders. */
  readonly brokers: number;
  /** The number of further brokers, which join when a test starts them. Default: none. */
  readonly spares?: number;
  /** Whether the brokers also listen for the clients of other protocols. */
  readonly hasProtocols?: boolean;
  /** The program that can cut the power of a disk, if there is one. */
  readonly powerCutter: string | undefined;
  /** Called with each line of a broker's log, which then has the level `debug`. */
  readonly onDebugLine?: (nodeId: Host, line: string) => void;
}

/** A broker that has ended by itself. */
export interface Death {
  readonly nodeId: Host;
  readonly how: string;
}

/** Real brokers, each with a network and a disk of its own. */
export class FaultCluster {
  readonly network: NamespaceNetwork;
  readonly nodeIds: readonly Host[];
  readonly deaths: Death[] = [];
  readonly #options: FaultClusterOptions;
  readonly #disks = new Map<Host, LoopDisk>();
  readonly #brokers = new Map<Host, BrokerProcess>();

  private constructor(options: FaultClusterOptions, network: NamespaceNetwork, nodeIds: readonly Host[]) {
    this.#options = options;
    this.network = network;
    this.nodeIds = nodeIds;
    for (const nodeId of nodeIds) {
      this.#disks.set(nodeId, new LoopDisk(options.folder, `disk-${nodeId}`));
      this.#brokers.set(nodeId, this.#newBroker(nodeId));
    }
  }

  /** Creates the networks and disks, and starts the founders. @throws Error if the machine does not allow that */
  static async create(options: FaultClusterOptions): Promise<FaultCluster> {
    const nodeIds = Array.from({ length: options.brokers + (options.spares ?? 0) }, (_, at) => at + 1);
    const cluster = new FaultCluster(options, await NamespaceNetwork.create(nodeIds), nodeIds);
    for (const nodeId of nodeIds) {
      await writeFile(cluster.#clockFile(nodeId), "0");
      await cluster.disk(nodeId).format();
      await cluster.disk(nodeId).mount();
    }
    await cluster.start(nodeIds.slice(0, options.brokers));
    return cluster;
  }

  get addresses(): string[] {
    return this.nodeIds.map((nodeId) => this.broker(nodeId).address);
  }

  addressesOf(protocol: "grpc" | keyof typeof PROTOCOL_PORTS): string[] {
    const port = protocol === "grpc" ? PORT : PROTOCOL_PORTS[protocol];
    return this.nodeIds.map((nodeId) => `${this.network.address(nodeId)}:${port}`);
  }

  get canCutPower(): boolean {
    return this.#options.powerCutter !== undefined;
  }

  broker(nodeId: Host): BrokerProcess {
    return present(this.#brokers.get(nodeId), nodeId);
  }

  disk(nodeId: Host): LoopDisk {
    return present(this.#disks.get(nodeId), nodeId);
  }

  dataFolder(nodeId: Host): string {
    return join(this.disk(nodeId).folder, "data");
  }

  /** The ids of a running broker's process and of the processes of its databases. */
  pids(nodeId: Host): number[] {
    const { pid } = this.broker(nodeId);
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
    return [pid, ...children.map(Number)];
  }

  /** Returns a function that returns what the broker has logged since this call. */
  watchLog(nodeId: Host): () => string {
    const read = (): string => readFileSync(this.#logFile(nodeId), "utf8");
    const { length } = read();
    return () => read().slice(length);
  }

  /** Waits until `/readyz` of a broker succeeds. @throws Error with its last answer if it does not */
  async untilReady(nodeId: Host): Promise<void> {
    const url = `http://${this.network.address(nodeId)}:${HTTP_PORT}/readyz`;
    let answer = "";
    for (const endMs = performance.now() + READY_MS_MAX; performance.now() < endMs; await sleep(POLL_MS)) {
      const response = await fetch(url, { signal: AbortSignal.timeout(READY_MS_MAX) }).catch(String);
      answer = typeof response === "string" ? response : await response.text();
      if (typeof response !== "string" && response.ok) return;
    }
    throw new Error(`broker ${nodeId} is not ready after ${READY_MS_MAX / 1_000} s: ${answer}`);
  }

  others(...nodeIds: readonly Host[]): Host[] {
    return this.nodeIds.filter((nodeId) => !nodeIds.includes(nodeId));
  }

  /** Starts those of the brokers that are not running. */
  async start(nodeIds: readonly Host[]): Promise<void> {
    await Promise.all(
      nodeIds.map((nodeId) => (this.broker(nodeId).isRunning ? undefined : this.broker(nodeId).start())),
    );
  }

  /** Kills brokers at the same time. Resolves when they and the processes of their databases have ended. */
  async kill(nodeIds: readonly Host[]): Promise<void> {
    const pids = nodeIds.flatMap((nodeId) => (this.broker(nodeId).isRunning ? this.pids(nodeId) : []));
    for (const nodeId of nodeIds) this.broker(nodeId).signal("SIGKILL");
    await Promise.all(nodeIds.map((nodeId) => this.broker(nodeId).gone()));
    while (pids.some(mayHoldFiles)) await sleep(10);
  }

  /** Simulates a power loss of several machines: their network is silent, and their disks lose unsynced data. */
  async powerOff(nodeIds: readonly Host[]): Promise<void> {
    const { powerCutter } = this.#options;
    if (powerCutter === undefined) throw new Error("this machine cannot cut the power of a disk");
    const disks = nodeIds.map((nodeId) => this.disk(nodeId));
    // The disk and the network fail in random order.
    await Promise.all([cutPower(powerCutter, disks), ...nodeIds.map((nodeId) => this.network.unplug(nodeId))]);
    await this.kill(nodeIds);
    await Promise.all(disks.map((disk) => disk.unmount()));
  }

  /** Ends a power loss: mounts the disks again, connects the networks and starts the brokers. */
  async powerOn(nodeIds: readonly Host[]): Promise<void> {
    await Promise.all(
      nodeIds.map(async (nodeId) => {
        await this.disk(nodeId).check();
        await this.disk(nodeId).mount();
        await this.network.plug(nodeId);
      }),
    );
    await this.start(nodeIds);
  }

  /** Sets the difference between the wall clock of a running broker and that of the machine. */
  async shiftClock(nodeId: Host, shiftMs: number): Promise<void> {
    await writeFile(this.#clockFile(nodeId), String(shiftMs));
    this.broker(nodeId).signal("SIGUSR2");
  }

  #logFile(nodeId: Host): string {
    return join(this.#options.folder, `broker-${nodeId}.log`);
  }

  #clockFile(nodeId: Host): string {
    return join(this.#options.folder, `clock-${nodeId}`);
  }

  #newBroker(nodeId: Host): BrokerProcess {
    const at = (port: number): string => `${this.network.address(nodeId)}:${port}`;
    const peerAddress = (peer: Host): string => `${this.network.address(peer)}:${PEER_PORT}`;
    const founders = this.nodeIds.slice(0, this.#options.brokers);
    const clusterFlags = founders.includes(nodeId)
      ? ["--peers", founders.map((peer) => `${peer}@${peerAddress(peer)}`).join(",")]
      : ["--join", this.others(nodeId).map(peerAddress).join(",")];
    return new BrokerProcess({
      nodeId,
      address: at(PORT),
      logFile: join(this.#options.folder, `last-start-${nodeId}.log`),
      onLine: (line) => {
        appendFileSync(this.#logFile(nodeId), `${line}\n`);
        this.#options.onDebugLine?.(nodeId, line);
      },
      launcher: [...this.network.launcher(nodeId), "env", `FAULTS_CLOCK_FILE=${this.#clockFile(nodeId)}`],
      nodeArguments: ["--import", CLOCK_SHIFT],
      flags: [
        ...[
          "--node-id",
          String(nodeId),
          "--data-folder",
          join(this.#options.folder, `disk-${nodeId}`, "data"),
          ...clusterFlags,
        ],
        ...[
          "--listen",
          at(PORT),
          "--peer-listen",
          at(PEER_PORT),
          "--log-format",
          "json",
          "--disk-reserve-bytes",
          String(RESERVE_BYTES),
          "--http-listen",
          at(HTTP_PORT),
        ],
        ...Object.entries(this.#options.hasProtocols ? PROTOCOL_PORTS : {}).flatMap(([protocol, port]) => [
          `--${protocol}-listen`,
          at(port),
        ]),
        ...(this.#options.onDebugLine === undefined ? [] : ["--log-level", "debug"]),
      ],
      onDeath: (how) => this.deaths.push({ nodeId, how }),
    });
  }
}

function present<T>(value: T | undefined, nodeId: Host): T {
  if (value === undefined) throw new Error(`there is no broker ${nodeId}`);
  return value;
}

/** An orphan that has ended stays a zombie, because the first process of the namespace does not collect it. */
function mayHoldFiles(pid: number): boolean {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return !/^State:\sZ/m.test(status) || !/^Threads:\s1$/m.test(status);
  } catch {
    return false;
  }
}
