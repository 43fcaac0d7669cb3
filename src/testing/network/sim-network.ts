import type { ChannelOptions } from "@grpc/grpc-js";
import { hostOf } from "../../base/address.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { BrokerPorts } from "../../node/broker-ports.ts";
import type { ByteSocket, ListeningPort, ListenOptions } from "../../server/listener/socket-port.ts";
import { PLAINTEXT } from "../../wire/tls/connection-security.ts";
import type { Channel } from "../../wire/transport.ts";
import type { RandomStream } from "../kernel/random-stream.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import type { Timeline } from "../kernel/timeline.ts";
import type { ClientCall } from "./client-call.ts";
import { Endpoint, type EndpointOwner } from "./endpoint.ts";
import { Link, NetworkContext, type NetworkOptions } from "./link.ts";
import { MessageFaults } from "./message-faults.ts";
import type { ServerCall } from "./server-call.ts";
import { type ChannelNetwork, SimChannel } from "./sim-channel.ts";
import { SimNetworkFaults } from "./sim-network-faults.ts";
import { type Acceptor, type ServerNetwork, SimServer } from "./sim-server.ts";
import { SimSocket, SOCKET_OWNER, type SocketNetwork } from "./sim-socket.ts";

export const defaultNetwork: NetworkOptions = {
  latencyMs: { min: 0.1, max: 0.6 },
  bytesPerMs: 100_000,
  windowBytes: limits.flowControlWindowBytes,
  resetStalledAfterMs: { min: 5_000, max: 60_000 },
  endSeenAfterMs: { min: 0.1, max: 5 },
};

/** The network ports of a simulated process. */
export interface NetworkPorts extends Pick<BrokerPorts, "dial" | "createServer" | "listenSockets" | "freeAddress"> {
  /** Like `connect` of node:net. */
  readonly connectSocket: (address: string) => ByteSocket;
}

/** The network's view of a machine. */
interface Host {
  readonly name: string;
  /** Without power, a machine does not even refuse connections. */
  isOn: boolean;
  nextPort: number;
  /** The connections that were open when the machine lost power. */
  gone: Endpoint[];
}

interface ProcessConnections {
  readonly endpoints: Set<Endpoint>;
  /** Answers to clients that wait until the paused process accepts their connection. */
  readonly connecting: Set<(result: string) => void>;
}

const FIRST_FREE_PORT = 40_000;
/**
 * A connection to a machine without power is tried again, each time after twice the time, and fails in the end, as with
 * TCP and grpc-js.
 */
const SYN_RETRY_MS = 1_000;
const SYN_RETRY_MS_MAX = 16_000;

/** A network between simulated machines. */
export class SimNetwork implements ChannelNetwork, ServerNetwork {
  readonly faults: SimNetworkFaults;
  readonly random: RandomStream;
  readonly windowBytes: number;
  readonly #context: NetworkContext;
  readonly #messages: MessageFaults;
  readonly #hosts = new Map<string, Host>();
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #listeners = new Map<string, Acceptor>();
  /** The connections of live processes. */
  readonly #processes = new Map<SimProcess, ProcessConnections>();

