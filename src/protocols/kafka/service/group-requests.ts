/**
 * The requests with which operators and statistics reach the coordinators of Kafka's groups, and the leaders of their
 * topics. Between brokers, they travel as JSON.
 */

import type { Permission } from "../../../base/access/access.ts";
import { unreachable } from "../../../base/assert.ts";
import type { CallContext } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Offset } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { metadataBehind } from "../../../base/refusals.ts";
import { KAFKA_GROUPS_PARTITIONS, KAFKA_GROUPS_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import { groupNotEmpty } from "../../../core/cluster/metadata/group-change.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import type { GroupPlace } from "../../../server/routing/group-description.ts";
import { defineInternalTopic, type EnsureTopic } from "../../../server/routing/internal-topics.ts";
import { onGroup, onTopic } from "../../../server/routing/needs.ts";
import type { AskPartitions } from "../../../server/routing/peers/peer-call.ts";
import type { Routing } from "../../../server/routing/routing.ts";
import type { ShownOffset } from "../../../server/routing/shown-offsets.ts";
import type { OffsetToCommit } from "../state/groups/kafka-groups-port.ts";
import { kafkaGroupsOf } from "../state/groups/local-kafka-groups.ts";
import {
  type CoordinatedPart,
  describeLocally,
  kafkaGroupNotFound,
  type ListedGroups,
  listLocally,
} from "./local-descriptions.ts";

export interface CommittedAt extends TopicPartition {
  readonly offset: number;
  readonly metadata?: string | undefined;
}

/** Each request is for the leader of its partition. */
export type KafkaGroupRequest = TopicPartition &
  (
    | { readonly kind: "list"; readonly prefix: string; readonly after: string | undefined }
    | { readonly kind: "describe"; readonly group: string; readonly after: GroupPlace }
    | { readonly kind: "delete"; readonly group: string }
    | {
        readonly kind: "reset";
        readonly group: string;
        readonly offsets: readonly CommittedAt[];
        readonly validateOnly: boolean;
      }
    /** The lag that a group with this offset has, and the offset at which it continues. */
    | { readonly kind: "lag"; readonly offset: number; readonly group: string }
  );

interface Answers {
  readonly list: ListedGroups;
  readonly describe: CoordinatedPart;
  readonly delete: null;
  /** The offsets before the reset. */
  readonly reset: readonly (number | null)[];
  readonly lag: ShownOffset;
}

type Asked<Kind extends keyof Answers> = KafkaGroupRequest & { readonly kind: Kind };

const ANSWERS_AT_A_TIME = 16;

export interface KafkaCalls {
  readonly groups: AskPartitions<KafkaGroupRequest, unknown>;
  readonly ensureCoordinators: EnsureTopic;
}

export const defineKafkaCalls = (routing: Routing): KafkaCalls => ({
  groups: routing.peers.defineForPartitions<KafkaGroupRequest, unknown>({
    kind: "kafka-groups",
    rpc: "transactions",
    writes: ({ kind }) => kind === "delete" || kind === "reset",
    requestsPerCall: () => limits.offsetsPerRequest,
    answersAtATime: ANSWERS_AT_A_TIME,
    needs,
    answer: (request) => answer(routing, request),
  }),
  ensureCoordinators: defineInternalTopic(routing, {
    kind: "create-group-coordinators",
    name: KAFKA_GROUPS_TOPIC,
    partitions: KAFKA_GROUPS_PARTITIONS,
  }),
});

/** Returns one outcome for each request, in the same order. */
export function askEach<Kind extends keyof Answers>(
  { kafkaCalls }: { readonly kafkaCalls: KafkaCalls },
  requests: readonly Asked<Kind>[],
  context: CallContext,
): Promise<(Answers[Kind] | QuireError)[]> {
  return kafkaCalls.groups.each(requests, context) as Promise<(Answers[Kind] | QuireError)[]>;
}

export async function ask<Kind extends keyof Answers>(
  routing: { readonly kafkaCalls: KafkaCalls },
  request: Asked<Kind>,
  context: CallContext,
): Promise<Answers[Kind]> {
  const [outcome] = await askEach<Kind>(routing, [request], context);
  if (outcome instanceof QuireError) throw outcome;
  return outcome as Answers[Kind];
}

function needs(request: KafkaGroupRequest): Permission[] {
  // The broker that asks leaves out the groups that its caller may not see.
  if (request.kind === "list") return [];
  if (request.kind === "lag") return [onTopic("describe", request.topic)];
  if (request.kind === "reset")
    return [onGroup("read", request.group), ...request.offsets.map(({ topic }) => onTopic("read", topic))];
  return [onGroup(request.kind, request.group)];
}

async function answer(routing: Routing, request: KafkaGroupRequest): Promise<Answers[keyof Answers]> {
  const { dataPlane, view } = routing;
  switch (request.kind) {
    case "list":
      return listLocally(routing, request);
    case "describe":
      return describeLocally(routing, request);
    case "delete":
      return await deleteLocally(routing, request.group);
    case "reset":
      return await resetLocally(routing, request);
    case "lag": {
      const { topic, partition, offset, group } = request;
      const { term, ...lag } = await dataPlane.committedOffset({
        topic,
        partition,
        group,
        owner: undefined,
        assumedOffset: offset as Offset,
      });
      return { ...lag, leader: { nodeId: view.self, term } };
    }
    default:
      return unreachable(request);
  }
}

async function deleteLocally({ dataPlane }: Routing, group: string): Promise<null> {
  const coordinator = kafkaGroupsOf(dataPlane).of(group);
  const refusal = await coordinator.deleteGroup(group);
  if (refusal === undefined) return null;
  throw refusal.refusal === "NON_EMPTY_GROUP"
    ? groupNotEmpty(group, coordinator.describe(group)?.members.length ?? 0)
    : kafkaGroupNotFound(group);
}

async function resetLocally(
  { dataPlane, view }: Routing,
  { group, offsets, validateOnly }: Asked<"reset">,
): Promise<Answers["reset"]> {
  const coordinator = kafkaGroupsOf(dataPlane).of(group);
  const members = coordinator.describe(group)?.members.length ?? 0;
  if (members > 0) throw groupNotEmpty(group, members);
  const commits = offsets.map((at): OffsetToCommit => {
    const replicaSetId = view.partition(at)?.replicaSetId;
    // The broker that the client asked has found the partition. If it was deleted since, that broker refuses the retry.
    if (replicaSetId === undefined) throw metadataBehind(view.self, at.topic);
    return { replicaSetId, offset: at.offset, leaderEpoch: -1, metadata: at.metadata ?? "" };
  });
  const before = commits.map(({ replicaSetId }) => {
    const offset = coordinator.stored.groups.get(group)?.offsets.get(replicaSetId)?.offset ?? -1;
    return offset < 0 ? null : offset;
  });
  const refusal = validateOnly ? undefined : await coordinator.commitOffsets(group, commits);
  if (refusal !== undefined) throw new QuireError("QUOTA_EXCEEDED", refusal.message ?? refusal.refusal);
  return before;
}
