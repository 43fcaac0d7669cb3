import type { QuireError } from "../../base/errors.ts";
import { type Filter, normalFilter } from "../../base/filters/filter.ts";
import type { PartitionWait } from "../../base/topics/partition-wait.ts";
import type {
  GroupMemberMessage,
  GroupPartitionMessage,
  GroupSummaryMessage,
  OffsetFetchAnswerMessage,
} from "../../wire/generated/messages.ts";
import { AssignmentStrategyCode, GroupStateCode, partitionWaitFrom } from "../../wire/messages/group-messages.ts";
import { fromStatus } from "../../wire/status.ts";
import type { Strategy } from "../consume/consume-options.ts";

/**
 * The state of a consumer group.
 * - `empty`: the group has no members.
 * - `stable`: every partition has the owner that the group coordinator has chosen.
 * - `reconciling`: the assignment of the partitions is changing.
 * - `unknown`: the state is unknown, for example because the group coordinator did not answer.
 */
export type GroupState = "empty" | "stable" | "reconciling" | "unknown";

export interface GroupSummary {
  readonly name: string;
  readonly state: GroupState;
  /** The number of members. */
  readonly members: number;
  /** The topics to which members subscribe or have subscribed by name, and those whose offsets were reset. */
  readonly topics: readonly string[];
  /** The node id of the group coordinator. Undefined if there is none. */
  readonly coordinator: number | undefined;
  readonly strategy: Strategy | undefined;
  /** Present if the group has a filter. Its lag and rate also count the records that do not match. */
  readonly filter?: Filter;
  /**
   * Present if the clients of another protocol form the group, for example `rocketmq`. They divide the partitions
   * themselves, so only locked partitions have an owner.
   */
  readonly protocol?: string;
  /** Present for a group of Kafka's clients. A Quire group can have the same name. */
  readonly kafka?: KafkaGroupDetails;
}

export interface KafkaGroupDetails {
  /** How members join, by the value of Kafka's setting `group.protocol`: `classic` or `consumer`. */
  readonly protocol: string;
  /** What the members share, for example `consumer` or `connect`. Empty if the group only has offsets. */
  readonly protocolType: string;
  /** The name of the assignment strategy. Empty if none is chosen. */
  readonly assignor: string;
}

export interface GroupMemberDescription {
  readonly memberId: string;
  /** The value of `ConsumeOptions.instance`. Undefined if the member has none. */
  readonly instance: string | undefined;
  readonly clientId: string;
  /** The network address of the member. Undefined if it is unknown, for example because the member is not connected. */
  readonly address: string | undefined;
  /** The names of the subscribed topics. Empty if the member subscribes to a pattern. */
  readonly topics: readonly string[];
  /** The pattern for the names of the subscribed topics. Empty if the member subscribes to names. */
  readonly pattern: string;
  readonly sessionTimeoutMs: number;
  /** The time in milliseconds since the member's last heartbeat. 0 if it is unknown. */
  readonly silentMs: number;
  /** The number of partitions that the member owns. */
  readonly partitions: number;
}

export interface GroupPartitionDescription {
  readonly topic: string;
  readonly partition: number;
  /** The id of the member that owns the partition. Undefined if no member owns it. */
  readonly owner: string | undefined;
  /**
   * The id of the member to which the group coordinator will assign the partition next. Undefined if no change is
   * planned or known.
   */
  readonly next: string | undefined;
  /**
   * Present while the group does not get the partition, because it was added with `keepOrder` and the group has not
   * finished the earlier records of its keys.
   */
  readonly waitsFor?: PartitionWait;
  readonly generation: number;
  /** The committed offset. Undefined if the group has none, or if `error` is set. */
  readonly committed: number | undefined;
  /**
   * The time at which the committed offset last changed, in milliseconds since 1970. Undefined if `committed` is
   * undefined.
   */
  readonly committedMs: number | undefined;
  /** The log start offset. */
  readonly earliest: number | undefined;
  /** The high watermark. */
  readonly latest: number | undefined;
  /**
   * The number of records from the committed offset to the high watermark, whether or not they match the group's
   * filter. Without a committed offset, the number of all records in the partition; undefined in a Kafka group, whose
   * consumers then choose where they begin.
   */
  readonly lag: number | undefined;
  /**
   * The approximate age in milliseconds of the oldest record that `lag` counts, according to its timestamp. 0 if `lag`
   * is 0.
   */
  readonly lagMs: number | undefined;
  /**
   * The number of records per second that the group has processed, according to its commits. Normally covers the last
   * 15 to 30 seconds.
   */
  readonly recordsPerSecond: number | undefined;
  /** The reason why the offsets and the lag in this partition are unknown. Undefined if they are known. */
  readonly error: QuireError | undefined;
}

