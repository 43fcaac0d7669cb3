/** The content of a manifest. docs/reference/backup.md describes it for users. */

import type { AccessRule, Quota } from "../../base/access/access.ts";
import type { Range } from "../../base/records/copied-batch.ts";
import type { FinishedJobs, RawQueue, RawSchedule, ShareGroupConfigs } from "../../client/backup/backup-calls.ts";
import type { TopicDescription } from "../../client/index.ts";

export interface SavedFile {
  readonly sha256: string;
  readonly bytes: number;
}

/** A page of `ExportJobDetails`. */
export interface DetailsFile extends SavedFile {
  /** Set for a page with postponed jobs. */
  readonly hasPostponements?: true;
  readonly linkedTopics: readonly string[];
}

/** A file with the batches of a range of offsets. Its first batch may begin before `from`. */
export interface Chunk extends Range, SavedFile {
  readonly records: number;
  /** The latest time at which one of its batches was accepted. */
  readonly acceptedMsMax: number;
  readonly hasTransactions: boolean;
  /** Set if it has records that compaction keeps only for queue groups. */
  readonly hasHidden?: true;
  /**
   * Set if it has flows, unique or replacing jobs, or jobs with their own retries. From format 5 on, like the next
   * field.
   */
  readonly hasJobFeatures?: true;
  /** The topics of the parents and children of its jobs. */
  readonly linkedTopics?: readonly string[];
  /** The last batch, by which the next backup recognizes that the partition still has the same history. */
  readonly last: { readonly offset: number; readonly term: number; readonly acceptedMs: number };
}

/** The chunks of a partition that the next backup can continue. No transaction was open in them. */
export interface Chain {
  readonly chunks: readonly Chunk[];
  /** The offset up to which the partition was read. */
  readonly to: number;
  /**
   * Since this time, by the clock of the machine that runs the backup, compaction may have removed records that the
   * chunks contain.
   */
  readonly sinceMs: number;
  /** The version of the topic at `sinceMs`. */
  readonly version: number;
  /** `compacted_offset` when the first chunk was read. 0 after another run has continued the chain. */
  readonly compactedOffset: number;
  /** The size of the chunks after the partition was last read from its start. 0 until that read has ended. */
  readonly fullBytes: number;
  /**
   * Whether all chunks were read with the records that compaction keeps only for queue groups. Absent in older backups.
   */
  readonly withHidden?: boolean;
}

export interface GroupOffset {
  readonly group: string;
  readonly offset: number;
  /** The text that a Kafka consumer has committed with the offset. */
  readonly metadata?: string | undefined;
}

export interface PartitionBackup {
  readonly startOffset: number;
  readonly endOffset: number;
  /** Records before `startOffset` that queue groups still need. */
  readonly carried: readonly Chunk[];
  readonly chain: Chain;
  /** The chunks from the first record of an open transaction on. */
  readonly tail: readonly Chunk[];
  /** The records of open transactions. They are in `tail`, but do not belong to the backup. */
  readonly open: readonly Range[];
  readonly groups: readonly GroupOffset[];
  /** The offsets of Kafka's groups, at most `endOffset`. Their ids are any text. Absent in older backups. */
  readonly kafkaGroups?: readonly GroupOffset[];
  /** In the order in which they must be imported. From format 5 on. */
  readonly details?: readonly DetailsFile[];
  /** The pages of the half messages that were undecided or dead at `endOffset`. From format 5 on. */
  readonly halfMessages?: readonly SavedFile[] | undefined;
}

export interface QueueBackup extends Pick<RawQueue, "group" | "settings" | "shareGroup" | "authorship"> {
  /** For each partition, the pages of its finished jobs. */
  readonly jobs: readonly (readonly FinishedJobs[])[];
}

/** The bytes are in Base64. */
export interface ScheduleBackup extends Omit<RawSchedule, "topic" | "key" | "value" | "headers"> {
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly headers: readonly { readonly key: string; readonly value: string }[];
}

/** The fields of an AMQP queue that also a build without AMQP needs. */
interface ServedQueueBackup {
  readonly vhost: string;
  readonly name: string;
  /** Absent for a stream. */
  readonly group?: string | undefined;
  readonly ownsTopic: boolean;
}

export interface TopicBackup
  extends Pick<
    TopicDescription,
    "name" | "topicId" | "replicas" | "writeQuorum" | "readQuorum" | "settings" | "createdMs" | "growths"
  > {
  readonly partitions: readonly PartitionBackup[];
  readonly queues: readonly QueueBackup[];
  readonly schedules: readonly ScheduleBackup[];
  /** The texts that Kafka clients have set, and read back. */
  readonly kafkaConfigs?: Readonly<Record<string, string>> | undefined;
  /** The stored AMQP queues whose messages are in the topic. From format 3 on. */
  readonly amqpQueues?: readonly ServedQueueBackup[] | undefined;
}

