import { join } from "node:path";
import { assert } from "../base/assert.js";
import { BrokerProcess } from "./broker-process.js";
import { endWithNpm } from "./end-with-npm.js";
import { checkPorts, freePorts } from "./free-ports.js";
import { PORT_DISTANCE } from "./port-base.js";

export interface LocalClusterOptions {
  /** The folder for the data folder and the log file of each broker. */
  readonly folder: string;
  readonly brokers: number;
  /** The first port for clients. The ports for brokers are 100 higher, and those for HTTP 100 lower. Default: any free ports. */
  readonly portBase?: number;
  /** Whether the brokers serve their console, metrics and probes. Default: false, unless `flags` contain `--http-listen`. */
  readonly http?: boolean;
  /** The first port for Kafka's clients, or `free` for any free ports. Default: the brokers do not listen for them. */
  readonly kafkaPortBase?: number | "free";
  /** Further flags of `quire server`, for every broker. */
  readonly flags?: readonly string[];
  /** Further flags for one broker. */
  readonly flagsOf?: (nodeId: number) => readonly string[];
  /** Arguments of Node itself, for every broker. */
  readonly nodeArguments?: readonly string[];
  /** The main file of the command line, for example of another build. Default: that of this one. */
  readonly program?: string;
  /** Called with each line that a broker prints. */
  readonly onLine?: (nodeId: number, line: string) => void;
  /** Called when a broker ends unexpectedly. */
  readonly onDeath?: (broker: BrokerProcess, how: string, others: readonly BrokerProcess[]) => void;
}

/** A cluster whose brokers are processes on this machine, connected through its loopback interface. */
export class LocalCluster {
  readonly #options: LocalClusterOptions;
  readonly #brokers: BrokerProcess[] = [];
  readonly #ports: Ports[] = [];

  private constructor(options: LocalClusterOptions) {
    this.#options = options;
  }

