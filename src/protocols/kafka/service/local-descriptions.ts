/** What the coordinator of Kafka's groups tells operators, in the shapes of Quire's own groups. */

import { QuireError } from "../../../base/errors.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import type { PartitionWait } from "../../../base/topics/partition-wait.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { lastPlace } from "../../../server/routing/describe-group.ts";
import type { DescribedMember, GroupPlace, GroupSummary } from "../../../server/routing/group-description.ts";
import type { Routing } from "../../../server/routing/routing.ts";
import {
  type InspectedGroup,
  inspectGroup,
  type OffsetProgress,
  ownersOf,
  partitionKey,
} from "../state/groups/inspect-group.ts";
import type { KafkaGroupCoordinator } from "../state/groups/kafka-group-coordinator.ts";
import type { KafkaMemberDescription } from "../state/groups/kafka-groups-port.ts";
import { kafkaGroupsOf } from "../state/groups/local-kafka-groups.ts";

export interface ListedGroups {
  /** Sorted by name. */
  readonly groups: readonly GroupSummary[];
  readonly hasMore: boolean;
}

interface CoordinatedPartition extends TopicPartition {
  readonly memberId: string | undefined;
  readonly progress: OffsetProgress | undefined;
  readonly metadata?: string;
  readonly waitsFor?: PartitionWait;
}

/** A part of a group's description, without the lag. */
export interface CoordinatedPart {
  readonly summary: GroupSummary;
  readonly members: readonly DescribedMember[];
  readonly partitions: readonly CoordinatedPartition[];
  readonly generation: number;
  readonly next: GroupPlace;
}

/**
 * The lists of all coordinators fit into one message, and so does a part of a description, even if its texts are as
 * long as possible.
 */
const LIST_LENGTH_MAX = 64 * KIB;
const MEMBERS_LENGTH_MAX = MIB;
const METADATA_LENGTH_MAX = 256 * KIB;
const PARTITIONS_MAX = 1_000;
const TOPICS_LISTED_MAX = 100;

export const kafkaGroupNotFound = (group: string): QuireError =>
  new QuireError(
    "GROUP_NOT_FOUND",
    `there is no Kafka group ${JSON.stringify(group)}; "quire group list" shows the existing ones`,
    { details: { group } },
  );

export function listLocally(
  routing: Routing,
  request: TopicPartition & { readonly prefix: string; readonly after: string | undefined },
): ListedGroups {
  const { prefix, after } = request;
  const coordinator = kafkaGroupsOf(routing.dataPlane).at(request);
  const ids = coordinator
    .list()
    .flatMap(({ groupId }) =>
      groupId.startsWith(prefix) && (after === undefined || groupId > after) ? [groupId] : [],
    );
  const groups: GroupSummary[] = [];
  let length = 0;
  for (const groupId of ids.sort()) {
    if (length > LIST_LENGTH_MAX) break;
    const summary = summarize(routing, inspect(routing, coordinator, groupId));
    const listed = { ...summary, topics: summary.topics.slice(0, TOPICS_LISTED_MAX) };
    groups.push(listed);
    length += JSON.stringify(listed).length;
  }
  return { groups, hasMore: groups.length < ids.length };
}

export function describeLocally(
  routing: Routing,
  { group: groupId, after }: { readonly group: string; readonly after: GroupPlace },
): CoordinatedPart {
  const group = inspect(routing, kafkaGroupsOf(routing.dataPlane).of(groupId), groupId);
  const summary = summarize(routing, group);
  const sorted = group.members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1)).map(describeMember);
  const remaining = sorted.filter(({ place = "" }) => place > after.memberId);
  const members = firstMembers(remaining);
  const lastMember = members.length < remaining.length ? members.at(-1) : undefined;
  const all = summary.topics
    .filter((topic) => topic >= after.topic)
    .flatMap((topic) => routing.view.topic(topic)?.assignments.map(({ partition }) => ({ topic, partition })) ?? [])
    .filter(({ topic, partition }) => topic !== after.topic || partition > after.partition);
  const owners = ownersOf(group);
  const waits = kafkaGroupsOf(routing.dataPlane).of(groupId).membership(groupId)?.waits;
  const offsets = new Map(group.offsets.map((offset) => [partitionKey(offset), offset]));
  const partitions: CoordinatedPartition[] = [];
  let length = 0;
  for (const at of all.slice(0, PARTITIONS_MAX)) {
    if (length > METADATA_LENGTH_MAX) break;
    const metadata = metadataOf(routing, groupId, at);
    const id = routing.view.partition(at)?.replicaSetId;
    const waitsFor = id === undefined ? undefined : waits?.waitOf(id);
    partitions.push({
      ...(waitsFor && { waitsFor }),
      ...at,
      memberId: owners.get(partitionKey(at))?.memberId,
      progress: offsets.get(partitionKey(at)),
      ...(metadata && { metadata }),
    });
    length += JSON.stringify(metadata).length;
  }
  const last = all.length > partitions.length ? all[partitions.length - 1] : undefined;
  return {
    summary,
    members,
    partitions,
    generation: group.generation,
    next: { ...lastPlace, ...last, memberId: lastMember?.place ?? lastPlace.memberId },
  };
}

function metadataOf({ view, dataPlane }: Routing, groupId: string, at: TopicPartition): string {
  const id = view.partition(at)?.replicaSetId;
  if (id === undefined) return "";
  return kafkaGroupsOf(dataPlane).of(groupId).stored.groups.get(groupId)?.offsets.get(id)?.metadata ?? "";
}

/** Each member lists all topics that its pattern matches, so the members can be much larger than the stored group. */
function firstMembers(members: readonly DescribedMember[]): DescribedMember[] {
  const first: DescribedMember[] = [];
  let length = 0;
  for (const member of members) {
    if (length > MEMBERS_LENGTH_MAX) break;
    first.push(member);
    length += JSON.stringify(member).length;
  }
  return first;
}

function inspect({ view, clock }: Routing, coordinator: KafkaGroupCoordinator, groupId: string): InspectedGroup {
  const group = inspectGroup(coordinator, groupId, { view, nowMs: clock.monotonicMs() });
  if (group === undefined) throw kafkaGroupNotFound(groupId);
  return group;
}

function summarize(
  { view }: Routing,
  { groupId, state, type, protocolType, protocol, members, offsets }: InspectedGroup,
): GroupSummary {
  const partitions = [...offsets, ...members.flatMap((member) => member.partitions)];
  return {
    name: groupId,
    state: state === "Empty" ? "empty" : state === "Stable" ? "stable" : "reconciling",
    members: members.length,
    topics: [...new Set([...members.flatMap(({ topics }) => topics), ...partitions.map(({ topic }) => topic)])].sort(),
    coordinator: view.self,
    strategy: undefined,
    kafka: { protocol: type, protocolType, assignor: protocol },
  };
}

function describeMember(member: KafkaMemberDescription, at: number): DescribedMember {
  const { memberId, instanceId, clientId, clientHost, topics, partitions, sessionTimeoutMs = 0, silentMs = 0 } = member;
  return {
    memberId,
    clientId,
    topics,
    sessionTimeoutMs,
    place: String(at).padStart(6, "0"),
    instanceId: instanceId ?? "",
    address: clientHost,
    pattern: "",
    silentMs: Math.round(silentMs),
    partitions: partitions.length,
  };
}
