import { QuireError } from "../base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../base/feature-level.ts";
import { brokerRemoved } from "../base/refusals.ts";
import { decodeFoundingRecord } from "../core/cluster/formation/cluster-membership.ts";
import { LinkMonitor } from "../core/cluster/link-monitor.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { PeerNetworkEvents } from "../core/links/peer-link.ts";
import { PeerNetwork } from "../core/links/peer-network.ts";
import { peerTimingOf } from "../core/links/peer-timing.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { BrokerContext } from "./broker-context.ts";
import type { RollbackGuard } from "./rollback-guard.ts";

interface PeerNetworkParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  /** A function, because the replica manager depends on the network and is created after it. */
  readonly replicas: () => LocalReplicaManager;
  readonly rollback: RollbackGuard;
  readonly onNote: PeerNetworkEvents["onNote"];
}

/**
 * Creates the `PeerNetwork` of a broker, and passes the events of the network to the cluster view, the replica manager,
 * the cluster clock and the monitor of the links.
 */
export function createPeerNetwork(
  context: BrokerContext,
  { view, metadata, replicas, rollback, onNote }: PeerNetworkParts,
): { readonly network: PeerNetwork; readonly linkMonitor: LinkMonitor } {
  const { self, membership, config, disk, transport, ports, logger, fatal } = context;
  const { gate, witnesses } = rollback;
  const confirmOwnHealth = async (): Promise<void> => {
    const { monitor } = disk;
    if ((await monitor.probe()) && monitor.failure === undefined) network.announceDiskHealth(monitor.health);
  };
  const linkMonitor = new LinkMonitor({
    view,
    announce: (report) => network.announceLinks(report),
    clock: ports.clock,
    logger: logger.child({ part: "peers" }),
    electionTimeoutMs: config.timing.electionTimeoutMs,
  });
  const network: PeerNetwork = new PeerNetwork({
    self: { ...self, clusterId: membership.founding.clusterId, featureLevel: NEWEST_FEATURE_LEVEL },
    events: {
      onMessage: (from, envelope, position) => {
        if (gate.isOpen) replicas().receive(from, envelope, position);
        else gate.hold(() => replicas().receive(from, envelope, position));
      },
      onUnreachable: (id) => gate.heard(id),
      onPeerUp: (id, incarnation, featureLevel) => {
        const address = view.broker(id)?.peerAddress;
        if (address !== undefined) context.peerClient.peerUp(address);
        view.onPeerUp(id, incarnation, featureLevel);
        replicas().peerUp(id);
      },
      onPeerDown: (id, why) => {
        view.onPeerDown(id, why);
        context.peerClient.peerDown(id);
        replicas().peerDown(id);
      },
      onLeaderships: (from, _incarnation, leaderships, full) => {
        view.onLeaderships(from, leaderships, full);
        replicas().onLeadershipClaims(from, leaderships, full);
      },
      onClock: (from, wallMs) => disk.time.onPeerClock(from, wallMs),
      onDiskHealth: (from, health) => {
        // A sick broker waits for this confirmation before it hands its leaderships to this one (`LeadershipDrain`).
        if (health !== "healthy" && health !== view.diskHealthOf(from)) void confirmOwnHealth();
        view.onDiskHealth(from, health);
      },
      onLinks: (from, report) => linkMonitor.onReport(from, report),
      onNote,
      onMismatch: (address) => void stopIfLeftBehind(context, address),
      onRemoved: () => fatal(brokerRemoved(self.nodeId)),
    },
    admission: {
      isRemoved: (incarnation) => metadata.state.sections.brokers.isRemoved(incarnation),
      admitsUnknown: (incarnation) =>
        (!view.ready || view.controller === undefined) && !metadata.state.sections.brokers.isRetired(incarnation),
    },
    greetings: {
      greeting: () => witnesses.greeting(),
      announcement: () => witnesses.announcement(),
      examine: (from, greeting) => rollback.examine(from, greeting),
      examineStranger: (from, greeting) => rollback.examineStranger(from, greeting),
    },
    dial: transport.dial,
    clock: ports.clock,
    random: ports.random,
    logger: logger.child({ part: "peers" }),
    timing: peerTimingOf(config.timing),
  });
  return { network, linkMonitor };
}

/**
 * Asks a broker that has refused a link whether its cluster was recovered from this one, and ends this broker if so.
 * Brokers that return after they were declared lost could otherwise form a quorum of the former cluster, and serve its
 * clients.
 */
async function stopIfLeftBehind(
  { formationPeers, membership, config, fatal }: BrokerContext,
  peerAddress: string,
): Promise<void> {
  // The link has logged the refusal. A failed probe adds nothing to that.
  const founding = await formationPeers
    .probe(peerAddress)
    .then(({ foundingRecord }) => foundingRecord && decodeFoundingRecord(foundingRecord))
    .catch(() => undefined);
  if (founding?.recoveredFrom?.includes(membership.founding.clusterId) !== true) return;
  fatal(
    new QuireError(
      "CLUSTER_MISMATCH",
      `the broker at ${peerAddress} has recovered the cluster without the data folder ${config.dataFolder}, ` +
        "which can never rejoin; start this broker with an empty folder, or, if it is a survivor of that recovery, " +
        "run the same quire doctor recover here",
      { details: { clusterId: founding.clusterId } },
    ),
  );
}
