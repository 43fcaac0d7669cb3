import { nodeId } from "../base/ids.ts";
import { type Clock, type Logger, type Metrics, noOpMetrics, silentLogger } from "../base/ports.ts";
import { Scheduler } from "../base/scheduler/scheduler.ts";
import { Formation } from "../core/cluster/formation/formation.ts";
import { OwnCompleteness } from "../core/cluster/own-completeness.ts";
import { Callers } from "../core/links/callers.ts";
import { GrpcFormationPeers } from "../core/links/grpc-formation-peers.ts";
import { PeerClient } from "../core/links/peer-client.ts";
import type { PeerHandlersOptions } from "../core/links/peer-handlers.ts";
import { PeerServer } from "../core/links/peer-server.ts";
import { peerTimingOf } from "../core/links/peer-timing.ts";
import type { Files } from "../core/storage/files.ts";
import { readIdentity } from "../core/storage/identity.ts";
import { protocols } from "../installed/broker.ts";
import type { Protocol } from "../protocols/protocol.ts";
import { exposureOf } from "../server/config/exposure.ts";
import { machineBrokers } from "../server/config/machine-brokers.ts";
import type { Config } from "../server/config/settings.ts";
import { AuditFile } from "../server/observe/audit-file.ts";
import type { Audit } from "../server/security/audit.ts";
import { AuditLog } from "../server/security/audit-log.ts";
import { brokerInfoOf, resolveAddresses } from "./addresses.ts";
import { BrokerNode } from "./broker-node.ts";
import { type BrokerPorts, systemPorts } from "./broker-ports.ts";
import { openBrokerTransport } from "./broker-transport.ts";
import { callTimingOf } from "./call-timing.ts";
import type { ReplicaManagerObserver } from "./create-replica-manager.ts";
import { openDisk } from "./disk.ts";
import { explainDiskFailure } from "./disk-failure.ts";
import { endAll } from "./end-all.ts";
import { notePlace } from "./folder-place.ts";
import { HeldPorts } from "./held-ports.ts";
import { refusePendingRecovery } from "./pending-recovery.ts";
import { recordDurations } from "./record-durations.ts";
import { type BrokerRun, ReopeningBroker, type RunOptions } from "./reopening-broker.ts";
import type { RunningBroker } from "./running-broker.ts";
import { awaitOlderClusterStopped, stoppedWhileWaiting } from "./upgrade-gate.ts";

export interface StartOptions {
  readonly logger?: Logger;
  /** Receives the metrics of this broker. Each broker needs its own object. */
  readonly metrics?: Metrics;
  /**
   * The address at which browsers reach this broker's console (`host:port`). Default: empty, which means that the
   * broker has no console.
   */
  readonly httpAddress?: string;
  /** Default: `systemPorts`. */
  readonly ports?: BrokerPorts;
  /** Default: the installed ones. `config` must have their settings. */
  readonly protocols?: readonly Protocol[];
  /** Used only by the simulation. */
  readonly observer?: ReplicaManagerObserver;
  /** Used only by the simulation: a new cluster begins at this feature level, like one of an earlier release. */
  readonly foundingLevel?: number | undefined;
  /** Cancels the start while it waits for other brokers. After the start, use `stop`. */
  readonly signal?: AbortSignal;
}

export type { RunningBroker };

const PEER_GRACE_MS = 500;

/**
 * Runs one broker in this process. Resolves when the broker belongs to a cluster and listens for clients. The first
 * start of a new cluster waits for all founders, and a broker of an older cluster waits for its upgrade.
 *
 * @throws QuireError SHUTTING_DOWN if `signal` was aborted during such a wait; otherwise the
 *   reason why the broker cannot start, such as INVALID_SETTING, DATA_FOLDER_IN_USE, DISK_FULL, or REPLICA_FAILED if
 *   the disk fails
 */
export function startBroker(config: Config, options: StartOptions = {}): Promise<RunningBroker> {
  const { logger = silentLogger, ports = systemPorts, metrics = noOpMetrics } = options;
  return ReopeningBroker.start(
    {
      startRun: (run) => startRun(config, { ...options, ...run }),
      hungAfterMs: config.disk.hungAfterMs,
      clock: ports.clock,
      logger,
    },
    { metrics, signal: options.signal ?? new AbortController().signal },
  );
}

