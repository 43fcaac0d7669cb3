/**
 * Queue groups and schedules in the cluster metadata, and the ports to read and change them. The state of jobs is in
 * the partitions.
 */

import type { Authored, Authors } from "../../base/access/authors.ts";
import type { Abandoning } from "../../base/queues/abandonment-rules.ts";
import type { QueueSettings } from "../../base/queues/queue-settings.ts";
import type { Recurrence } from "../../base/queues/recurrence.ts";
import type { MissedOccurrences, ScheduleOverlap } from "../../base/queues/schedule-rules.ts";
import type { ServedQueue } from "../../base/queues/served-queue.ts";
import type { ShareSettings, ShareSettingsChange } from "../../base/queues/share-settings.ts";
import type { Leadership } from "../replica/replica-ports.ts";

export interface QueueGroupInfo {
  /** Groups and schedules share one counter for ids. No id is used twice. */
  readonly id: number;
  readonly topic: string;
  readonly name: string;
  /** The group begins at the end of the partitions below this number, and at the start of the others. */
  readonly latestPartitions: number;
  /** By partition. The group skips the records before these offsets. */
  readonly startOffsets?: readonly number[];
  /** Whether it was created as a share group of Kafka. */
  readonly isShare?: true;
  readonly settings: QueueSettings;
  /** The number of changes of the filter. Absent means 0. */
  readonly filterVersion?: number;
  /** Present if the group serves an AMQP queue, whose rules then apply. */
  readonly amqp?: ServedQueue;
  /** Absent if no rule restricts the dead letters. */
  readonly deadLetterRoute?: DeadLetterRoute | undefined;
}

export interface DeadLetterRoute {
  readonly authors: Authors;
  /** False for a default topic, which needs no rule that allows it. */
  readonly isChosen: boolean;
}

/** Bytes are in base64. */
export interface ScheduledRecord {
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly headers: readonly { readonly key: string; readonly value: string }[];
}

export interface ScheduleSpec extends Recurrence {
  readonly topic: string;
  readonly name: string;
  readonly record: ScheduledRecord;
  readonly priority: number;
  readonly tenant: string;
  /** Absent for the default, like `missed`. */
  readonly overlap?: Exclude<ScheduleOverlap, "allow"> | undefined;
  readonly missed?: Exclude<MissedOccurrences, "recent"> | undefined;
}

export interface ScheduleInfo extends ScheduleSpec {
  readonly id: number;
  /** The partition whose leader appends the occurrences. */
  readonly partition: number;
  /** The divisor that has chosen `partition`. Absent if the topic has no growths. */
  readonly routedBy?: number;
  /** The partitions from which the schedule has followed its key, oldest first. */
  readonly formerPartitions?: readonly number[];
  /** The time at which the recurrence was set. Occurrences lie after it. */
  readonly sinceMs: number;
  readonly authors?: Authors;
}

export interface QueuesView {
  /** Rises with every change. */
  readonly version: number;
  /** Returns all groups, sorted by topic and name. */
  groups(): readonly QueueGroupInfo[];
  group(id: number): QueueGroupInfo | undefined;
  /** Returns the groups of a topic, sorted by id. */
  groupsOf(topic: string): readonly QueueGroupInfo[];
  schedulesOf(topic: string): readonly ScheduleInfo[];
  /** Returns the settings that were chosen for a share group. */
  shareSettings(name: string): Partial<ShareSettings>;
  /** Returns the names that have such settings. */
  configuredShareGroups(): readonly string[];
  /** Whether the group or schedule was deleted. False for an id that newer metadata may contain. */
  isDeleted(id: number): boolean;
  /**
   * Returns the groups and schedules that were created, changed or deleted after a version. Undefined if they are too
   * many, or a snapshot has brought them.
   */
  changedSince(version: number): readonly { readonly id: number; readonly topic: string }[] | undefined;
}

export interface ConfigureQueue {
  readonly kind: "configure-queue";
  readonly topic: string;
  readonly name: string;
  /** Where a new group begins. Undefined if the group must exist; only then can the command change its filter. */
  readonly create: "earliest" | "latest" | undefined;
  /** Settings that are left out keep their values. */
  readonly settings: Partial<QueueSettings>;
  /** Replaces defaults if the command creates the group. */
  readonly defaults?: Partial<
    Pick<
      QueueSettings,
      keyof Abandoning | "failuresMax" | "retryDelayMsMin" | "retryDelayMsMax" | "deadLetterTopic" | "filter"
    >
  >;
  /** For a group that the command creates at `earliest`, or restarts. */
  readonly startOffsets?: readonly number[];
  /** Replaces an existing group by a new one with the same settings. */
  readonly restarts?: boolean;
  /** For a group that the command creates. */
  readonly isShare?: true;
  /** Present if the command declares the route of the dead letters. A restore or the controller sets it. */
  readonly by?: (Authored & Partial<Pick<DeadLetterRoute, "isChosen">>) | undefined;
}

/**
 * Its result has the id 0. An empty change is not written, and only returns the controller's
 * version.
 */
export interface ConfigureShareGroup {
  readonly kind: "configure-share-group";
  readonly name: string;
  readonly change: ShareSettingsChange;
  /** For a restore: a name that has settings keeps them, and all queue groups keep their `failuresMax`. */
  readonly onlyAdds?: true;
}

export interface DeleteQueue {
  readonly kind: "delete-queue";
  readonly topic: string;
  readonly name: string;
}

export interface SetSchedule {
  readonly kind: "set-schedule";
  readonly schedule: ScheduleSpec;
  /**
   * The time by which jobs are due. The time of the entry would not do: it is an upper bound, which one wrong clock can
   * raise.
   */
  readonly nowMs: number;
  /** A restore or the controller sets them. */
  readonly authors?: Authors;
}

export interface DeleteSchedule {
  readonly kind: "delete-schedule";
  readonly topic: string;
  readonly name: string;
}

export type QueueCommand = ConfigureQueue | ConfigureShareGroup | DeleteQueue | SetSchedule | DeleteSchedule;

/** The id of the group or schedule that a command is about, and the `QueuesView.version` that shows its result. */
export interface QueueChange {
  readonly id: number;
  readonly version: number;
}

/** Only the controller accepts these requests. `ClusterAdmin` names the errors of other brokers. */
export interface QueuesAdmin {
  /** A command that changes nothing is not written, because every worker configures its group when it starts. */
  changeQueues(command: QueueCommand): Promise<QueueChange>;
  /** Returns the term in which this broker is the controller. */
  controllerLeadership(): Leadership;
  /**
   * Resolves when a quorum has confirmed that this broker is still the controller, and its metadata has every
   * acknowledged change.
   */
  confirmController(): Promise<void>;
}

/** Whether the group belongs to an AMQP queue that has created its topic. */
export const ownsTopic = ({ amqp }: QueueGroupInfo): boolean => amqp?.ownsTopic === true;
