/** Converts descriptions of consumer groups to messages and back. */
import { QuireError } from "../base/errors.ts";
import { normalFilter } from "../base/filters/filter.ts";
import { nodeId } from "../base/ids.ts";
import { kafkaGroupLimits, MIB } from "../base/limits.ts";
import type { AssignmentStrategy } from "../core/cluster/group-info.ts";
import { firstPlace, lastPlace } from "../server/routing/describe-group.ts";
import type {
  DescribedPartition,
  GroupDescription,
  GroupPlace,
  GroupState,
  GroupSummary,
} from "../server/routing/group-description.ts";
import type { DescribeGroupResponse, GroupPartitionMessage, GroupSummaryMessage } from "../wire/generated/messages.ts";
import { AssignmentStrategyCode, GroupStateCode, partitionWaitFrom } from "../wire/messages/group-messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import { groupOffsetFrom, groupOffsetMessage } from "./offset-messages.ts";
import { decodePageToken, encodePageToken } from "./page-token.ts";
import { fitting } from "./response-size.ts";
import { groupName, refuseField } from "./validate.ts";

export const strategyCode = (strategy: AssignmentStrategy): number => AssignmentStrategyCode[strategy];

const stateNames = new Map<number, GroupState>([
  [GroupStateCode.empty, "empty"],
  [GroupStateCode.stable, "stable"],
  [GroupStateCode.reconciling, "reconciling"],
]);
export const stateFrom = (code: number): GroupState | undefined => stateNames.get(code);

/** The maximum size of the topic names in one summary. A thousand names of the maximum length fit. */
const TOPICS_BYTES_MAX = MIB / 2;

/** Returns the maximum size of a topic's name in a message. */
export const bytesOfName = (name: string): number => name.length + 3;

/** Returns the first topics, as many as fit into one summary. */
export const listedTopics = (topics: readonly string[]): readonly string[] =>
  topics.slice(0, fitting(topics, TOPICS_BYTES_MAX, bytesOfName));

export const summaryMessage = ({
  name,
  state,
  members,
  topics,
  coordinator,
  strategy,
  filter,
  protocol,
  kafka,
}: GroupSummary): GroupSummaryMessage => ({
  name,
  state: state === undefined ? GroupStateCode.unspecified : GroupStateCode[state],
  members,
  topics: listedTopics(topics),
  coordinatorNodeId: coordinator ?? 0,
  strategy: strategy === undefined ? AssignmentStrategyCode.unspecified : strategyCode(strategy),
  kafka: kafka ?? null,
  ...(protocol !== undefined && { protocol }),
  ...(filter !== undefined && { filter: { key: "", separator: "", where: "", ...filter } }),
});

/**
 * Returns the name of the Quire group or the id of the Kafka group that a request names.
 *
 * @throws QuireError INVALID_NAME, INVALID_FIELD
 */
export function namedGroup({
  group,
  kafkaGroup,
}: {
  readonly group: string;
  readonly kafkaGroup?: string | undefined;
}): string {
  if (kafkaGroup === undefined) return groupName(group, "group");
  if (group !== "") refuseField("group", "is set together with kafka_group", "set only one of them");
  const bytes = Buffer.byteLength(kafkaGroup);
  if (bytes > kafkaGroupLimits.idBytes)
    refuseField("kafka_group", `has ${bytes} bytes`, `the limit is ${kafkaGroupLimits.idBytes}`);
  return kafkaGroup;
}

const strategies = ["range", "uniform", "sticky"] as const satisfies readonly AssignmentStrategy[];

function summaryFrom({
  name,
  state,
  members,
  topics,
  coordinatorNodeId,
  strategy,
  protocol,
  filter: message,
}: GroupSummaryMessage): GroupSummary {
  const filter = normalFilter(message);
  return {
    name,
    state: stateFrom(state),
    members,
    topics,
    coordinator: coordinatorNodeId === 0 ? undefined : nodeId(coordinatorNodeId),
    strategy:
      protocol === undefined ? (strategies.find((each) => strategyCode(each) === strategy) ?? "uniform") : undefined,
    ...(protocol !== undefined && { protocol }),
    ...(filter !== undefined && { filter }),
  };
}

export const groupPartitionMessage = (edge: Edge, described: DescribedPartition): Init<GroupPartitionMessage> => ({
  topic: described.topic,
  partition: described.partition,
  memberId: described.owner?.memberId ?? "",
  generation: described.owner?.generation ?? 0,
  nextMemberId: described.nextMemberId ?? "",
  progress: groupOffsetMessage(edge, described.committed, described),
  ...(described.metadata && { kafkaMetadata: described.metadata }),
  ...(described.waitsFor && { waitsFor: described.waitsFor }),
});

function groupPartitionFrom({
  topic,
  partition,
  memberId,
  generation,
  nextMemberId,
  progress,
  waitsFor,
}: GroupPartitionMessage): DescribedPartition {
  return {
    topic,
    partition,
    owner: memberId === "" ? undefined : { memberId, generation },
    nextMemberId: nextMemberId === "" ? undefined : nextMemberId,
    committed:
      progress === null
        ? new QuireError("INTERNAL", "the group coordinator gave no offset for this partition")
        : groupOffsetFrom(progress),
    ...(waitsFor != null && { waitsFor: partitionWaitFrom(waitsFor) }),
  };
}

/** @throws QuireError INTERNAL if the answer has no summary */
export function groupDescriptionFrom({
  summary,
  members,
  partitions,
  nextPageToken,
}: DescribeGroupResponse): GroupDescription {
  if (summary === null) throw new QuireError("INTERNAL", "the group coordinator's answer lacks the group");
  return {
    summary: summaryFrom(summary),
    members,
    partitions: partitions.map(groupPartitionFrom),
    next: nextPageToken === "" ? lastPlace : groupPlaceFrom(nextPageToken),
  };
}

/**
 * Returns the page token for a position in a group's description. The token is empty at the beginning and at the end.
 */
export function groupPlaceToken(place: GroupPlace): string {
  const isEnd = (memberId: string, topic: string): boolean => place.memberId === memberId && place.topic === topic;
  if (isEnd(firstPlace.memberId, firstPlace.topic) || isEnd(lastPlace.memberId, lastPlace.topic)) return "";
  return encodePageToken({ after: `${place.memberId} ${place.topic} ${place.partition}`, prefix: "" });
}

/** @throws QuireError INVALID_PAGE_TOKEN */
export function groupPlaceFrom(pageToken: string): GroupPlace {
  const [memberId = "", topic = "", partition = ""] = decodePageToken(pageToken, "")?.after.split(" ") ?? [];
  return partition === "" ? firstPlace : { memberId, topic, partition: Number(partition) };
}
