import { maySee } from "../../../../base/call-context.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type {
  OffsetFetchRequest,
  OffsetFetchRequestGroup,
  OffsetFetchResponse,
  OffsetFetchResponseGroup,
  OffsetFetchResponsePartitions,
} from "../../protocol/generated/offset-fetch.ts";
import type { KafkaCall } from "../server/api.ts";
import type { GroupEdge } from "./group-edge.ts";
import type { FetchedOffset } from "./native-groups.ts";

/** The first versions with a feature. */
const FROM = { groupError: 2, severalGroups: 8 } as const;
const GROUPS_AT_A_TIME = 64;
/**
 * EndTxn is answered before the markers are written, and clients pause for 100 ms or more after UNSTABLE_OFFSET_COMMIT.
 * The wait is short because the transaction may still be open, and heartbeats use the same connection.
 */
const MARKER_WAIT_MS = 100;

/** Partitions by topic. */
type Asked = Map<string, Set<number>>;

interface Query extends Omit<OffsetFetchRequestGroup, "topics"> {
  /** Null for all offsets of the group. */
  readonly asked: Asked | null;
}

/** An unknown group, topic or partition has the offset -1, and no error. */
export async function offsetFetch(
  edge: GroupEdge,
  request: OffsetFetchRequest,
  call: KafkaCall,
): Promise<OffsetFetchResponse> {
  const hasSeveral = call.version >= FROM.severalGroups;
  const queries = merge(
    hasSeveral
      ? request.groups
      : [{ groupId: request.groupId, memberId: null, memberEpoch: -1, topics: request.topics }],
  );
  const groups = await mapSome(
    queries,
    GROUPS_AT_A_TIME,
    (query) => fetchGroup(edge, query, request.requireStable, call),
    call.lane,
  );
  return hasSeveral ? { groups } : { ...groups[0] };
}

/**
 * Each group and partition is answered once. A small request could otherwise repeat one of them for a huge response.
 */
function merge(groups: readonly OffsetFetchRequestGroup[]): Query[] {
  const queries = new Map<string, Query>();
  for (const { topics, ...group } of groups) {
    const known = queries.get(group.groupId);
    const asked = topics === null || known?.asked === null ? null : (known?.asked ?? new Map<string, Set<number>>());
    for (const { name, partitionIndexes } of topics ?? [])
      for (const partition of partitionIndexes) add(asked, name, partition);
    queries.set(group.groupId, { ...group, asked });
  }
  return [...queries.values()];
}

const add = (asked: Asked | null, topic: string, partition: number): unknown =>
  asked?.set(topic, (asked.get(topic) ?? new Set<number>()).add(partition));

function fetchGroup(
  edge: GroupEdge,
  query: Query,
  requireStable: boolean,
  call: KafkaCall,
): Promise<OffsetFetchResponseGroup> {
  const { groupId, memberId, memberEpoch, asked } = query;
  const refuse = (code: number): OffsetFetchResponseGroup => {
    // Older Java consumers do not expect COORDINATOR_NOT_AVAILABLE here, and throw it to their program.
    const errorCode = code === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : code;
    return call.version >= FROM.groupError
      ? { groupId, errorCode }
      : { groupId, topics: topicsOf(asked ?? new Map(), (_, partition) => noOffset(partition, errorCode)) };
  };
  return edge.withGroup(call, { operation: "describe", groupId }, refuse, async (coordinator) => {
    const denied = new Set<string>();
    for (const topic of asked?.keys() ?? []) if (!(await call.may("describe", "topic", topic))) denied.add(topic);
    const wanted =
      asked === null
        ? undefined
        : [...asked].flatMap(([topic, partitions]) => [...partitions].map((partition) => ({ topic, partition })));
    await coordinator.confirm();
    if (requireStable) await coordinator.awaitHolders(groupId, wanted, MARKER_WAIT_MS);
    const refusal =
      memberId === null && memberEpoch < 0
        ? undefined
        : coordinator.membership(groupId)?.checkFetch?.({ memberId: memberId ?? "", epoch: memberEpoch });
    if (refusal !== undefined) return refuse(edge.codeOf(groupId, refusal));
    // A consumer that assigns its own partitions has no group before its first commit. It must not begin at the offsets
    // of a Quire group.
    const isConsumer = asked !== null && (requireStable || !edge.observers.has(call.connection));
    if (isConsumer) coordinator.membership(groupId)?.waits.beforeOffsetFetch(wanted ?? []);
    const offsets: readonly FetchedOffset[] =
      !isConsumer && edge.showsNative(coordinator, groupId, call)
        ? await edge.native.offsets(
            groupId,
            ({ topic, partition }) => asked === null || asked.get(topic)?.has(partition) === true,
            call,
          )
        : coordinator.offsets(groupId, wanted);
    const byName = new Map(offsets.map((each) => [`${each.topic}/${each.partition}`, each]));
    const topics = topicsOf(asked ?? visible(offsets, call), (topic, partitionIndex) => {
      const found = byName.get(`${topic}/${partitionIndex}`);
      if (denied.has(topic)) return noOffset(partitionIndex, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
      if (found === undefined) return noOffset(partitionIndex, ErrorCode.NONE);
      if (found.isUnavailable)
        return { ...noOffset(partitionIndex, ErrorCode.LEADER_NOT_AVAILABLE), metadata: found.metadata };
      if (found.isHeld && requireStable) return noOffset(partitionIndex, ErrorCode.UNSTABLE_OFFSET_COMMIT);
      return {
        partitionIndex,
        committedOffset: found.offset,
        committedLeaderEpoch: found.leaderEpoch,
        metadata: found.metadata,
      };
    });
    return { groupId, topics };
  });
}

/** Returns the partitions that have a committed offset, in the topics that the caller may see. */
function visible(offsets: readonly FetchedOffset[], call: KafkaCall): Asked {
  const all: Asked = new Map();
  for (const { topic, partition, offset, metadata, isHeld, isUnavailable } of offsets)
    if (offset >= 0 || isUnavailable || (!isHeld && metadata !== "")) add(all, topic, partition);
  return new Map([...all].filter(([topic]) => maySee(call, "topic", topic)));
}

const topicsOf = (
  asked: Asked,
  answer: (topic: string, partition: number) => OffsetFetchResponsePartitions,
): OffsetFetchResponseGroup["topics"] =>
  [...asked].map(([name, partitions]) => ({
    name,
    partitions: [...partitions].map((partition) => answer(name, partition)),
  }));

const noOffset = (partitionIndex: number, errorCode: number): OffsetFetchResponsePartitions => ({
  partitionIndex,
  committedOffset: -1,
  committedLeaderEpoch: -1,
  metadata: "",
  errorCode,
});
