import { awaitNamedIds } from "../api/await-named-ids.ts";
import { createMethodTable } from "../api/method-table.ts";
import { PublicServer } from "../api/server.ts";
import { Tunnel } from "../api/tunnel.ts";
import { limits } from "../base/limits.ts";
import { isAvoided } from "../core/cluster/is-avoided.ts";
import { ForwardedCalls } from "../core/links/forwarded-calls.ts";
import type { PeerStreams } from "../core/links/peer-streams.ts";
import type { ClientGuards } from "../server/listener/client-guards.ts";
import { auditChanges } from "../server/listener/grpc/audit-changes.ts";
import { authenticate } from "../server/listener/grpc/authenticate.ts";
import { authorize } from "../server/listener/grpc/authorize.ts";
import { enforceQuotas, enforceQuotasInTunnel } from "../server/listener/grpc/enforce-quotas.ts";
import { refusePlaintextSecrets } from "../server/listener/grpc/refuse-plaintext-secrets.ts";
import type { Routing } from "../server/routing/routing.ts";
import { LoadMeter } from "../server/statistics/load/load-meter.ts";
import type { BrokerContext } from "./broker-context.ts";
import { diskLimitsOf } from "./create-auto-balancer.ts";
import type { ControlPlane } from "./create-control-plane.ts";
import type { BrokerStatistics } from "./create-statistics.ts";
import type { Verification } from "./create-verification.ts";
import type { RunningProtocols } from "./running-protocols.ts";

interface ClientServerParts extends ClientGuards {
  readonly routing: Routing;
  readonly tunnelStreams: PeerStreams;
  readonly controlPlane: ControlPlane;
  readonly protocols: RunningProtocols;
  readonly statistics: BrokerStatistics;
  readonly verification: Verification;
}

export function createClientServer(context: BrokerContext, parts: ClientServerParts): PublicServer {
  const {
    routing,
    tunnelStreams,
    controlPlane,
    statistics,
    logins,
    isRequired,
    allowPlaintext,
    authorizer,
    quotas,
    connections,
  } = parts;
  const { config, listen, transport, logger, metrics, audit } = context;
  const { view } = routing;
  const methods = createMethodTable(parts.protocols.all.flatMap((protocol) => protocol.methods ?? []));
  const authorization = config.auth.mode === "off" ? [] : [authorize(authorizer, methods, routing)];
  const whenDisconnected = (address: string, closed: () => void): void => server.whenDisconnected(address, closed);
  const quotaStep = enforceQuotas(quotas, methods, whenDisconnected);
  const idsStep = awaitNamedIds(routing, methods);
  const brokerCalls = new ForwardedCalls(context.peerClient, view, metrics);
  const server: PublicServer = new PublicServer({
    routing,
    methods,
    connections,
    load: new LoadMeter({
      scheduler: context.scheduler,
      clientOf: (id) => connections.find(id),
      clock: routing.clock,
      lane: context.scheduler.background("statistics"),
    }),
    completeness: controlPlane.completeness.survey,
    statistics: statistics.cluster,
    brokerCalls,
    oneWayPeers: statistics.oneWayPeers,
    requestVerification: parts.verification.request,
    diskLimits: diskLimitsOf(config),
    kafkaGroups: parts.protocols.only("kafkaGroups"),
    logger: logger.child({ part: "rpc" }),
    audit,
    listen,
    createServer: transport.createClientServer,
    metrics,
    login: logins && authenticate(logins, { isRequired, allowPlaintext, rules: methods, whenDisconnected }),
    steps: [refusePlaintextSecrets(parts, methods), quotaStep, idsStep, ...authorization, auditChanges(audit, methods)],
    forwardedSteps: [enforceQuotasInTunnel(quotas, methods), idsStep, ...authorization],
    tunnel: new Tunnel({
      view,
      methods,
      queues: routing.queues,
      calls: brokerCalls,
      streams: tunnelStreams,
    }),
    limits: {
      recordBytesMax: config.produce.recordBytesMax,
      batchBytesMax: config.produce.batchBytesMax,
      streamsMax: config.streams.perBrokerMax,
      subscriptionsPerStreamMax: limits.subscriptionsPerStream,
      unaryCallsMax: config.streams.perBrokerMax,
      streamHeartbeatMs: config.streams.heartbeatMs,
    },
    readiness: {
      get serving(): boolean {
        return view.ready && view.controller !== undefined && !isAvoided(view, view.self);
      },
      watch: (changed) => view.watch(changed),
    },
  });
  return server;
}
