import type { TestContext } from "node:test";
import type { EdgeLimits } from "../../src/api/edge.ts";
import { GrpcRemoteBroker } from "../../src/api/grpc-remote-broker.ts";
import type { Readiness } from "../../src/api/health.ts";
import type { MethodTable } from "../../src/api/method-row.ts";
import { createMethodTable } from "../../src/api/method-table.ts";
import { PublicServer } from "../../src/api/server.ts";
import { KIB, MIB } from "../../src/base/limits.ts";
import { silentLogger } from "../../src/base/ports.ts";
import type { Completeness } from "../../src/core/cluster/completeness-survey.ts";
import { ForwardedCalls } from "../../src/core/links/forwarded-calls.ts";
import { PeerClient } from "../../src/core/links/peer-client.ts";
import { ConnectionRegistry } from "../../src/server/listener/connections/connection-registry.ts";
import type { CallStep } from "../../src/server/listener/grpc/active-call.ts";
import { createRouting } from "../../src/server/routing/create-routing.ts";
import type { ConnectBroker } from "../../src/server/routing/remote-broker.ts";
import { dial } from "../../src/wire/channel/grpc-channel.ts";
import { publicServerOptions } from "../../src/wire/channel-options.ts";
import { bindServer, createServer } from "../../src/wire/server/grpc-server.ts";
import type { FakeReplica } from "../support/fake-replica.ts";
import { immediateLane } from "../support/immediate-lane.ts";
import { createLocalBroker, type LocalBrokerOptions } from "../support/local-broker.ts";
import { noPipes } from "../support/local-peers.ts";
import { localWrites } from "../support/local-writes.ts";
import { MemoryMetrics } from "../support/memory-metrics.ts";
import { noWorkChannel } from "../support/no-queues.ts";
import { noRemoteReads } from "../support/no-remote-reads.ts";
import { createOwnStatistics } from "../support/own-statistics.ts";
import { Stubs } from "../support/stubs.ts";
import { TurnClock } from "../support/turn-clock.ts";

export const defaultLimits: EdgeLimits = {
  recordBytesMax: MIB,
  batchBytesMax: 2 * MIB,
  streamsMax: 4,
  subscriptionsPerStreamMax: 8,
  unaryCallsMax: 100,
  streamHeartbeatMs: 5_000,
};

class FakeReadiness implements Readiness {
  serving = true;
  readonly #watchers = new Set<() => void>();
  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }
  set(serving: boolean): void {
    this.serving = serving;
    for (const watcher of [...this.#watchers]) watcher();
  }
}

/** Reports the incomplete replicas that a test sets. */
class FakeCompleteness {
  answer: Completeness = { incomplete: [], remainingMs: new Map() };
  async ofTopic(): Promise<Completeness> {
    return this.answer;
  }
  async quorumsOf(): Promise<NonNullable<Completeness["quorums"]>> {
    return this.answer.quorums ?? new Map();
  }
  async ofCluster(): Promise<Completeness> {
    return this.answer;
  }
}

export interface EdgeOptions extends Omit<LocalBrokerOptions, "clock"> {
  readonly limits?: Partial<EdgeLimits>;
  readonly leaderWaitMsMax?: number;
  readonly steps?: readonly CallStep[];
  readonly login?: CallStep;
  /** Default: the rows of the core. */
  readonly methods?: MethodTable;
}

/** A broker with its real services on a free port, over fake replicas and a fake cluster view. */
export async function startEdge(
  context: TestContext,
  {
    limits = {},
    leaderWaitMsMax = 1_000,
    steps = [],
    login,
    methods = createMethodTable(),
    ...options
  }: EdgeOptions = {},
) {
  const clock = new TurnClock();
  const { replicas, lead, ...broker } = createLocalBroker(context, { ...options, clock });
  const readiness = new FakeReadiness();
  const completeness = new FakeCompleteness();
  const metrics = new MemoryMetrics();
  const peerClient = new PeerClient(dial, clock);
  const calls = new ForwardedCalls(peerClient, broker.view, metrics);
  const connect: ConnectBroker = (to, call) => new GrpcRemoteBroker(calls, to, call);
  const routing = createRouting(broker, {
    connect,
    dialPipe: noPipes,
    remoteReads: noRemoteReads,
    leaderWaitMsMax,
    forwardedBytesMax: 8 * MIB,
    writes: localWrites,
    openWorkChannel: noWorkChannel,
  });
  const statistics = createOwnStatistics({ ...broker, replicas }).cluster;
  const connections = new ConnectionRegistry({
    lane: immediateLane,
    scheduler: broker.scheduler,
    nodeId: broker.view.self,
    clock,
    random: broker.random,
  });
  const server = new PublicServer({
    requestVerification: async () => [],
    methods,
    routing,
    connections,
    listen: "127.0.0.1:0",
    createServer,
    metrics,
    completeness,
    statistics,
    load: { report: async () => [] },
    diskLimits: { percentMax: 85, reserveBytes: 0 },
    logger: silentLogger,
    limits: { ...defaultLimits, recordBytesMax: 64 * KIB, ...limits },
    readiness,
    steps,
    login,
  });
  await server.start();
  const peerServer = createServer(publicServerOptions);
  server.addForwardedServices(peerServer);
  const peerAddress = `127.0.0.1:${await bindServer(peerServer, "127.0.0.1:0", "peerListen")}`;
  const { view } = broker;
  view.setAddress(view.self, server.address, peerAddress);
  const stubs = new Stubs(server.address);
  /** Calls this broker like another broker that forwards a request. */
  const peerStubs = new Stubs(peerAddress);
  context.after(async () => {
    stubs.close();
    peerStubs.close();
    await server.stop(200);
    peerClient.close();
    peerServer.forceShutdown();
  });
  return {
    ...broker,
    clock,
    routing,
    connections,
    replicas,
    lead,
    metrics,
    completeness,
    statistics,
    readiness,
    server,
    stubs,
    peerServer,
    peerAddress,
    peerStubs,
  };
}

/**
 * Starts two brokers that know each other. Broker 2 leads every partition of `orders`, and broker 1 leads only the
 * cluster metadata.
 */
export async function startPair(context: TestContext, partitions = 1, options: EdgeOptions = {}) {
  const asked = await startEdge(context, { ...options, nodeId: 1 });
  const leader = await startEdge(context, { ...options, nodeId: 2 });
  asked.view.setAddress(2, leader.server.address, leader.peerAddress);
  leader.view.setAddress(1, asked.server.address, asked.peerAddress);
  asked.view.addTopic("orders", partitions);
  leader.view.addTopic("orders", partitions);
  const replicas: FakeReplica[] = [];
  for (let partition = 0; partition < partitions; partition++) {
    replicas.push(leader.lead("orders", partition));
    asked.view.setLeader({ topic: "orders", partition }, 2, 3);
  }
  return { asked, leader, replicas };
}
