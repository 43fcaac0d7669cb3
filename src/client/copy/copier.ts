import { type CopiedBatch, copyLimits, type QueuePosition } from "../../base/records/copied-batch.ts";
import { copyService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { Transfers } from "../connection/transfers.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { CopyWriter } from "./copy-writer.ts";
import {
  type GroupPosition,
  type PositionOutcome,
  readGroupPositions,
  writeGroupPositions,
} from "./group-positions.ts";

export interface CopiedPartition {
  readonly topic: string;
  /** If set, requests fail with TOPIC_NOT_FOUND after the topic was deleted and created again. */
  readonly topicId?: string;
  readonly partition: number;
}

export interface ReadCopyOptions extends CallLimits {
  /**
   * The maximum size of the batches, up to the default of 1 MiB. One batch is returned even if it is larger. With 0,
   * none is returned.
   */
  readonly bytesMax?: number;
  /** The maximum time to wait until the partition ends after the offset. Default: 0. */
  readonly waitMs?: number;
  readonly withQueuePositions?: boolean;
  /** Whether to return the batches that compaction keeps only for queue groups. */
  readonly withHidden?: boolean;
  /** The maximum number of ranges in `replacedJobs`. Default: 0. */
  readonly replacedRangesMax?: number;
}

/** A stretch of a partition. Its offsets outside of `batches` have no records. */
export interface CopiedRange {
  /** In offset order. */
  readonly batches: readonly CopiedBatch[];
  /** The offset after the stretch. */
  readonly nextOffset: number;
  /** The log start offset of the source. A copy without records begins there too. */
  readonly logStartOffset?: number;
}

export interface ReadRange extends CopiedRange {
  /** If this is above the requested offset, the records between the two are deleted. */
  readonly logStartOffset: number;
  /** The offset up to which consumers can read. */
  readonly endOffset: number;
  /** Compaction may have removed records before this offset. Undefined for a Kafka cluster. */
  readonly compactedOffset?: number | undefined;
  /** If the partition is a copy itself: the id of its source topic, and the origins of that one. */
  readonly origins: readonly string[];
  readonly queuePositions: readonly QueuePosition[];
  /**
   * The replaced jobs from the requested offset on, as two bounds for each range. If there are too many ranges, the
   * last one reaches to the end of the partition.
   */
  readonly replacedJobs?: readonly number[];
}

/** The time for the answer to a read, after its wait. */
const READ_MS = 30_000;

/**
 * Reads and writes partitions as raw batches with their offsets, for mirrors and backups. `Quire.copier` returns it.
 */
export class Copier {
  readonly #metadata: Metadata;
  readonly #ports: ClientPorts;

  constructor(metadata: Metadata, ports: ClientPorts) {
    this.#metadata = metadata;
    this.#ports = ports;
  }

  /**
   * Returns committed records from `offset` on, or from the log start offset if that is higher. No batch begins before
   * it.
   *
   * @throws QuireError OFFSET_OUT_OF_RANGE if the partition ends before `offset`; TOPIC_NOT_FOUND, PARTITION_NOT_FOUND
   */
  read(
    { topic, topicId = "", partition }: CopiedPartition,
    offset: number,
    options: ReadCopyOptions = {},
  ): Promise<ReadRange> {
    const {
      bytesMax = copyLimits.readBytes,
      waitMs = 0,
      withQueuePositions = false,
      withHidden = false,
      replacedRangesMax = 0,
      ...limits
    } = options;
    const request = {
      topic,
      topicId,
      partition,
      offset,
      maxBytes: bytesMax,
      maxWaitMs: waitMs,
      withQueuePositions,
      withHidden,
      replacedRangesMax,
    };
    const hasRecords = bytesMax > 0;
    return Transfers.of(this.#metadata, this.#ports.clock).run(
      { topic, partition, hasRecords, usualMs: waitMs + READ_MS },
      limits,
      (adapted) =>
        this.#metadata.callLeader(request, copyService.ReadCopy, request, adapted, hasRecords ? "read" : "control"),
    );
  }

  /**
   * Returns a writer that continues at the end of a partition.
   *
   * @param origins the id of the topic that is copied, followed by its own origins; empty to append to any partition
   * @throws QuireError NOT_A_COPY if the partition has records that are no copies from this topic; TOPIC_NOT_FOUND
   */
  async writer(at: CopiedPartition, origins: readonly string[], limits: CallLimits = {}): Promise<CopyWriter> {
    const writer = new CopyWriter(this.#metadata, this.#ports.clock, at, origins.slice(0, copyLimits.origins));
    await writer.findEnd(limits);
    return writer;
  }

  /** Returns the committed offsets of a consumer group in these partitions. Partitions without one are left out. */
  groupPositions(
    group: string,
    partitions: readonly CopiedPartition[],
    limits: CallLimits = {},
  ): Promise<GroupPosition[]> {
    return readGroupPositions(this.#metadata, group, partitions, limits);
  }

  /**
   * Sets committed offsets of a consumer group, and creates the group if necessary. An offset outside of its partition
   * gets an outcome with OFFSET_OUT_OF_RANGE.
   *
   * @throws QuireError GROUP_NOT_EMPTY if the group has members; GROUP_KIND_MISMATCH, TOPIC_NOT_FOUND
   */
  setGroupPositions(
    group: string,
    positions: readonly GroupPosition[],
    limits: CallLimits = {},
  ): Promise<PositionOutcome[]> {
    return writeGroupPositions(this.#metadata, group, positions, limits);
  }
}