  /** `random` must have no other user. */
  constructor(world: Timeline, random: RandomStream, options: Partial<NetworkOptions> = {}) {
    this.random = random;
    this.#context = new NetworkContext(world, random, { ...defaultNetwork, ...options });
    this.windowBytes = this.#context.options.windowBytes;
    this.#messages = new MessageFaults(this.#context);
    this.faults = new SimNetworkFaults(this, this.#context, this.#messages);
  }

  /** Returns the ports of a process; call it once for each process. Its machine is on from then on. */
  portsOf(process: SimProcess): NetworkPorts {
    const host = this.#host(process.name);
    host.isOn = true;
    for (const endpoint of host.gone.splice(0)) endpoint.machineRestarted();
    this.#processes.set(process, { endpoints: new Set(), connecting: new Set() });
    process.onDeath((death) => this.#died(process, host, death));
    return {
      dial: (address, options) => new SimChannel(process, this, address, options) as unknown as Channel,
      createServer: (options: ChannelOptions) => new SimServer(process, this, options),
      listenSockets: async (options) => listenSimSockets(process, this, options),
      connectSocket: (address) => SimSocket.connect(process, this, address),
      freeAddress: async (setting, address) => this.#freeAddress(process, setting, address),
    };
  }

  link(from: string, to: string): Link {
    const ofHost = this.#links.getOrInsertComputed(from, () => new Map());
    return ofHost.getOrInsertComputed(to, () => new Link(from, to, this.#context));
  }

  *links(): Iterable<Link> {
    for (const ofHost of this.#links.values()) yield* ofHost.values();
  }

  /**
   * Resets all connections between two hosts and returns their number. The two sides notice it at different times, and
   * messages on their way are lost.
   */
  resetConnections(a: string, b: string): number {
    let count = 0;
    for (const [process, { endpoints }] of this.#processes) {
      if (process.name !== a && process.name !== b) continue;
      for (const endpoint of endpoints) {
        const other = endpoint.other?.process.name;
        if (other !== (process.name === a ? b : a)) continue;
        count += 1;
        endpoint.breakAfter(this.#context.draw(this.#context.options.endSeenAfterMs));
      }
    }
    return count / 2;
  }

  connect(process: SimProcess, address: string, owner: EndpointOwner, done: (result: Endpoint | string) => void): void {
    const to = hostOf(address);
    const there = this.link(process.name, to);
    const back = this.link(to, process.name);
    const answer = (result: Endpoint | string): void =>
      back.carry(true, "connected", () => process.deliver(() => done(result)), process.kernel);
    const ask = (retryAfterMs: number): void =>
      there.carry(false, "connect", () => {
        const server = this.#listeners.get(address);
        if (server === undefined) {
          if (this.#hosts.get(to)?.isOn === true) answer(`connect ECONNREFUSED ${address}`);
          else if (retryAfterMs <= SYN_RETRY_MS_MAX)
            this.#context.world.after(retryAfterMs, "connect again", () => ask(2 * retryAfterMs), process.kernel);
          else answer(`connect ETIMEDOUT ${address}`);
          return;
        }
        const waiting = this.#connectionsOf(server.process).connecting;
        waiting.add(answer);
        server.process.deliver(() => {
          waiting.delete(answer);
          if (this.#listeners.get(address) === server) answer(this.#accept(process, owner, server, there, back));
          else answer(`connect ECONNREFUSED ${address}`);
        });
      });
    process.performEffect(() => ask(SYN_RETRY_MS));
  }

  listen(process: SimProcess, address: string, server: Acceptor): number {
    const bound = this.#bindable(process, address);
    this.#listeners.set(bound, server);
    return Number(bound.slice(bound.lastIndexOf(":") + 1));
  }

  unlisten(server: Acceptor): void {
    for (const [address, listening] of this.#listeners) if (listening === server) this.#listeners.delete(address);
  }

  callStarted(call: ServerCall): void {
    this.#messages.started(call);
  }

  callEnded(call: ServerCall): void {
    this.#messages.ended(call);
  }

  intercept(call: ClientCall, bytes: Buffer): boolean {
    return this.#messages.intercept(call, bytes);
  }

  #accept(client: SimProcess, owner: EndpointOwner, server: Acceptor, there: Link, back: Link): Endpoint {
    const clientSide = new Endpoint(client, this.#context, owner, this.#connectionsOf(client).endpoints);
    const serverSide = new Endpoint(
      server.process,
      this.#context,
      server,
      this.#connectionsOf(server.process).endpoints,
    );
    Endpoint.connect(this.#context, clientSide, serverSide, there, back);
    owner.onCreated?.(clientSide);
    server.accept(serverSide);
    // The client died before the answer.
    if (!client.isAlive) clientSide.died("kill");
    return clientSide;
  }

  #died(process: SimProcess, host: Host, death: "kill" | "power"): void {
    for (const [address, server] of this.#listeners) if (server.process === process) this.#listeners.delete(address);
    const { connecting, endpoints: open } = this.#connectionsOf(process);
    const endpoints = [...open];
    this.#processes.delete(process);
    this.#messages.forget(process);
    if (death === "power") {
      host.isOn = false;
      host.gone.push(...endpoints);
      // These clients get no answer and give up.
      for (const answer of connecting)
        this.#context.world.after(SYN_RETRY_MS_MAX, "connect timeout", () => answer("connect ETIMEDOUT"));
    } else for (const answer of connecting) answer("read ECONNRESET");
    for (const endpoint of endpoints) endpoint.died(death);
  }

  async #freeAddress(process: SimProcess, setting: string, address: string): Promise<string> {
    try {
      return this.#bindable(process, address);
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new QuireError(
        "INVALID_SETTING",
        `cannot listen at ${address}: ${why}; ` +
          `stop the process that listens there, or choose another address (${setting})`,
        {
          details: { setting, address },
          cause,
        },
      );
    }
  }

  /** Returns the address with its port. @throws Error like Node's if a server cannot listen there */
  #bindable(process: SimProcess, given: string): string {
    const address = given.replace(/^0\.0\.0\.0:/, `${process.name}:`);
    const name = hostOf(address);
    if (name !== process.name) throw new Error(`listen EADDRNOTAVAIL: address not available ${address}`);
    if (!address.endsWith(":0")) {
      if (this.#listeners.has(address)) throw new Error(`listen EADDRINUSE: address already in use ${address}`);
      return address;
    }
    const host = this.#host(name);
    host.nextPort += 1;
    return `${name}:${host.nextPort}`;
  }

  #connectionsOf(process: SimProcess): ProcessConnections {
    return this.#processes.get(process) ?? { endpoints: new Set(), connecting: new Set() };
  }

  #host(name: string): Host {
    return this.#hosts.getOrInsertComputed(name, () => ({ name, isOn: false, nextPort: FIRST_FREE_PORT, gone: [] }));
  }
}

/**
 * The adapter of `ListenSockets` for the simulated network, which has no TLS.
 *
 * @throws Error if the address is not available
 */
function listenSimSockets(
  process: SimProcess,
  network: ServerNetwork & SocketNetwork,
  { address, accept }: ListenOptions,
): ListeningPort {
  let accepted = 0;
  const server: Acceptor = {
    ...SOCKET_OWNER,
    process,
    accept(endpoint) {
      const host = endpoint.other?.process.name ?? "unknown";
      accepted += 1;
      accept(SimSocket.accept(network, endpoint), { host, address: `${host}:${accepted}`, security: PLAINTEXT });
    },
  };
  network.listen(process, address, server);
  return { close: () => network.unlisten(server) };
}
