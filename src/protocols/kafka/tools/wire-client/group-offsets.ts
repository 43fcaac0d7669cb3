/** Reads and sets the committed offsets of groups, as Kafka's tools do: without joining. */
import { NATIVE_OFFSET_METADATA } from "../../protocol/native-offset-metadata.ts";
import { FindCoordinatorClient } from "./generated/find-coordinator.ts";
import { ListGroupsClient } from "./generated/list-groups.ts";
import { OffsetCommitClient } from "./generated/offset-commit.ts";
import { OffsetFetchClient } from "./generated/offset-fetch.ts";
import { addressOf, type KafkaCluster, type KafkaPartition } from "./kafka-cluster.ts";
import { succeeded } from "./kafka-error.ts";

export interface GroupOffset extends KafkaPartition {
  readonly offset: number;
  /** The text that the consumer has committed with the offset. */
  readonly metadata?: string | undefined;
}

/**
 * The groups of other protocol types, such as those of Connect's workers, have no offsets. A group that only commits
 * has the empty type.
 */
const TYPES_WITH_OFFSETS = ["", "consumer", "streams"];

/**
 * Returns the names of the groups that may have offsets, or of other protocol types. Each broker knows only those that
 * it coordinates.
 */
export function listGroups(
  cluster: KafkaCluster,
  types: readonly string[] = TYPES_WITH_OFFSETS,
  typesFilter: readonly string[] = [],
): Promise<string[]> {
  const listAt = async (address: string) =>
    succeeded(
      `listing the groups at ${address}`,
      await cluster.brokers.send(address, ListGroupsClient, { typesFilter }),
    ).groups;
  return cluster.retrying(async () => {
    const groups = (await Promise.all(cluster.addresses.map(listAt))).flat();
    return [
      ...new Set(groups.filter(({ protocolType }) => types.includes(protocolType)).map(({ groupId }) => groupId)),
    ];
  });
}

/**
 * Returns all offsets of a group. Those that an open transaction holds do not count. `isNative` asks for those of
 * Quire's own groups instead.
 */
export function fetchGroupOffsets(
  cluster: KafkaCluster,
  groupId: string,
  { isNative = false } = {},
): Promise<GroupOffset[]> {
  const action = `reading the offsets of ${groupId}`;
  return atCoordinator(cluster, groupId, async (address) => {
    // Version 2 is the first that lists all topics, and version 8 has another layout.
    const response = await cluster.brokers.send(
      address,
      OffsetFetchClient,
      { groupId, topics: null },
      { minVersion: 2, maxVersion: 7 },
    );
    return succeeded(action, response).topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(
          (found) =>
            (found.metadata === NATIVE_OFFSET_METADATA) === isNative && succeeded(action, found).committedOffset >= 0,
        )
        .map(({ partitionIndex, committedOffset, metadata }) => ({
          topic,
          partition: partitionIndex,
          offset: committedOffset,
          metadata: metadata ?? "",
        })),
    );
  });
}

/**
 * Commits without a leader epoch, because that of another cluster means nothing here.
 *
 * @throws QuireError GROUP_NOT_EMPTY if the group has members
 */
export function commitGroupOffsets(
  cluster: KafkaCluster,
  groupId: string,
  offsets: readonly GroupOffset[],
): Promise<void> {
  const topics = [...new Set(offsets.map(({ topic }) => topic))].map((name) => ({
    name,
    partitions: offsets
      .filter(({ topic }) => topic === name)
      .map(({ partition, offset, metadata }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedMetadata: metadata,
      })),
  }));
  return atCoordinator(cluster, groupId, async (address) => {
    const response = await cluster.brokers.send(
      address,
      OffsetCommitClient,
      { groupId, generationIdOrMemberEpoch: -1, topics },
      { minVersion: 2 },
    );
    for (const { name, partitions } of response.topics) {
      for (const outcome of partitions)
        succeeded(`setting the offset of ${groupId} in ${name}/${outcome.partitionIndex}`, outcome);
    }
  });
}

export function atCoordinator<Result>(
  cluster: KafkaCluster,
  key: string,
  ask: (address: string) => Promise<Result>,
): Promise<Result> {
  return cluster.retrying(async () => {
    // Version 4 has another layout.
    const found = await cluster.askAny((address) =>
      cluster.brokers.send(address, FindCoordinatorClient, { key }, { maxVersion: 3 }),
    );
    return await ask(addressOf(succeeded(`finding the coordinator of ${key}`, found)));
  });
}
