import type { ReplicaSetId } from "../../base/ids.ts";
import type { Logger, Metrics, Random } from "../../base/ports.ts";
import type { CoreOptions } from "../consensus/types.ts";
import type { ReplicaRecord, ReplicaStore } from "../storage/replica-store.ts";
import type { FillPace } from "./fill-pace.ts";
import type { FrameOptions } from "./frames.ts";
import type { MessageDeliveryOptions } from "./message-delivery.ts";
import type { LogFactory } from "./open-replica.ts";
import type { PaceLimits } from "./pace-limits.ts";
import type { Peers, Replica, StateMachine } from "./replica-ports.ts";
import type { CutPolicy } from "./snapshot-plan.ts";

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
