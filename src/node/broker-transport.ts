import type { Logger, Metrics } from "../base/ports.ts";
import { balancersOf, portsOf } from "../server/config/ports-of.ts";
import type { Config } from "../server/config/settings.ts";
import { dialWith } from "../wire/channel/grpc-channel.ts";
import { ProxyGate } from "../wire/proxy/proxy-gate.ts";
import { STRANGER_CONNECTIONS_MAX, strangerLimits } from "../wire/server/stranger-limits.ts";
import { CertificateFiles } from "../wire/tls/certificate-files.ts";
import type { CertificateExpiry } from "../wire/tls/check-material.ts";
import { limitFailureLog } from "../wire/tls/failure-log.ts";
import { selfSignedSource } from "../wire/tls/self-signed-source.ts";
import type { PortTls } from "../wire/tls/tls-gate.ts";
import type { CreateServer, Dial, ServerSecurity } from "../wire/transport.ts";
import { ProtocolGate } from "../wire/wrong-port/protocol-gate.ts";
import { BrokerCredentials } from "./broker-credentials.ts";
import type { BrokerPorts } from "./broker-ports.ts";
import { withListenerTls } from "./listener-tls.ts";

/** The channels and servers of a broker, with the TLS and the limits that its settings ask for. */
export interface BrokerTransport {
  /** Creates channels to other brokers. */
  readonly dial: Dial;
  /** Whether `dial` compares the certificate of the other broker with the expected node id. */
  readonly verifiesNodes: boolean;
  readonly createClientServer: CreateServer;
  /**
   * For another protocol over gRPC. Its port accepts TLS even without `tls.certFile`, because some clients use TLS by
   * default and trust any certificate.
   */
  listenerServer(protocol: string): CreateServer;
  readonly createPeerServer: CreateServer;
  /** Creates the gate of the port with this name. */
  readonly protocolGate: (name: string) => ProtocolGate;
  /** Like `protocolGate`. Undefined for a port without the PROXY protocol. */
  readonly proxyGate: (name: string) => ProxyGate | undefined;
  /** How the port for clients with this name uses TLS. Absent or undefined if it has none. */
  readonly clientTls?: (name: string) => PortTls | undefined;
  /** When the loaded certificate and authorities expire. Empty without TLS. */
  certificateExpiries(): readonly CertificateExpiry[];
  close(): void;
}

interface BrokerTransportOptions {
  readonly config: Config;
  readonly ports: BrokerPorts;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** @throws QuireError INVALID_SETTING if the files of TLS cannot be used */
export async function openBrokerTransport(options: BrokerTransportOptions): Promise<BrokerTransport> {
  const shared = await openSharedTransport(options);
  const { config, ports, logger, metrics } = options;
  try {
    const tlsLogger = logger.child({ part: "tls" });
    const transport = await withListenerTls(shared, { config, clock: ports.clock, logger: tlsLogger });
    reportExpiries(transport, metrics);
    return transport;
  } catch (thrown) {
    shared.close();
    throw thrown;
  }
}

function reportExpiries(transport: BrokerTransport, metrics: Metrics): void {
  if (transport.certificateExpiries().length === 0) return;
  metrics.gauge("quire_certificate_expiry_timestamp_seconds", (report) => {
    for (const [kind, expiries] of Map.groupBy(transport.certificateExpiries(), (each) => each.kind))
      report(Math.min(...expiries.map(({ expiresMs }) => expiresMs)) / 1_000, { kind });
  });
}

async function openSharedTransport({
  config,
  ports,
  logger: parent,
  metrics,
}: BrokerTransportOptions): Promise<BrokerTransport> {
  const { clock, dial } = ports;
  const strangers = {
    clock,
    limits: { ...strangerLimits, ...(config.auth.mode === "required" && { connections: STRANGER_CONNECTIONS_MAX }) },
  };
  const closedOf =
    (protocol: string) =>
    (reason: string): void =>
      metrics.counter("quire_connections_closed_total", { protocol, reason }).add();
  const protocolGate = (name: string): ProtocolGate =>
    new ProtocolGate({
      name,
      ports: portsOf(config),
      clock,
      logger: parent,
      ...(name !== "peer" && { refused: () => closedOf(name)("malformed") }),
    });
  const proxyGate = (name: string): ProxyGate | undefined => {
    const balancers = balancersOf(config, name);
    return balancers && new ProxyGate({ balancers, clock, logger: parent.child({ part: name }) });
  };
  const serverWith =
    (name: string, security: ServerSecurity): CreateServer =>
    (options) =>
      ports.createServer(options, {
        ...security,
        protocolGate: protocolGate(name),
        proxyGate: proxyGate(name),
        full: limitFailureLog(clock, (fields) => parent.warn({ port: name, ...fields }, "refused a connection")),
      });
  const closed = closedOf("grpc");
  const logger = parent.child({ part: "tls" });
  const ofClient = (name: string) =>
    limitFailureLog(clock, (fields) =>
      logger.info({ port: name, ...fields }, "refused a connection on the port for clients"),
    );
  if (config.tls.certFile === "") {
    const guarded = config.auth.mode === "off" ? {} : { strangers };
    const createClientServer = serverWith("grpc", { ...guarded, closed });
    const source = selfSignedSource();
    const tlsOf = (name: string): PortTls => ({
      source,
      clock,
      acceptsPlaintext: true,
      audience: "clients",
      onFailure: ofClient(name),
    });
    const listenerServer = (protocol: string): CreateServer =>
      serverWith(protocol, { ...guarded, tls: tlsOf(protocol), isSelfSigned: true, closed: closedOf(protocol) });
    const createPeerServer = serverWith("peer", {});
    return {
      dial,
      verifiesNodes: false,
      createClientServer,
      listenerServer,
      createPeerServer,
      protocolGate,
      proxyGate,
      certificateExpiries: () => [],
      close() {},
    };
  }
  const source = await CertificateFiles.open({ files: config.tls, nodeId: config.nodeId, clock, logger });
  const ofPeer = limitFailureLog(clock, (fields) =>
    logger.warn(fields, "refused a connection on the port for brokers"),
  );
  const ofDial = limitFailureLog(clock, (fields) => logger.warn(fields, "cannot connect to another broker with TLS"));
  const port = { source, clock, acceptsPlaintext: config.tls.mode !== "require" };
  // A failed handshake never leads to a connection without TLS, or an attacker could switch TLS off.
  const dialsTls = config.tls.mode !== "allow";
  const clientTls = (name: string): PortTls => ({ ...port, audience: "clients", onFailure: ofClient(name) });
  return {
    dial: dialsTls ? dialWith(new BrokerCredentials({ source, clock, onFailure: ofDial })) : dial,
    verifiesNodes: dialsTls,
    createClientServer: serverWith("grpc", { tls: clientTls("grpc"), strangers, closed }),
    listenerServer: (protocol) =>
      serverWith(protocol, { tls: clientTls(protocol), strangers, closed: closedOf(protocol) }),
    clientTls,
    protocolGate,
    proxyGate,
    createPeerServer: serverWith("peer", { tls: { ...port, audience: "brokers", onFailure: ofPeer } }),
    certificateExpiries: () => source.expiries,
    close: () => source.close(),
  };
}
