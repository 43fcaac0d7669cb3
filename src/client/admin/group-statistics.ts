import type { GroupStatisticsMessage, StalledPartitionMessage } from "../../wire/generated/messages.ts";
import type { PageOptions } from "./statistics-page.ts";

/** A partition in which a consumer group makes no progress, although it has unprocessed records. */
export interface StalledPartition {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the record at which the group waits. */
  readonly offset: number;
  /** The time since which the group has not moved on, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** The id of the member that owns the partition. Undefined if no member owns it. */
  readonly memberId: string | undefined;
  readonly clientId: string | undefined;
}

export interface GroupStatistics {
  readonly group: string;
  /** Present for a group of Kafka's clients. A Quire group can have the same name. */
  readonly kafka?: true;
  /** Present if the clients of another protocol form the group, for example `rocketmq`. */
  readonly protocol?: string;
  /** Present if the group has a filter. Its lag and rate also count the records that do not match. */
  readonly isFiltered?: true;
  /** The number of members. */
  readonly members: number;
  /** The names of the topics in which the group has committed offsets: at most 100. */
  readonly topics: readonly string[];
  /** The number of unprocessed records. Undefined while it is unknown. */
  readonly lagRecords: number | undefined;
  /** The age in milliseconds of the oldest unprocessed record. Undefined while it is unknown. */
  readonly lagMs: number | undefined;
  /**
   * The records per second by which the lag has grown in the last minute; negative if the group catches up. Undefined
   * while it is unknown.
   */
  readonly lagGrowth: number | undefined;
  /** The number of records per second that the group has processed. */
  readonly recordsPerSecond: number;
  /**
   * The partition in which the group has made no progress for the longest time; those with an owner come first.
   * Undefined if it makes progress everywhere.
   */
  readonly stalled: StalledPartition | undefined;
}

export interface ListGroupStatisticsOptions extends Omit<PageOptions, "byDisplayName"> {
  /** Selects the groups that read this topic, with their lag in this topic alone. Default: all groups. */
  readonly topic?: string;
  /** Whether the list also contains the groups of Kafka's clients. Default: false. */
  readonly withKafka?: boolean;
  /** `lagTime`: longest behind first. `lagRecords`: most unprocessed records first. Default: `name`. */
  readonly order?: "name" | "lagTime" | "lagRecords";
}

/** @internal */
export function groupStatistics(message: GroupStatisticsMessage): GroupStatistics {
  const { group, kafka, isFiltered, members, topics, lagRecords, lagMs, lagGrowth, recordsPerSecond, stalled } =
    message;
  return {
    group,
    ...(kafka && { kafka }),
    ...(message.protocol !== undefined && { protocol: message.protocol }),
    ...(isFiltered === true && { isFiltered }),
    members,
    topics,
    lagRecords,
    lagMs,
    lagGrowth,
    recordsPerSecond,
    stalled: stalled === null ? undefined : stalledPartition(stalled),
  };
}

const stalledPartition = ({ memberId, clientId, ...rest }: StalledPartitionMessage): StalledPartition => ({
  ...rest,
  memberId: memberId || undefined,
  clientId: clientId || undefined,
});
