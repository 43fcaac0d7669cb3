import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import type { AddressByProtocol } from "../../base/cluster/listener-addresses.ts";
import { systemClock } from "../../base/system-ports.ts";
import { BrokerProcess } from "./broker-process.ts";
import { checkPorts, freePorts } from "./free-ports.ts";
import { PORT_DISTANCE } from "./port-base.ts";

export interface LocalClusterOptions {
  /** The folder for the data folder and the log file of each broker. */
  readonly folder: string;
  readonly brokers: number;
  /**
   * The first port for clients. The ports for brokers are 100 higher, and those for HTTP 100 lower. Default: any free
   * ports.
   */
  readonly portBase?: number;
  /**
   * Whether the brokers serve their console, metrics and probes. Default: false, unless `flags` contain
   * `--http-listen`.
   */
  readonly http?: boolean;
  /**
   * The listeners that are on, by the beginning of their flag `--NAME-listen`: the first port of each, or `free` for
   * any free ports. Default: none.
   */
  readonly listenerPortBases?: Readonly<Record<string, number | "free">>;
  /** Further flags of `quire server`, for every broker. */
  readonly flags?: readonly string[];
  /** Further flags for one broker. */
  readonly flagsOf?: (nodeId: number) => readonly string[];
  /** The path of Node. Default: that of this process. */
  readonly node?: string | undefined;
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
    const listeners = await chooseListenerPorts(options.listenerPortBases ?? {}, options.brokers);
    const ports = (await choosePorts(options)).map((one, at) => ({ ...one, listeners: listeners[at] ?? {} }));
    const peers = ports.map(({ peer }, at) => `${at + 1}@127.0.0.1:${peer}`).join(",");
    const cluster = new LocalCluster(options);
    for (const one of ports) cluster.#add(one, ["--peers", peers]);
    // Empty folders mean a new cluster here, even if a broker that had joined the last one still runs. An older program
    // may not know the flag.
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

  /** Returns the addresses for the clients of a protocol, `host:port`. Empty unless `listenerPortBases` names it. */
  listenerAddresses(protocol: string): readonly string[] {
    return this.#ports.flatMap(({ listeners }) => listeners[protocol] ?? []);
  }

  /** Returns the addresses of one broker's listeners, in the order of `listenerPortBases`. */
  listenersOf(nodeId: number): AddressByProtocol {
    return this.#ports[nodeId - 1]?.listeners ?? {};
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

  /**
   * Starts another broker with the next node id and free ports, and resolves when it has joined and listens for
   * clients.
   */
  async join(): Promise<BrokerProcess> {
    const [client = 0, peer = 0] = await freePorts(2);
    const anyPorts = Object.fromEntries(Object.keys(this.listenersOf(1)).map((name) => [name, "free" as const]));
    const [listeners = {}] = await chooseListenerPorts(anyPorts, 1);
    const broker = this.#add({ client, peer, http: undefined, listeners }, [
      "--join",
      this.#ports.map((other) => `127.0.0.1:${other.peer}`).join(","),
    ]);
    await broker.start();
    return broker;
  }

  /** @param clusterFlags the flags with which the broker finds its cluster */
  #add(ports: Ports, clusterFlags: readonly string[]): BrokerProcess {
    const { folder, flags = [], flagsOf, node, nodeArguments, program, onLine, onDeath } = this.#options;
    const { client, peer, http, listeners } = ports;
    const nodeId = this.#brokers.length + 1;
    const given = [...flags, ...(flagsOf?.(nodeId) ?? [])];
    const others = (): BrokerProcess[] => this.#brokers.filter((other) => other !== broker);
    const broker: BrokerProcess = new BrokerProcess({
      nodeId,
      address: `127.0.0.1:${client}`,
      logFile: join(folder, `broker-${nodeId}.log`),
      flags: [
        ...["--node-id", String(nodeId), "--data-folder", join(folder, `broker-${nodeId}`), ...clusterFlags],
        ...["--listen", `127.0.0.1:${client}`, "--peer-listen", `127.0.0.1:${peer}`, "--log-format", "json"],
        ...(given.includes("--http-listen") ? [] : ["--http-listen", http === undefined ? "off" : `127.0.0.1:${http}`]),
        ...Object.entries(listeners).flatMap(([name, address]) => [`--${name}-listen`, address]),
        ...given,
      ],
      node,
      brokersOnMachine: Math.max(this.#options.brokers, nodeId),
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
  readonly listeners: AddressByProtocol;
}

/** Returns the addresses of the listeners of each broker. */
async function chooseListenerPorts(
  portBases: NonNullable<LocalClusterOptions["listenerPortBases"]>,
  brokers: number,
): Promise<AddressByProtocol[]> {
  const addresses = Array.from({ length: brokers }, (): Record<string, string> => ({}));
  for (const [name, portBase] of Object.entries(portBases)) {
    const ports = portBase === "free" ? await freePorts(brokers) : addresses.map((_, at) => portBase + at);
    if (portBase !== "free") await checkPorts(ports, portBase, `--${name}-port-base`);
    for (const [at, ofBroker] of addresses.entries()) ofBroker[name] = `127.0.0.1:${ports[at]}`;
  }
  return addresses;
}

async function choosePorts({
  brokers,
  portBase,
  http = false,
}: LocalClusterOptions): Promise<Omit<Ports, "listeners">[]> {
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

const CHECK_MS = 500;
let isWatching = false;

/**
 * If npm started this process, sends SIGTERM to this process when its parent process has ended. npm forwards SIGINT and
 * SIGTERM, but npm may also be killed, and then forwards nothing. Besides, npm starts commands through a shell, which
 * does not forward signals. Scripts such as `npm start` replace this shell with `exec`, but `npx quire dev` does not.
 */
export function endWithNpm(parentOfThis: () => number = () => process.ppid): void {
  if (isWatching || process.env["npm_lifecycle_event"] === undefined) return;
  isWatching = true;
  const parent = parentOfThis();
  const timer = systemClock.every(CHECK_MS, () => {
    if (parentOfThis() === parent) return;
    timer.cancel();
    process.kill(process.pid, "SIGTERM");
  });
}
