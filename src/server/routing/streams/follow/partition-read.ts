/**
 * The port through which a feed reads a partition at one broker. `local-read.ts` implements it for this broker, and the
 * relay for the others.
 */
import type { QuireError } from "../../../../base/errors.ts";
import type { Offset, ReplicaSetId } from "../../../../base/ids.ts";
import type { Position } from "../../../../core/broker/data-plane-port.ts";
import type { BrokerInfo, TopicPartition } from "../../../../core/cluster/view.ts";
import type { FetchedBatch } from "../../fetched-batch.ts";

export interface FeedTarget extends TopicPartition {
  readonly topicId: string;
  readonly replicaSetId: ReplicaSetId;
  /** Whether the records of open and aborted transactions are read too. */
  readonly uncommitted: boolean;
  readonly rack?: string | undefined;
}

export interface ReadBatches {
  /**
   * In offset order and in Quire's format. The first one may begin before the requested offset. Empty if only a gap was
   * passed.
   */
  readonly batches: readonly FetchedBatch[];
  /** The offset at which the read continues. */
  readonly nextOffset: Offset;
  readonly readableOffset: Offset;
}

export interface PartitionReadRequest {
  readonly at: FeedTarget;
  readonly from: Position;
  /** The first credit, which may be 0. */
  readonly creditBytes: number;
}

/**
 * No event is called before the read is returned, or after it has ended or was closed. `topicId` is the id under which
 * the broker knows the topic's name, or undefined if it has not said so.
 */
export interface PartitionReadEvents {
  /** Called once, before the first batches. `term` is that of the broker's replica. */
  started(offset: Offset, topicId: string | undefined, term?: number): void;
  batches(read: ReadBatches): void;
  ended(error: QuireError, topicId: string | undefined): void;
}

export interface PartitionRead {
  /** Raises the credit. Batches arrive while it is above 0, and use up the size of their bodies. */
  grant(bytes: number): void;
  close(): void;
}

export interface RemoteReads {
  /** A read without credit holds up no other. The read ends if the broker is lost or falls silent. */
  open(broker: BrokerInfo, request: PartitionReadRequest, events: PartitionReadEvents): PartitionRead;
}

export function bodyBytesOf(batches: readonly FetchedBatch[]): number {
  let bytes = 0;
  for (const { body } of batches) bytes += body.length;
  return bytes;
}