  /**
   * Starts all brokers, and resolves when each listens for clients. The brokers end together with this process.
   *
   * @throws QuireError if the required ports are not free, or if a broker does not start. All brokers are then stopped.
   */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    endWithNpm();
    const kafka = await chooseKafkaPorts(options.kafkaPortBase, options.brokers);
    const ports = (await choosePorts(options)).map((one, at) => ({ ...one, kafka: kafka[at] }));
    const peers = ports.map(({ peer }, at) => `${at + 1}@127.0.0.1:${peer}`).join(",");
    const cluster = new LocalCluster(options);
    for (const one of ports) cluster.#add(one, ["--peers", peers]);
    // Empty folders mean a new cluster here, even if a broker that had joined the last one still runs. An older program may not know the flag.
    const once = options.program === undefined ? ["--new-cluster", "true"] : [];
    try {
      // The first failure ends the wait, because the founders of a new cluster would wait for the missing one for ever.
      await Promise.all(cluster.brokers.map((broker) => broker.start(once)));
      return cluster;
    } catch (thrown) {
      await cluster.stop();
      throw thrown;
    }
  }

  /** The founders, then the brokers that joined later. */
  get brokers(): readonly BrokerProcess[] {
    return this.#brokers;
  }

  /** The addresses of the brokers' consoles, `host:port`. Empty without `http`. */
  get httpAddresses(): readonly string[] {
    return this.#ports.flatMap(({ http }) => (http === undefined ? [] : [`127.0.0.1:${http}`]));
  }

  /** The addresses for Kafka's clients, `host:port`. Empty without `kafkaPortBase`. */
  get kafkaAddresses(): readonly string[] {
    return this.#ports.flatMap(({ kafka }) => (kafka === undefined ? [] : [`127.0.0.1:${kafka}`]));
  }

  /** Addresses for clients, `host:port`. */
  get addresses(): string[] {
    return this.brokers.map((broker) => broker.address);
  }

  /** @param nodeId from 1 */
  broker(nodeId: number): BrokerProcess {
    const broker = this.brokers[nodeId - 1];
    assert(broker !== undefined, () => `a cluster of ${this.brokers.length} brokers has a broker ${nodeId}`);
    return broker;
  }

  /** Stops all brokers concurrently. Returns whether all of them ended without being killed. */
  async stop(): Promise<boolean> {
    const stopped = await Promise.all(this.brokers.map((broker) => broker.stop()));
    return stopped.every(Boolean);
  }

  /** Starts another broker with the next node id and free ports, and resolves when it has joined and listens for clients. */
  async join(): Promise<BrokerProcess> {
    const [client = 0, peer = 0] = await freePorts(2);
    const [kafka] = this.#options.kafkaPortBase === undefined ? [] : await freePorts(1);
    const broker = this.#add({ client, peer, http: undefined, kafka }, ["--join", this.#ports.map((other) => `127.0.0.1:${other.peer}`).join(",")]);
    await broker.start();
    return broker;
  }

  /** @param clusterFlags the flags with which the broker finds its cluster */
  #add(ports: Ports, clusterFlags: readonly string[]): BrokerProcess {
    const { folder, flags = [], flagsOf, nodeArguments, program, onLine, onDeath } = this.#options;
    const { client, peer, http, kafka } = ports;
    const nodeId = this.#brokers.length + 1;
    const others = (): BrokerProcess[] => this.#brokers.filter((other) => other !== broker);
    const broker: BrokerProcess = new BrokerProcess({
      nodeId,
      address: `127.0.0.1:${client}`,
      logFile: join(folder, `broker-${nodeId}.log`),
      flags: [
        ...["--node-id", String(nodeId), "--data-folder", join(folder, `broker-${nodeId}`), ...clusterFlags],
        ...["--listen", `127.0.0.1:${client}`, "--peer-listen", `127.0.0.1:${peer}`, "--log-format", "json"],
        ...(flags.includes("--http-listen") ? [] : ["--http-listen", http === undefined ? "off" : `127.0.0.1:${http}`]),
        ...(kafka === undefined ? [] : ["--kafka-listen", `127.0.0.1:${kafka}`]),
        ...flags,
        ...(flagsOf?.(nodeId) ?? []),
      ],
      ...(nodeArguments === undefined ? {} : { nodeArguments }),
      ...(program === undefined ? {} : { program }),
      onLine: (line) => onLine?.(nodeId, line),
      onDeath: (how) => onDeath?.(broker, how, others()),
    });
    this.#brokers.push(broker);
    this.#ports.push(ports);
    return broker;
  }
}

interface Ports {
  readonly client: number;
  readonly peer: number;
  readonly http: number | undefined;
  readonly kafka?: number | undefined;
}

async function chooseKafkaPorts(portBase: LocalClusterOptions["kafkaPortBase"], brokers: number): Promise<number[]> {
  if (portBase === undefined) return [];
  if (portBase === "free") return await freePorts(brokers);
  const ports = Array.from({ length: brokers }, (_, at) => portBase + at);
  await checkPorts(ports, portBase, "--kafka-port-base");
  return ports;
}

async function choosePorts({ brokers, portBase, http = false }: LocalClusterOptions): Promise<Ports[]> {
  const each = Array.from({ length: brokers }, (_, at) => at);
  if (portBase === undefined) {
    const free = await freePorts((http ? 3 : 2) * brokers);
    return each.map((at) => ({ client: free[at] ?? 0, peer: free[brokers + at] ?? 0, http: free[2 * brokers + at] }));
  }
  const ports = each.map((at) => ({
    client: portBase + at,
    peer: portBase + PORT_DISTANCE + at,
    http: http ? portBase - PORT_DISTANCE + at : undefined,
  }));
  const needed = ports.flatMap((one) => [one.client, one.peer, ...(one.http === undefined ? [] : [one.http])]);
  await checkPorts(needed, portBase);
  return ports;
}
