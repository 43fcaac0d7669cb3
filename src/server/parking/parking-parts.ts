import type { Clock, ClusterTime, Logger, Metrics } from "../../base/ports.ts";
import type { BackgroundLane } from "../../base/scheduler/scheduler.ts";
import type { LocalView } from "../../core/cluster/local-view.ts";
import type { LocalReplicaManager } from "../../core/replica/replica-manager.ts";
import type { Peers } from "../routing/peers/peers.ts";
import type { BasisSource } from "./parking-basis.ts";

export interface ParkingParts extends BasisSource {
  readonly view: LocalView;
  readonly replicas: LocalReplicaManager;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly lane: BackgroundLane;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** A partition is opened this long before its work is due, which leaves time for its election. */
export const LEAD_MS = 1_000;
