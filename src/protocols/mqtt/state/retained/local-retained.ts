import type { Offset } from "../../../../base/ids.js";
import type { Clock, ClusterTime } from "../../../../base/ports.js";
import type { RecordCodec } from "../../../../core/broker/formats/record-codec.js";
import type { ConfirmOptions } from "../../../../core/broker/partition/confirm-read.js";
import type { Cursor } from "../../../../core/broker/read/cursor.js";
import type { TopicPartition } from "../../../../core/cluster/view.js";
import type { Replica } from "../../../../core/replica/replica-ports.js";

/** Connects the data plane with `routing/mqtt/retained`, which knows the mappings. */
export interface LocalRetained extends ConfirmOptions {
  readonly records: RecordCodec;
  readonly clock: Clock;
  readonly time: ClusterTime;
  /** Its reads do not count as those of consumers. */
  readonly cursor: (at: TopicPartition, position: Offset) => Cursor;
  /** @throws QuireError DISK_FULL */
  readonly checkRoom: (at: TopicPartition, bytes: number, replica: Replica) => void;
  /** Makes the replicas drop the segments that nothing needs any more. */
  readonly cutLog: (at: TopicPartition) => Promise<void>;
  /** Set by routing. Copies the retained messages among the records before `end`, which are about to be removed. Undefined if there is nothing to wait for. */
  beforeRemoval?: (replica: Replica, end: number) => Promise<void> | undefined;
}
