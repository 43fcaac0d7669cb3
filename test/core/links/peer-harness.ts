/** Brokers with real links on loopback, and a proxy that can stop all bytes between them. */
import net from "node:net";
import * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { type NodeId, nodeId } from "../../../src/base/ids.ts";
import { systemRandom } from "../../../src/base/system-ports.ts";
import type { Leadership } from "../../../src/core/cluster/view.ts";
import type { Callers } from "../../../src/core/links/callers.ts";
import { createPeerHandlers } from "../../../src/core/links/peer-handlers.ts";
import { type Admission, PeerNetwork } from "../../../src/core/links/peer-network.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { type PeerTiming, peerTimingOf } from "../../../src/core/links/peer-timing.ts";
import type { ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { TurnClock } from "../../support/turn-clock.ts";
import { until } from "../../support/until.ts";

export { until };

export const CLUSTER = "c1";
export const quickTiming: PeerTiming = {
  heartbeatMs: 20,
  bulkHeartbeatMs: 100,
  silentMs: 150,
  cutMs: 10_000,
  handshakeMs: 500,
  backoffMsMin: 10,
  backoffMsMax: 50,
};

export interface TestBroker {
  readonly node: NodeId;
  readonly address: string;
  readonly network: PeerNetwork;
  readonly clock: TurnClock;
  /** The events of the links in order, like `up 2 incarnation` and `down 2 why`. */
  readonly links: string[];
  readonly received: ReplicaEnvelope[];
  readonly leaderships: { readonly from: number; readonly full: boolean; readonly list: readonly Leadership[] }[];
  /** The last time that each peer sent. */
  readonly clocks: ReadonlyMap<NodeId, number>;
  /** The last feature level that each peer announced. */
  readonly featureLevels: ReadonlyMap<NodeId, number>;
  readonly warnings: string[];
  /** Closes the sockets without a message, like the death of a process. */
  kill(): Promise<void>;
}

export interface TestBrokerOptions {
  /** With this, the broker belongs to no cluster yet. */
  readonly callers?: Callers;
  readonly clusterId?: string;
  readonly incarnation?: string;
  /** The peer address in its Hello. The default is none, like in older releases. */
  readonly peerAddress?: string;
  readonly featureLevel?: number;
  readonly admission?: Partial<Admission>;
  readonly port?: number;
  readonly timing?: PeerTiming;
}

const brokers = new Set<TestBroker>();
/** Call it after each test. */
export async function killAll(): Promise<void> {
  for (const broker of brokers) await broker.kill();
}

export async function startBroker(id: number, options: TestBrokerOptions = {}): Promise<TestBroker> {
  const node = nodeId(id);
  const clock = new TurnClock();
  const links: string[] = [];
  const received: ReplicaEnvelope[] = [];
  const leaderships: TestBroker["leaderships"][number][] = [];
  const clocks = new Map<NodeId, number>();
  const featureLevels = new Map<NodeId, number>();
  const warnings: string[] = [];
  const network = new PeerNetwork({
    self: {
      nodeId: node,
      clusterId: CLUSTER,
      incarnation: `i${id}`,
      peerAddress: "",
      featureLevel: NEWEST_FEATURE_LEVEL,
      ...options,
    },
    events: {
      onMessage: (_from, envelope) => received.push(envelope),
      onPeerUp: (peer, incarnation, featureLevel) => {
        links.push(`up ${peer} ${incarnation}`);
        featureLevels.set(peer, featureLevel);
      },
      onPeerDown: (peer, why) => links.push(`down ${peer} ${why}`),
      onLeaderships: (from, _incarnation, list, full) => leaderships.push({ from, full, list }),
      onNote: () => {},
      onRemoved: () => links.push("removed"),
      onClock: (from, wallMs) => clocks.set(from, wallMs),
    },
    admission: { isRemoved: () => false, admitsUnknown: () => false, ...options.admission },
    dial,
    clock,
    random: systemRandom,
    logger: recordingLogger(warnings),
    timing: options.timing ?? peerTimingOf({ heartbeatMs: 100, electionTimeoutMs: 1_000 }),
  });
  const server = new GrpcServer(peerServerOptions);
  const refuse = (): never => {
    throw new QuireError("NOT_READY", "not under test");
  };
  server.addService(
    peerService,
    createPeerHandlers({
      formation: { onProbe: refuse, onFound: refuse },
      network: () => (options.callers === undefined ? network : undefined),
      ...(options.callers && { callers: options.callers }),
      admin: () => undefined,
      controllerPeerAddress: () => undefined,
      isMember: () => true,
      completeness: () => undefined,
      moves: () => undefined,
      statistics: () => undefined,
      peers: { forwardRegister: refuse },
    }),
  );
  const port = await listen(server, options.port ?? 0);
  const broker: TestBroker = {
    node,
    address: `127.0.0.1:${port}`,
    network,
    clock,
    links,
    received,
    leaderships,
    clocks,
    featureLevels,
    warnings,
    async kill() {
      if (!brokers.delete(broker)) return;
      network.stop();
      server.forceShutdown();
    },
  };
  brokers.add(broker);
  return broker;
}

export const listen = (server: grpc.Server, port: number): Promise<number> =>
  new Promise((resolve, reject) => {
    server.bindAsync(`127.0.0.1:${port}`, grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    );
  });

/** Links all brokers with each other and waits until all links are up. */
export async function connect(...all: readonly TestBroker[]): Promise<void> {
  const peers = all.map((broker) => ({ nodeId: broker.node, addresses: [broker.address] }));
  for (const broker of all) broker.network.setPeers(peers);
  await until(
    () => all.every((broker) => all.every((other) => other === broker || broker.network.isUp(other.node))),
    "all links are up",
  );
}

export interface Proxy {
  readonly address: string;
  /** The number of connections that were opened through it. */
  readonly connections: () => number;
  /** While it is held, connections stay open and no byte passes, like with a paused process. */
  hold(isHeld: boolean): void;
  /** Stops the bytes of the connection that has carried the most, like a firewall that has forgotten it. */
  holdBusiest(): void;
  close(): void;
}

export async function startProxy(target: string): Promise<Proxy> {
  const sockets = new Set<net.Socket>();
  const [host, port] = target.split(":") as [string, string];
  let isHeld = false;
  let connections = 0;
  const server = net.createServer((near) => {
    connections += 1;
    const far = net.connect(Number(port), host);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from);
      from.on("data", (bytes) => to.write(bytes));
      from.on("error", () => {});
      from.on("close", () => {
        sockets.delete(from);
        to.destroy();
      });
      if (isHeld) from.pause();
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    address: `127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    connections: () => connections,
    hold(held) {
      isHeld = held;
      for (const socket of sockets) held ? socket.pause() : socket.resume();
    },
    holdBusiest() {
      [...sockets].sort((a, b) => b.bytesRead - a.bytesRead)[0]?.pause();
    },
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
