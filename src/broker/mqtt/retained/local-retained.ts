import type { Offset } from "../../../base/ids.js";
import type { Clock, ClusterTime } from "../../../base/ports.js";
import type { TopicPartition } from "../../../cluster/view.js";
import type { Replica } from "../../../replica/replica-ports.js";
import type { RecordCodec } from "../../formats/record-codec.js";
import type { ConfirmOptions } from "../../partition/confirm-read.js";
import type { Cursor } from "../../read/cursor.js";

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