export interface GroupDescription extends GroupSummary {
  readonly memberList: readonly GroupMemberDescription[];
  readonly partitions: readonly GroupPartitionDescription[];
}

function nameOf<Name extends string>(codes: Readonly<Record<Name, number>>, code: number): Name | undefined {
  return (Object.keys(codes) as Name[]).find((name) => codes[name] === code);
}

/** @internal */
export function groupSummary({
  name,
  state,
  members,
  topics,
  coordinatorNodeId,
  strategy,
  kafka,
  protocol,
  filter: message,
}: GroupSummaryMessage): GroupSummary {
  const filter = normalFilter(message);
  const stateName = nameOf(GroupStateCode, state) ?? "unspecified";
  const strategyName = nameOf(AssignmentStrategyCode, strategy) ?? "unspecified";
  return {
    name,
    state: stateName === "unspecified" ? "unknown" : stateName,
    members,
    topics,
    coordinator: coordinatorNodeId === 0 ? undefined : coordinatorNodeId,
    strategy: strategyName === "unspecified" ? undefined : strategyName,
    ...(filter !== undefined && { filter }),
    ...(protocol !== undefined && { protocol }),
    ...(kafka !== null && {
      kafka: { protocol: kafka.protocol, protocolType: kafka.protocolType, assignor: kafka.assignor },
    }),
  };
}

/** @internal */
export const memberDescription = ({ instanceId, address, ...member }: GroupMemberMessage): GroupMemberDescription => ({
  ...member,
  instance: instanceId === "" ? undefined : instanceId,
  address: address === "" ? undefined : address,
});

/** @internal */
export function partitionDescription({
  topic,
  partition,
  memberId,
  nextMemberId,
  generation,
  progress,
  waitsFor,
}: GroupPartitionMessage): GroupPartitionDescription {
  const known = progress === null || progress.error !== null ? undefined : progress;
  return {
    topic,
    partition,
    owner: memberId === "" ? undefined : memberId,
    next: nextMemberId === "" ? undefined : nextMemberId,
    ...(waitsFor != null && { waitsFor: partitionWaitFrom(waitsFor) }),
    generation,
    committed: known?.offset,
    committedMs: known?.offset === undefined ? undefined : known.committedMs,
    earliest: known?.logStartOffset,
    latest: known?.highWatermark,
    lag: known === undefined ? undefined : lagOf(known),
    lagMs: known?.lagMs,
    recordsPerSecond: known?.recordsPerSecond,
    error: progress?.error == null ? undefined : fromStatus(progress.error),
  };
}

/** @internal */
export function kafkaPartitionDescription(message: GroupPartitionMessage): GroupPartitionDescription {
  const described = partitionDescription(message);
  return described.committed === undefined ? { ...described, lag: undefined, lagMs: undefined } : described;
}

const lagOf = ({ offset, logStartOffset, highWatermark, abortedRecords }: OffsetFetchAnswerMessage): number =>
  Math.max(0, highWatermark - Math.max(offset ?? logStartOffset, logStartOffset) - abortedRecords);