export interface AccessBackup {
  readonly users: readonly {
    readonly name: string;
    readonly roles: readonly string[];
    readonly hasPassword: boolean;
    readonly tokens: number;
    /** From feature level 10 on. */
    readonly notes?: Readonly<Record<string, string>>;
  }[];
  readonly rules: readonly AccessRule[];
  readonly quotas: readonly Quota[];
}

export interface Manifest {
  readonly id: string;
  readonly clusterId: string;
  /** The cluster time at the end of the capture. */
  readonly timeMs: number;
  /** The size of the chunks that this backup has written. */
  readonly writtenBytes: number;
  readonly topics: readonly TopicBackup[];
  /** Absent in a backup of chosen topics. */
  readonly access?: AccessBackup | undefined;
  /** From format 3 on. The protocol's `BackupPart` has the type. */
  readonly amqp?: object | undefined;
  /**
   * From format 4 on. The protocol's `BackupPart` has the type, and lists its files in fields with the name `files`.
   */
  readonly mqtt?: object | undefined;
  /** From format 5 on. Absent if no share group has configurations. */
  readonly shareGroups?: readonly ShareGroupConfigs[];
  /** Names the state that the cluster had, and this backup lacks. Absent in older backups. */
  readonly leftOut?: readonly string[];
}

/** The chains of partitions, by `chainName`. */
export type Chains = Map<string, Chain>;

export const chainName = (topicId: string, partition: number): string => `${topicId}/${partition}`;

export const chunksOf = ({ carried, chain, tail }: PartitionBackup): Chunk[] => [...carried, ...chain.chunks, ...tail];

export const chunkKey = (chain: string, { from, to, sha256 }: Pick<Chunk, "from" | "to" | "sha256">): string =>
  `chunks/${chain}/${from}-${to}-${sha256}`;

export const mqttKey = ({ bytes, sha256 }: SavedFile): string => chunkKey("mqtt", { from: 0, to: bytes, sha256 });

export const detailsKey = ({ bytes, sha256 }: SavedFile): string => chunkKey("jobs", { from: 0, to: bytes, sha256 });

export const detailsFilesOf = ({
  partitions,
}: {
  readonly partitions: readonly Pick<PartitionBackup, "details">[];
}): DetailsFile[] => partitions.flatMap(({ details = [] }) => details);

export const halfKey = ({ bytes, sha256 }: SavedFile): string => chunkKey("half", { from: 0, to: bytes, sha256 });

export const halfFilesOf = ({
  partitions,
}: {
  readonly partitions: readonly Pick<PartitionBackup, "halfMessages">[];
}): SavedFile[] => partitions.flatMap(({ halfMessages = [] }) => halfMessages);

/**
 * Returns the files of a part without knowing its type. Otherwise `prune` would delete the files of a protocol that its
 * build lacks.
 */
export const filesIn = (part: unknown): SavedFile[] =>
  typeof part === "object" && part !== null
    ? Object.entries(part).flatMap(([name, value]) => (name === "files" ? (value as SavedFile[]) : filesIn(value)))
    : [];

/** Returns all chunks of a backup, by their keys. */
export const filesOf = ({ topics, mqtt }: Manifest): Map<string, SavedFile> =>
  new Map([
    ...topics.flatMap(({ topicId, partitions }) =>
      partitions.flatMap((partition, at) =>
        chunksOf(partition).map((chunk) => [chunkKey(chainName(topicId, at), chunk), chunk] as const),
      ),
    ),
    ...topics.flatMap(detailsFilesOf).map((file) => [detailsKey(file), file] as const),
    ...topics.flatMap(halfFilesOf).map((file) => [halfKey(file), file] as const),
    ...filesIn(mqtt).map((file) => [mqttKey(file), file] as const),
  ]);

/** Ids sort by time: `20260131-080000-123`, in UTC. */
export const idOf = (timeMs: number): string =>
  new Date(timeMs).toISOString().replace(/[-:Z]/g, "").replace(/[T.]/g, "-");

/** Returns NaN for a text that is no id. */
export const timeOf = (id: string): number =>
  /^\d{8}-\d{6}-\d{3}$/.test(id)
    ? Date.parse(id.replace(/(....)(..)(..)-(..)(..)(..)-(...)/, "$1-$2-$3T$4:$5:$6.$7Z"))
    : Number.NaN;
