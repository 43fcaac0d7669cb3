/**
 * The statistics that a broker reports about itself and about the partitions that it leads. Other brokers receive them
 * as `ReportStatisticsResponse` and `ReportPartitionsResponse` (peer.proto), whose decoded form is the same.
 */

import type { Links } from "../../base/cluster/broken-links.ts";
import type { DamagedFile, VerificationStatus } from "../../base/cluster/verification-status.ts";
import type { StoreCounts, TierSizes } from "../../base/topics/tier-sums.ts";
import type { HeldSchedule } from "../broker/queues/queues-port.ts";
import type { TierReport } from "../broker/tiers/tiers-port.ts";
import type { HoldUp } from "../broker/transactions/participant/hold-ups.ts";
import type { TopicPartition } from "../cluster/view.ts";

/** The rates at which records are written and read. */
export interface Traffic {
  /** Records per second that producers have written. */
  readonly recordsIn: number;
  /** Bytes per second that producers have written, as stored. */
  readonly bytesIn: number;
  /** Records per second that were sent to consumers. */
  readonly recordsOut: number;
  /** Bytes per second that were sent to consumers, as stored. */
  readonly bytesOut: number;
}

export type DamagedObject = TopicPartition & TierReport["damaged"][number];

/** Records that a rollback has taken from the cluster. */
export interface LossReport {
  /** Empty for the cluster metadata, and for a partition of an unknown topic. */
  readonly topic: string;
  readonly partition: number;
  readonly fromOffset: number;
  /** Equals `fromOffset` if no records were set aside. */
  readonly endOffset: number;
  /** False if the partition may still have some of these records, or may have lost none. */
  readonly isCertain: boolean;
  readonly folder: string;
  readonly noticedMs: number;
}

/** A broker's work on the object store. */
export interface StoreReport {
  readonly counts: StoreCounts;
  readonly uploadAfterMs: number;
  /**
   * The error of the partition whose work has failed for the longest time, and that time. Empty and 0 if none fails.
   */
  readonly failure: string;
  readonly failingMs: number;
  readonly damaged: readonly DamagedObject[];
}

/** The resources that a broker uses. */
export interface ResourceReport {
  /** Undefined if the file system does not report its size. */
  readonly diskBytes?: number | undefined;
  readonly diskFreeBytes?: number | undefined;
  /**
   * The time until the disk refuses records, at the present rate (`DiskTrend`). Undefined while the free space does not
   * shrink.
   */
  readonly diskFullInMs?: number | undefined;
  readonly memoryBytes: number;
  /** The processor time of the process as a share of one core. */
  readonly cpu: number;
  /** The 99th percentile of the event loop's delay. */
  readonly eventLoopDelayMs: number;
  /** The 99th percentile of the duration of syncs to disk. Undefined if there were none. */
  readonly syncMs?: number | undefined;
}

/** What protects a broker. */
export interface SecurityReport {
  /** Whether the broker listens beyond loopback, and accepts connections without TLS. */
  readonly lacksTls: boolean;
  /** Whether the broker listens beyond loopback, and serves callers without credentials. */
  readonly lacksLogins: boolean;
  readonly certificates: readonly CertificateReport[];
}

/** The certificate that expires first in one of a broker's files. */
export interface CertificateReport {
  /** `broker`, `authority` or `client_authority`. */
  readonly kind: string;
  readonly expiresMs: number;
}

/** Protocols add fields of their own: see `RunningProtocol.report`. */
export interface BrokerReport extends ResourceReport, SecurityReport {
  readonly httpAddress: string;
  readonly release: string;
  readonly startedMs: number;
  readonly leaders: number;
  readonly replicas: number;
  /** The size of all replicas. */
  readonly logBytes: number;
  /** The number of open streams of clients. */
  readonly streams: number;
  /** Whether the disk is too full for records. */
  readonly refusesRecords: boolean;
  readonly topics: readonly TopicReport[];
  readonly groups: readonly GroupReport[];
  /** The groups of Kafka's clients that the broker coordinates. */
  readonly kafkaGroups?: readonly KafkaGroupReport[];
  readonly queues: readonly QueueGroupReport[];
  /** Some of the held schedules in the partitions that the broker leads. */
  readonly heldSchedules?: readonly HeldSchedule[];
  /** One sentence for each route whose authors lack a permission. */
  readonly suspendedRoutes?: readonly string[];
  /** Some of the clients that repeat a refused request. */
  readonly stuckClients?: readonly { readonly summary: string; readonly remedy: string }[];
  /** Some of the losses whose records the broker keeps after a rollback. */
  readonly losses?: readonly LossReport[];
  readonly holdUps?: readonly HoldUp[];
  /** Null if the broker has no object store. */
  readonly store?: StoreReport | null;
  /** After decoding, its missing cycles are null. */
  readonly verification?: VerificationStatus | null;
  /** Some of the files that the verification could not repair. */
  readonly damagedFiles?: readonly DamagedFile[];
  /** All other brokers, as the replication to them shows. */
  readonly followers: readonly FollowerReport[];
  readonly links?: Links | null;
  /** Only in the answer to a cursor: the first page of the changed rows. `topics` and `queues` are then empty. */
  readonly rows?: RowsPage | null;
}

