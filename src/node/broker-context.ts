import type { Logger, Metrics } from "../base/ports.ts";
import type { Scheduler } from "../base/scheduler/scheduler.ts";
import type { FolderPlace } from "../core/broker/tiers/tiers-port.ts";
import type { ClusterMembership } from "../core/cluster/formation/cluster-membership.ts";
import type { BrokerInfo } from "../core/cluster/view.ts";
import type { GrpcFormationPeers } from "../core/links/grpc-formation-peers.ts";
import type { PeerClient } from "../core/links/peer-client.ts";
import type { Config } from "../server/config/settings.ts";
import type { Audit } from "../server/security/audit.ts";
import type { ListenerAddresses } from "./addresses.ts";
import type { BrokerPorts } from "./broker-ports.ts";
import type { BrokerTransport } from "./broker-transport.ts";
import type { Disk } from "./disk.ts";
import type { HeldPorts } from "./held-ports.ts";
import type { SharedDurations } from "./record-durations.ts";

/** The objects that all parts of a `BrokerNode` can use. */
export interface BrokerContext {
  readonly config: Config;
  readonly membership: ClusterMembership;
  readonly self: BrokerInfo;
  /** The address on which the server for clients listens (`host:port`). */
  readonly listen: string;
  /** The address at which browsers reach this broker's console (`host:port`). Empty if this broker serves no HTTP. */
  readonly httpAddress: string;
  /** The listeners that are on. */
  readonly listeners: readonly ListenerAddresses[];
  readonly heldPorts: HeldPorts;
  readonly disk: Disk;
  readonly place: FolderPlace | undefined;
  /**
   * Use it in place of `ports.dial` and `ports.createServer`. Its `certificateExpiries` says when the loaded
   * certificates expire.
   */
  readonly transport: BrokerTransport;
  readonly peerClient: PeerClient;
  readonly formationPeers: GrpcFormationPeers;
  readonly ports: BrokerPorts;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly audit: Audit;
  readonly durations: SharedDurations;
  /** Reports that this broker cannot continue, for example because a broker with another disk has replaced it. */
  readonly fatal: (why: Error) => void;
  /** Asks for a new start of all parts, because the metadata is lost. Returns false while they are still starting. */
  readonly startAgain: () => boolean;
}
