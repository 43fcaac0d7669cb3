import type { Offset, ReplicaSetId } from "../../base/ids.ts";
import type { Clock, ClusterTime, Logger, Metrics, Random } from "../../base/ports.ts";
import type { Scheduler } from "../../base/scheduler/scheduler.ts";
import type { ClusterView, TopicPartition } from "../cluster/view.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { RecordCodec } from "./formats/record-codec.ts";
import type { ConfirmOptions } from "./partition/confirm-read.ts";
import type { TrafficCounters } from "./partition/partition-traffic.ts";
import type { Cursor } from "./read/cursor.ts";

/** What the data plane offers to the `LeaderPart` of a protocol. */
export interface LeaderServices extends ConfirmOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly time: ClusterTime;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly records: RecordCodec;
  readonly traffic: TrafficCounters;
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
  /**
   * Whether the cluster metadata shows that the partition was deleted. False for a partition that this broker does not
   * know yet.
   */
  readonly isDeleted: (id: ReplicaSetId) => boolean;
  /** Its reads do not count as those of consumers. */
  readonly cursor: (at: TopicPartition, position: Offset) => Cursor;
  /** @throws QuireError DISK_FULL */
  readonly checkRoom: (at: TopicPartition, bytes: number, replica: Replica) => void;
  /** Proposes the batches that wait for a round. A record with a later append time must not overtake them. */
  readonly proposeWaiting: (replica: Replica) => void;
  /** Makes the replicas drop the segments that nothing needs any more. */
  readonly cutLog: (at: TopicPartition) => Promise<void>;
}
