/** What statistics need to know about a consumer group, whether it is one of Quire's or one of Kafka's. */
import type { ReplicaSetId } from "../../base/ids.ts";
import type { GroupInfo } from "../../core/cluster/group-info.ts";
import type { KafkaGroupReport } from "../../core/links/broker-report.ts";
import type { Placement } from "./placements.ts";

/** A `GroupInfo` has these too. Of a Kafka group, only the owners of stalled partitions are known. */
export interface GroupFacts extends Pick<GroupInfo, "name" | "begunAfter" | "topics" | "filter" | "protocol"> {
  readonly members: {
    readonly size: number;
    get(memberId: string): { readonly clientId: string } | undefined;
    values?(): Iterable<{ readonly topics: readonly string[] }>;
  };
  readonly owners: { get(id: ReplicaSetId): { readonly memberId: string } | undefined };
  /** Present for a Kafka group. `isComplete` is false while its lag in a partition is unknown. */
  readonly kafka?: { readonly isComplete: boolean };
}

/** Whether members read the topic without owning its partitions, as those of a protocol may. */
export function readsWithoutOwners({ protocol, members }: GroupFacts, topic: string): boolean {
  if (protocol === undefined) return false;
  for (const { topics } of members.values?.() ?? []) if (topics.includes(topic)) return true;
  return false;
}

/** Returns a key that tells a Kafka group from a Quire group with the same name, and sorts right after it. */
export const groupKeyOf = ({ name, kafka }: Pick<GroupFacts, "name" | "kafka">): string =>
  kafka === undefined ? name : `${name}\0`;

/** No group of Quire begins after this generation, so the history of a Kafka group has a key of its own. */
export const KAFKA_BEGUN_AFTER = -1;

export function kafkaGroupFacts(
  { group, members, isComplete, stalledOwners }: KafkaGroupReport,
  topics: ReadonlyMap<string, Placement>,
): GroupFacts {
  const owners = new Map(
    stalledOwners.map((owner) => [topics.get(owner.topic)?.topic.assignments[owner.partition]?.replicaSetId, owner]),
  );
  return {
    name: group,
    begunAfter: KAFKA_BEGUN_AFTER,
    topics: [],
    members: { size: members, get: (memberId) => stalledOwners.find((owner) => owner.memberId === memberId) },
    owners,
    kafka: { isComplete },
  };
}
