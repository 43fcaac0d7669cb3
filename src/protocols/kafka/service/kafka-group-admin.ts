/** Lists, describes, resets and deletes Kafka's groups for Quire's own clients. */

import { type CallContext, maySee } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Offset } from "../../../base/ids.ts";
import { KAFKA_GROUPS_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import { visibleSummary } from "../../../server/routing/describe-group.ts";
import type {
  DescribedPartition,
  GroupDescription,
  GroupPlace,
  GroupSummary,
} from "../../../server/routing/group-description.ts";
import { listOffsets } from "../../../server/routing/list-offsets.ts";
import { catchUpWithTopic } from "../../../server/routing/newest-topic.ts";
import type { GroupOffset, GroupSelection } from "../../../server/routing/request-types.ts";
import type { OffsetReset, ResetResult } from "../../../server/routing/reset-offsets.ts";
import { kafkaCoordinatorOf } from "../state/groups/kafka-groups-port.ts";
import { askLags } from "./ask-lags.ts";
import { ask, askEach } from "./group-requests.ts";
import type { KafkaRouting } from "./kafka-routing.ts";
import { kafkaGroupNotFound, type ListedGroups } from "./local-descriptions.ts";

/** Returns the first selected groups that the caller may see. If there are more, it returns at least one. */
export async function listKafkaGroups(
  routing: KafkaRouting,
  { prefix, after: first, countMax }: GroupSelection,
  context: CallContext,
): Promise<ListedGroups> {
  const partitions = routing.view.topic(KAFKA_GROUPS_TOPIC)?.assignments ?? [];
  for (let after = first; ;) {
    const requests = partitions.map(
      ({ partition }) => ({ kind: "list", topic: KAFKA_GROUPS_TOPIC, partition, prefix, after }) as const,
    );
    const { groups, hasMore } = merge(await askEach<"list">(routing, requests, context));
    const visible = groups.filter(({ name }) => maySee(context, "group", name));
    if (visible.length > 0 || !hasMore)
      return {
        groups: visible.slice(0, countMax).map((group) => visibleSummary(group, context)),
        hasMore: hasMore || visible.length > countMax,
      };
    after = groups.at(-1)?.name;
  }
}

/** The result ends where the first of the incomplete lists ends. */
function merge(outcomes: readonly (ListedGroups | QuireError)[]): ListedGroups {
  const groups: GroupSummary[] = [];
  const ends: string[] = [];
  for (const outcome of outcomes) {
    if (outcome instanceof QuireError) throw outcome;
    groups.push(...outcome.groups);
    if (outcome.hasMore) ends.push(outcome.groups.at(-1)?.name ?? "");
  }
  const [end] = ends.sort();
  return {
    groups: groups.filter(({ name }) => end === undefined || name <= end).sort((a, b) => (a.name < b.name ? -1 : 1)),
    hasMore: end !== undefined,
  };
}

export async function describeKafkaGroup(
  routing: KafkaRouting,
  group: string,
  after: GroupPlace,
  context: CallContext,
): Promise<GroupDescription> {
  await checkAnyGroup(routing, group, context);
  const part = await ask<"describe">(
    routing,
    { kind: "describe", ...kafkaCoordinatorOf(group), group, after },
    context,
  );
  const isVisible = (topic: string): boolean => maySee(context, "topic", topic);
  const visible = part.partitions.filter(({ topic }) => isVisible(topic));
  // Without a committed offset, the answer is needed only for the range of the partition.
  const offsets = visible.map(({ topic, partition, progress }) => ({
    topic,
    partition,
    group,
    offset: progress?.offset ?? Number.MAX_SAFE_INTEGER,
  }));
  const lags = await askLags(routing, offsets, context);
  const partitions = visible.map(
    ({ topic, partition, memberId, progress, metadata, waitsFor }, at): DescribedPartition => {
      const lag = lags[at] as GroupOffset | QuireError;
      const committed = {
        offset: progress?.offset as Offset | undefined,
        committedMs: progress?.movedMs ?? 0,
        recordsPerSecond: progress?.recordsPerSecond ?? 0,
      };
      const owner = memberId === undefined ? undefined : { memberId, generation: part.generation };
      return {
        topic,
        partition,
        owner,
        nextMemberId: undefined,
        committed: lag instanceof QuireError ? lag : { ...lag, ...committed },
        ...(metadata && { metadata }),
        ...(waitsFor && { waitsFor }),
      };
    },
  );
  const members = part.members.map((member) => ({ ...member, topics: member.topics.filter(isVisible) }));
  return { summary: visibleSummary(part.summary, context), members, partitions, next: part.next };
}

/** @throws QuireError GROUP_NOT_FOUND, GROUP_NOT_EMPTY */
export async function deleteKafkaGroup(routing: KafkaRouting, group: string, context: CallContext): Promise<void> {
  await checkAnyGroup(routing, group, context);
  await ask<"delete">(routing, { kind: "delete", ...kafkaCoordinatorOf(group), group }, context);
}

/** Like `resetOffsets`. The offsets of all positions that were found are committed at once. */
export async function resetKafkaOffsets(
  routing: KafkaRouting,
  reset: OffsetReset,
  context: CallContext,
): Promise<ResetResult[]> {
  const { group, partitions, positionOf, validateOnly } = reset;
  await routing.kafkaCalls.ensureCoordinators(context);
  const queries = partitions.map((at) => ({ ...at, position: positionOf(at) }));
  const targets = await listOffsets(routing, queries, context);
  const results = partitions.map((at, i): ResetResult => {
    const target = targets[i];
    const outcome =
      target instanceof QuireError
        ? { offset: undefined, error: target }
        : { offset: target?.offset, error: undefined };
    return { ...at, offsetBefore: undefined, ...outcome };
  });
  const offsets = results.flatMap(({ topic, partition, offset }) =>
    offset === undefined ? [] : { topic, partition, offset, metadata: reset.metadata?.get(`${topic}/${partition}`) },
  );
  const before = (
    await ask<"reset">(routing, { kind: "reset", ...kafkaCoordinatorOf(group), group, offsets, validateOnly }, context)
  ).values();
  return results.map((result) =>
    result.offset === undefined
      ? result
      : { ...result, offsetBefore: (before.next().value ?? undefined) as Offset | undefined },
  );
}

async function checkAnyGroup(routing: KafkaRouting, group: string, context: CallContext): Promise<void> {
  const exists = (): boolean => routing.view.topic(KAFKA_GROUPS_TOPIC) !== undefined;
  // The first group may just have created the topic.
  if (!exists()) await catchUpWithTopic(routing, KAFKA_GROUPS_TOPIC, context);
  if (!exists()) throw kafkaGroupNotFound(group);
}
