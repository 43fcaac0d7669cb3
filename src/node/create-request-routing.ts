import { GrpcRemoteBroker } from "../api/grpc-remote-broker.ts";
import { grpcWorkChannels } from "../api/relay/grpc-work-channel.ts";
import { ProduceRelay } from "../api/relay/produce-relay.ts";
import { SubscribeRelay } from "../api/relay/subscribe-relay.ts";
import { writeLimits } from "../base/limits.ts";
import type { LocalDataPlane } from "../core/broker/data-plane.ts";
import type { GroupCoordinator } from "../core/broker/groups/group-coordinator.ts";
import type { LocalTiers } from "../core/broker/tiers/local-tiers.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import { ForwardedCalls } from "../core/links/forwarded-calls.ts";
import { dialledPipe } from "../core/links/peer-pipes.ts";
import type { PeerStreams } from "../core/links/peer-streams.ts";
import type { RunningProtocol } from "../protocols/protocol.ts";
import { StuckClients } from "../server/observe/stuck-clients.ts";
import { createRouting } from "../server/routing/create-routing.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { BrokerContext } from "./broker-context.ts";
import type { ControlPlane } from "./create-control-plane.ts";

interface RequestRoutingParts {
  readonly tiers: LocalTiers | undefined;
  readonly view: LocalView;
  readonly controlPlane: ControlPlane;
  readonly dataPlane: LocalDataPlane;
  readonly coordinator: GroupCoordinator;
  readonly peerStreams: PeerStreams;
  readonly relayStreams: PeerStreams;
  /** A function, because the protocols depend on the routing and start after it. */
  readonly protocols: () => readonly RunningProtocol[];
}

/** The maximum time that a request waits for a leader while there is none. */
const LEADER_WAIT_MS_MAX = 3_000;

/** Creates the routing, which answers each request on this broker or forwards it to the broker in charge. */
export function createRequestRouting(
  { config, disk, peerClient, ports, scheduler, metrics, logger, audit }: BrokerContext,
  parts: RequestRoutingParts,
): Routing {
  const { view, controlPlane, dataPlane, coordinator } = parts;
  const { clock, random } = ports;
  const calls = new ForwardedCalls(peerClient, view, metrics);
  return createRouting(
    {
      view,
      admin: controlPlane.controller,
      dataPlane,
      groups: view,
      groupsAdmin: controlPlane.groups,
      coordinator,
      queues: dataPlane.queues,
      queuesAdmin: controlPlane.controller,
      transactions: dataPlane.transactions,
      accessAdmin: controlPlane.controller,
      operationsAdmin: { ...controlPlane.controller, store: parts.tiers?.keeper.admin },
      clock,
      scheduler,
      time: disk.time,
      administrators: config.auth.administrators,
      random,
      brokerMetrics: metrics,
      audit,
      toDeleteTopic: (topic) => parts.protocols().flatMap((protocol) => protocol.toDeleteTopic?.(topic) ?? []),
      stuckClients: new StuckClients(clock, logger.child({ part: "clients" })),
    },
    {
      connect: (broker, context) => new GrpcRemoteBroker(calls, broker, context),
      dialPipe: (broker, rpc) => dialledPipe(parts.relayStreams, broker, rpc),
      remoteReads: new SubscribeRelay(parts.peerStreams),
      openWorkChannel: grpcWorkChannels(parts.peerStreams),
      leaderWaitMsMax: LEADER_WAIT_MS_MAX,
      forwardedBytesMax: config.produce.inflightBytesMax,
      writes: {
        relay: new ProduceRelay(parts.peerStreams),
        limits: config.produce,
        bytesMax: config.produce.inflightBytesMax,
        timeoutMs: Math.min(writeLimits.timeoutMs, config.producers.expireMs),
      },
    },
  );
}