/** A place in the sequence in which a broker has measured its topics and queue groups. */
export interface RowsCursor {
  /** Identifies the sequence. If it changes, all earlier rows are void. */
  readonly epoch: string;
  readonly serial: number;
}

/** The rows after a cursor, and the cursor after them. */
export interface RowsPage extends RowsCursor {
  readonly hasMore: boolean;
  readonly topics: readonly TopicReport[];
  readonly queues: readonly QueueGroupReport[];
  readonly deletedTopics: readonly string[];
  readonly deletedQueues: readonly number[];
}

/** The replicas on another broker, as the leader of their partitions sees them. */
export interface FollowerReport {
  readonly nodeId: number;
  /** The number of replicas that lack records. While the other broker is not connected, all its replicas count. */
  readonly incomplete: number;
  /**
   * The 90th percentile of the time until records are on the other broker's disk. Undefined if none were sent in the
   * last seconds.
   */
  readonly delayMs?: number | undefined;
}

/** A topic of which a broker has replicas. The traffic is that of the partitions that the broker leads. */
export interface TopicReport extends Traffic {
  readonly topic: string;
  /** The number of partitions that the broker leads. */
  readonly leaders: number;
  /** The size of the partitions that the broker leads. */
  readonly ledBytes: number;
  /** What the object store has of these partitions. */
  readonly tier?: TierSizes | null;
  /** The size of all replicas on the broker. */
  readonly logBytes: number;
  /**
   * The number of partitions that the broker leads and of which another replica lacks records, although all their
   * brokers are connected.
   */
  readonly incomplete: number;
}

/** The `topic` of a `GroupReport` that sums up the group's topics for which the report has no room. */
export const OTHER_TOPICS = "";

/** The progress of a consumer group in the partitions of one topic that a broker leads. */
export interface GroupReport {
  readonly group: string;
  readonly topic: string;
  readonly lagRecords: number;
  /** The age of the oldest unprocessed record. Undefined if it is unknown. */
  readonly lagMs?: number | undefined;
  readonly recordsPerSecond: number;
  /**
   * The partition in which the group has made no progress for the longest time. Undefined if it makes progress
   * everywhere.
   */
  readonly stalledPartition?: number | undefined;
  readonly stalledOffset: number;
  readonly stalledSinceMs: number;
}

/** A group of Kafka's clients, as its coordinator sees it. */
export interface KafkaGroupReport {
  readonly group: string;
  readonly members: number;
  /** The progress in each topic with committed offsets. Their field `group` is empty. */
  readonly topics: readonly GroupReport[];
  /** Whether the lag is known in all partitions. */
  readonly isComplete: boolean;
  /** The members that own the stalled partitions of `topics`. */
  readonly stalledOwners: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly memberId: string;
    readonly clientId: string;
  }[];
}

/** A queue group in the partitions that a broker leads. `QueueStatus` in queue.proto describes the numbers of jobs. */
export interface QueueGroupReport {
  readonly id: number;
  /** The number of partitions whose jobs are counted. */
  readonly partitions: number;
  readonly waiting: number;
  readonly delayed: number;
  readonly running: number;
  readonly retrying: number;
  readonly dead: number;
  readonly oldestWaitingMs: number;
  readonly heldKeys: number;
  readonly fullPartitions: number;
  /** The number of workers that are connected to the broker or hold its jobs. */
  readonly workers: number;
  /** The number of jobs that they can run at a time. Undefined if it is unknown. */
  readonly concurrency?: number | undefined;
  readonly donePerSecond: number;
  /** Failed attempts. */
  readonly failedPerSecond: number;
  /** The time since the last job became a dead letter. Undefined if none did since the broker's start. */
  readonly deadLetterAgeMs?: number | undefined;
  /** In a group that can be abandoned, the time since which jobs wait while no worker asks for any. */
  readonly unusedSinceMs?: number | undefined;
  /** The replicated totals of an AMQP queue. Undefined for other groups. */
  readonly received?: number | undefined;
  readonly acknowledged?: number | undefined;
}

/** A partition that a broker leads. */
export interface PartitionReport extends Traffic {
  readonly partition: number;
  readonly logBytes: number;
  readonly tier?: TierSizes | null;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** Node ids of the brokers whose replicas lack records, or to which the leader is not connected. */
  readonly incompleteNodeIds: readonly number[];
}

/** Selects the partitions `first` to `first + count - 1` of a topic. */
export interface PartitionsQuery {
  readonly topic: string;
  readonly first: number;
  readonly count: number;
}

/** Selects steps of all subjects. Large selections are read in pages. */
export interface HistoryQuery {
  readonly stepMs: number;
  /** The number of the first step, counted since 1970. */
  readonly first: number;
  readonly count: number;
  /** The number of subjects in the previous pages. */
  readonly skip: number;
}

/** The selected steps of a subject, in the order of `StepRing.read`. */
export interface SubjectValues {
  readonly kind: string;
  readonly key: string;
  readonly values: readonly number[];
}