async function startRun(config: Config, options: StartOptions & RunOptions): Promise<BrokerRun> {
  const { logger = silentLogger, httpAddress = "", ports = systemPorts, signal, former } = options;
  const { clock, random } = ports;
  const { metrics, ...durations } = recordDurations(options.metrics, clock);
  const scheduler = new Scheduler(clock);
  options.metrics.collectIn?.(scheduler.background("statistics"));
  const heldPorts = new HeldPorts();
  const undo: (() => Promise<void>)[] = [async () => heldPorts.releaseAll()];
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopping ??= endAll(undo.reverse());
    return stopping;
  };
  const { promise: failed, resolve: fail } = Promise.withResolvers<Error>();
  let failure: Error | undefined;
  void failed.then((error) => (failure = error));
  const checkInterruption = (): void => {
    if (signal.aborted) throw stoppedWhileWaiting();
    if (failure !== undefined) throw failure;
  };
  let hasStarted = false;
  const { promise: lostMetadata, resolve: reportLostMetadata } = Promise.withResolvers<void>();
  const startAgain = (): boolean => {
    if (hasStarted) reportLostMetadata();
    return hasStarted;
  };
  try {
    const transport = await openBrokerTransport({ config, ports, logger, metrics });
    undo.push(async () => transport.close());
    reportExposure(config, { logger, metrics });
    const addresses = former?.addresses ?? (await resolveAddresses(config, ports.freeAddress, heldPorts));
    const peerClient = new PeerClient(transport.dial, clock, transport);
    undo.push(async () => peerClient.close());
    const formationPeers = new GrpcFormationPeers(peerClient);
    const gate = { config, network: formationPeers, clock, logger, checkInterruption };
    await awaitOlderClusterStopped({ files: ports.files, peerClient }, gate);
    const { audit, close: closeAudit } = await openAudit(config, clock, logger);
    undo.push(closeAudit);
    const disk = await openDisk({ config, ports, logger, metrics, scheduler, formerMonitor: former?.monitor });
    undo.push(() => disk.close());
    await refusePendingRecovery(disk.folder.store, config.dataFolder);
    const self = brokerInfoOf(config, disk.folder.identity.incarnation, addresses);
    const { listenMs } = callTimingOf(config);
    const formation = await Formation.open({
      self,
      foundingLevel: options.foundingLevel,
      peers: addresses.founders,
      join: config.join,
      foundingObstacle: await foundingObstacle(config, ports.files),
      listenMs,
      store: disk.membership,
      network: formationPeers,
      clock,
      random,
      logger: logger.child({ part: "formation" }),
    });
    let node: BrokerNode | undefined;
    const callers = new Callers({
      nodeId: self.nodeId,
      onCall: (from) => formation.onCall(from),
      clock,
      handshakeMs: peerTimingOf(config.timing).handshakeMs,
    });
    const handlers = {
      formation,
      peers: formationPeers,
      ...(listenMs > 0 && { callers }),
      ...partsForPeers(() => node),
    };
    const peerServer = new PeerServer(handlers, transport.createPeerServer, clock);
    heldPorts.release(addresses.peerListen);
    await peerServer.start(addresses.peerListen);
    undo.push(() => peerServer.stop(PEER_GRACE_MS));
    const membership = await formation.form(signal);
    await disk.folder.joinCluster(membership.founding.clusterId);
    await disk.stamps.start(membership.founding.clusterId);
    const place = await notePlace({ config, ports, folder: disk.folder, founding: membership.founding, self });
    const context = {
      disk,
      place,
      transport,
      peerClient,
      formationPeers,
      ports,
      scheduler,
      heldPorts,
      logger,
      metrics,
      durations,
      audit,
      config,
      membership,
      self,
      listen: addresses.listen,
      httpAddress,
      listeners: addresses.listeners,
      fatal: fail,
      startAgain,
    };
    const created = new BrokerNode(context, options.protocols ?? protocols, options.observer);
    node = created;
    created.parts.clientServer.addForwardedServices(peerServer);
    undo.push(() => created.stop());
    await created.start(gate);
    hasStarted = true;
    const notReady = (): string | undefined => (stopping === undefined ? created.notReady : "the broker stops");
    const ownCompleteness = new OwnCompleteness({
      self: self.nodeId,
      survey: created.parts.controlPlane.completeness.survey,
      notReady,
    });
    return {
      config,
      nodeId: self.nodeId,
      address: self.address,
      peerAddress: self.peerAddress,
      get notReady() {
        return notReady();
      },
      notCaughtUp: () => ownCompleteness.notCaughtUp(),
      addresses,
      monitor: disk.monitor,
      lostMetadata,
      audit,
      failed,
      stop,
    };
  } catch (error) {
    // The first error explains the failure better than an error during the clean-up.
    await stop().catch((problem: unknown) =>
      logger.warn({ error: problem }, "the broker could not start, and another error occurred while it closed"),
    );
    throw explainDiskFailure(config.dataFolder, error);
  }
}

