import type { ReplicaSetId } from "../../../base/ids.js";
import type { Clock, ClusterTime, Metrics } from "../../../base/ports.js";
import type { ClusterView } from "../../cluster/view.js";
import type { Replica } from "../../replica/replica-ports.js";
import type { Deadlines } from "../partition/deadlines.js";
import type { ServedPartitions } from "../partition/served-partitions.js";
import type { AskLeaders } from "./transactions-port.js";

export interface TransactionOptions {
  /**
   * Whether the cluster metadata shows that the partition was deleted. False for a partition that this broker does not
   * know yet.
   */
  readonly isDeleted: (id: ReplicaSetId) => boolean;
  readonly askLeaders: AskLeaders;
}

/** The parts of the broker that participants and coordinators share. */
export interface TransactionServices extends TransactionOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly metrics: Metrics;
  readonly partitions: ServedPartitions;
  readonly deadlines: Deadlines;
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
  /** See `ModuleServices.producerEpoch`. */
  readonly producerEpoch: (producerId: number) => number | undefined;
}
