/** Describes Kafka's groups for operators and statistics, as plain data. */

import { RisingRate } from "../../../../core/broker/group-offsets/rising-rate.ts";
import type { ClusterView, TopicPartition } from "../../../../core/cluster/view.ts";
import type { KafkaGroupCoordinator } from "./kafka-group-coordinator.ts";
import type { KafkaGroupDescription } from "./kafka-groups-port.ts";
import type { StoredGroup, StoredOffset } from "./stored-group.ts";

export interface OffsetProgress extends TopicPartition {
  readonly offset: number;
  /**
   * The time at which the offset last changed, in milliseconds since 1970. Kafka's clients also commit offsets that
   * have not changed.
   */
  readonly movedMs: number;
  readonly recordsPerSecond: number;
}

export interface InspectedGroup extends KafkaGroupDescription {
  readonly offsets: readonly OffsetProgress[];
}

interface Seen extends Pick<OffsetProgress, "offset" | "movedMs"> {
  readonly rate: RisingRate;
}

/**
 * What the last inspection has seen. Statistics inspect every group regularly, so commits need not keep any of this.
 */
const lastSeen = new WeakMap<Readonly<StoredGroup>, ReadonlyMap<StoredOffset["replicaSetId"], Seen>>();

/** Returns undefined for an unknown group. @param nowMs the monotonic time */
export function inspectGroup(
  coordinator: Pick<KafkaGroupCoordinator, "describe" | "stored">,
  groupId: string,
  { view, nowMs }: { readonly view: Pick<ClusterView, "partitionOf">; readonly nowMs: number },
): InspectedGroup | undefined {
  const description = coordinator.describe(groupId);
  const stored = coordinator.stored.groups.get(groupId);
  if (description === undefined || stored === undefined) return description && { ...description, offsets: [] };
  const before = lastSeen.get(stored);
  const seen = new Map<StoredOffset["replicaSetId"], Seen>();
  const offsets: OffsetProgress[] = [];
  for (const { replicaSetId, offset, committedMs } of stored.offsets.values()) {
    const found = view.partitionOf(replicaSetId);
    if (found === undefined || offset < 0) continue;
    const last = before?.get(replicaSetId);
    const movedMs = last?.offset === offset ? last.movedMs : committedMs;
    const rate = last === undefined || offset < last.offset ? new RisingRate(offset, nowMs) : last.rate;
    seen.set(replicaSetId, { offset, movedMs, rate });
    offsets.push({
      topic: found.topic.name,
      partition: found.partition.partition,
      offset,
      movedMs,
      recordsPerSecond: rate.perSecond(offset, nowMs),
    });
  }
  lastSeen.set(stored, seen);
  return { ...description, offsets };
}

export const partitionKey = ({ topic, partition }: TopicPartition): string => `${topic}/${partition}`;

/** Returns the members by the `partitionKey` of their partitions. */
export const ownersOf = ({
  members,
}: KafkaGroupDescription): ReadonlyMap<string, KafkaGroupDescription["members"][number]> =>
  new Map(members.flatMap((member) => member.partitions.map((at) => [partitionKey(at), member] as const)));
