import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, ClusterTime, Metrics } from "../../../base/ports.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { Deadlines } from "../partition/deadlines.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import type { AskLeaders } from "./transactions-port.ts";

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
