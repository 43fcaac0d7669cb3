import type { ReplicaSetId } from "../../base/ids.js";
import type { Logger, Metrics, Random } from "../../base/ports.js";
import type { CoreOptions } from "../consensus/types.js";
import type { ReplicaRecord, ReplicaStore } from "../storage/replica-store.js";
import type { FillPace } from "./fill-pace.js";
import type { FrameOptions } from "./frames.js";
import type { MessageDeliveryOptions } from "./message-delivery.js";
import type { LogFactory } from "./open-replica.js";
import type { PaceLimits } from "./pace-limits.js";
import type { Peers, Replica, StateMachine } from "./replica-ports.js";
import type { CutPolicy } from "./snapshot-plan.js";

export interface ReplicaManagerOptions extends FrameOptions, MessageDeliveryOptions {
  readonly store: ReplicaStore;
  readonly logs: LogFactory;
  readonly peers: Peers;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Whether another broker may yet report that this disk went back in time. A sole voter then does not campaign. */
  readonly awaitsWitnesses?: () => boolean;
  /** Paces the reads that fill the learners of partitions. */
  readonly fillPace?: FillPace;
  /** What the broker remembers about its replicas, against a rollback of its disk. */
  readonly memory?: {
    isForgetful(record: ReplicaRecord): Promise<boolean>;
    opened(replica: Replica, wasForgetful: boolean): void;
    removed(record: ReplicaRecord): void;
  };
  readonly tickMs: number;
  /** Defaults to `PACE_LIMITS`. */
  readonly paceLimits?: PaceLimits;
  readonly core: Omit<CoreOptions, "random">;
  readonly machineFor: (replicaSetId: ReplicaSetId) => { machine: StateMachine; cutPolicy: CutPolicy };
  /**
   * Called when the role, term, leader or `serving` of a replica may have changed, and when the replica is `current`
   * for the first time.
   */
  readonly leadershipChanged: (replica: Replica) => void;
  /** Called when a damaged log has been set aside. Returns true if the replica must not begin again in this manager. */
  readonly staysClosed?: (id: ReplicaSetId) => boolean;
}
