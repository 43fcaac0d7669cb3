/** The port for the cluster that a mirror copies from. `quire-source.ts` and `kafka-source.ts` implement it. */

import type { QuireError } from "../../base/errors.ts";
import type { HeldDeadLetter, Range } from "../../base/records/copied-batch.ts";
import type { DetailsRequest, JobDetailsPage, ShareGroupConfigs } from "../../client/backup/backup-calls.ts";
import type { CopiedPartition, CopiedRange, ReadCopyOptions, ReadRange } from "../../client/copy/copier.ts";
import type { GroupPosition } from "../../client/copy/group-positions.ts";
import type { AccessRule, QueueDescription, TopicDescription } from "../../client/index.ts";
import type { TopicChoice } from "./topic-choice.ts";

export interface SourceTopic
  extends Pick<TopicDescription, "name" | "topicId" | "partitions" | "replicas" | "settings" | "createdMs">,
    Partial<Pick<TopicDescription, "writeQuorum" | "readQuorum" | "version" | "growths" | "amqpQueue" | "display">> {
  /** Say which state of protocols the copy lacks. */
  readonly notices?: readonly string[];
  /** Why the description is not complete. A copy with other settings could delete records that the source keeps. */
  readonly error?: QuireError;
}

export interface QueuePartition {
  readonly topic: string;
  readonly group: string;
  readonly partition: number;
}

/** Both lists are in rising order. */
export interface JobProgress {
  /** The finished jobs, including dead letters. */
  readonly finished: readonly Range[];
  readonly held: readonly HeldDeadLetter[];
}

export interface MirrorSource {
  readonly clusterId: string;
  topics(isChosen: (name: string) => boolean): Promise<readonly SourceTopic[]>;
  /** Like `Copier.read`. */
  read(at: CopiedPartition, offset: number, options: ReadCopyOptions): Promise<ReadRange>;
  /**
   * Returns the offset after the last acknowledged record of each partition, including the records of open
   * transactions.
   */
  endOffsets(topic: string): Promise<ReadonlyMap<number, number>>;
  /** Returns the queue groups of one topic, or of all. */
  queues(topic?: string): Promise<readonly QueueDescription[]>;
  /**
   * Whether queue groups may need records that compaction has replaced. Even brokers that do not return hidden batches
   * tell this.
   */
  hasHiddenJobs(at: CopiedPartition): Promise<boolean>;
  /** Returns the first records in a range before the log's start that queue groups have kept. Absent without jobs. */
  carried?(at: CopiedPartition, range: Range): Promise<CopiedRange>;
  /** Like `FinishedJobsReader.read`. */
  finishedJobs(at: QueuePartition, from: number, options?: { readonly withHeld: boolean }): Promise<JobProgress>;
  readonly groups: MirroredGroups;
  /** Present if the source has Kafka groups beside `groups`. */
  readonly kafkaGroups?: MirroredGroups;
  shareConfigs(): Promise<readonly ShareGroupConfigs[]>;
  /** Like `BackupCalls.kafkaConfigs`. Only for a source whose topics have versions. */
  kafkaConfigs?(topic: string): Promise<Record<string, string>>;
  /** Names the state that the source has, and that the mirror does not copy. */
  leftOut(choice: TopicChoice): Promise<readonly string[]>;
  /** Absent in a source without jobs. */
  readonly details?: SourceDetails;
  /** Absent unless the access rules are copied. */
  rules?(): Promise<SourceRules>;
}

export interface SourceRules {
  readonly rules: readonly AccessRule[];
  /** Names what has no rule, with the reason. */
  readonly leftOut: readonly string[];
}

interface SourceDetails {
  /** Returns whether each partition has job details. */
  exist(partitions: readonly CopiedPartition[]): Promise<readonly boolean[]>;
  /** Like `BackupCalls.exportDetails`. Its errors name the side. */
  export(at: CopiedPartition, request: DetailsRequest): AsyncIterable<JobDetailsPage>;
}

export interface MirroredPosition extends GroupPosition {
  /** The text that a Kafka consumer has committed with the offset. */
  readonly metadata?: string | undefined;
}

export interface SourcePosition extends Omit<MirroredPosition, "offset"> {
  readonly committed?: number | undefined;
  readonly error?: QuireError | undefined;
}

/**
 * The consumer groups of the source, and the groups of the same kind in the target. Quire's kind and Kafka's kind have
 * separate offsets.
 */
export interface MirroredGroups {
  list(): Promise<readonly string[]>;
  /** @throws QuireError GROUP_NOT_FOUND */
  inSource(group: string): Promise<readonly SourcePosition[]>;
  /** Returns at least the positions in these partitions. @throws QuireError GROUP_NOT_FOUND */
  inTarget(group: string, partitions: readonly CopiedPartition[]): Promise<readonly GroupPosition[]>;
  /** @throws QuireError GROUP_NOT_EMPTY if the group has members */
  setInTarget(group: string, positions: readonly MirroredPosition[]): Promise<void>;
}