/** The parts that answer other brokers. They exist only after this broker belongs to a cluster. */
const partsForPeers = (node: () => BrokerNode | undefined): Omit<PeerHandlersOptions, "formation" | "peers"> => ({
  network: () => node()?.parts.network,
  admin: () => node()?.parts.controlPlane.controller,
  controllerPeerAddress: () => controllerPeerAddress(node()),
  isMember: (id) => node()?.parts.view.broker(nodeId(id)) !== undefined,
  completeness: () => node()?.parts.controlPlane.completeness,
  moves: () => node()?.parts.controlPlane.moveReporter,
  pipeServer: (rpc) => node()?.parts.routing.peers.pipeServer(rpc),
  statistics: () => node()?.parts.statistics.forPeers,
});

/**
 * Returns the peer address of the controller. Undefined if this broker is the controller, or no controller is known.
 */
function controllerPeerAddress(node: BrokerNode | undefined): string | undefined {
  const view = node?.parts.view;
  const controller = view?.controller;
  if (view === undefined || controller === undefined || controller === view.self) return undefined;
  return view.broker(controller)?.peerAddress;
}

/**
 * Returns why a broker must not create a cluster, with the remedy. An empty folder looks like a first start, but the
 * folders of the machine's further brokers show whether a cluster exists already.
 */
async function foundingObstacle(config: Config, files: Files): Promise<string | undefined> {
  for (const { nodeId: id, dataFolder } of machineBrokers(config).slice(1)) {
    // The further broker itself reports a folder that it cannot use.
    const identity = await readIdentity(files, dataFolder, nodeId(id)).catch(() => undefined);
    if (identity === "damaged" || identity?.clusterId === undefined) continue;
    return (
      `broker ${id} of this machine belongs to cluster ${identity.clusterId}, ` +
      "and this broker would create a second one; " +
      "set join to the peer address of a running broker, or use another data folder for a new cluster"
    );
  }
  return undefined;
}

interface OpenAudit {
  readonly audit: Audit;
  close(): Promise<void>;
}

/**
 * Opens the audit log in `audit.file`. Without this setting, its lines go to the broker's log, unless `auth.mode` is
 * off.
 *
 * @throws QuireError INVALID_SETTING
 */
async function openAudit({ audit, auth, nodeId }: Config, clock: Clock, brokerLogger: Logger): Promise<OpenAudit> {
  if (audit.file === "" && auth.mode === "off") return { audit: () => {}, close: async () => {} };
  const logger = brokerLogger.child({ part: "audit" });
  const file = audit.file === "" ? undefined : await AuditFile.open(audit.file, logger);
  const log = new AuditLog(clock, (line) => {
    if (file === undefined) logger.info(line, "audit");
    else file.write({ time: new Date(clock.wallMs()).toISOString(), nodeId, ...line });
  });
  return {
    audit: log.record,
    async close() {
      log.flush();
      await file?.close();
    },
  };
}

/** Says in the log and in the metrics if this broker is open to its network. */
function reportExposure(
  config: Config,
  { logger, metrics }: { readonly logger: Logger; readonly metrics: Metrics },
): void {
  const { addresses, lacksTls, lacksLogins } = exposureOf(config);
  metrics.gauge("quire_insecure", (report) => {
    report(lacksTls ? 1 : 0, { missing: "tls" });
    report(lacksLogins ? 1 : 0, { missing: "logins" });
  });
  const warn = (missing: string, settings: string): void =>
    logger.warn(
      { addresses: addresses.join(", ") },
      `this broker listens beyond loopback and does not require ${missing}; ` +
        `change to ${settings}, in the steps of docs/operate/security.md`,
    );
  if (lacksTls) warn("TLS", "tls.mode require with a certificate");
  if (lacksLogins) warn("logins", "auth.mode required");
}
