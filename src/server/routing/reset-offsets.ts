import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { Offset } from "../../base/ids.ts";
import type { Position } from "../../core/broker/data-plane-port.ts";
import type { OffsetCommit } from "../../core/broker/group-offsets/group-offsets-port.ts";
import { groupNotEmpty } from "../../core/cluster/metadata/group-change.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";
import { changeGroup } from "./change-group.ts";
import { commitOffsets, committedOffsets } from "./group-offsets.ts";
import { listOffsets } from "./list-offsets.ts";
import { newestGroup } from "./newest-group.ts";
import type { Routing } from "./routing.ts";

export interface OffsetReset {
  readonly group: string;
  readonly partitions: readonly TopicPartition[];
  readonly positionOf: (at: TopicPartition) => Position;
  /** For a Kafka group, the texts to commit, by `topic/partition`. */
  readonly metadata?: ReadonlyMap<string, string>;
  /** Whether to look up the offsets without changing them. */
  readonly validateOnly: boolean;
}

export interface ResetResult extends TopicPartition {
  /** The committed offset before the reset. Undefined if there was none or it is unknown. */
  readonly offsetBefore: Offset | undefined;
  /** The offset at the requested position; undefined if it could not be found. */
  readonly offset: Offset | undefined;
  /** The error of the lookup or of the commit. Undefined if there was none. */
  readonly error: QuireError | undefined;
}

/**
 * Moves the committed offsets of a consumer group without members, forward or back. Creates the group if it does not
 * exist. The group gets a new generation, so that former members can no longer commit.
 *
 * @throws QuireError GROUP_NOT_EMPTY, and the errors of `changeGroup`
 */
export async function resetOffsets(
  routing: Routing,
  { group: name, partitions, positionOf, validateOnly }: OffsetReset,
  context: CallContext,
): Promise<ResetResult[]> {
  const group = await newestGroup(routing, name, context);
  if (group !== undefined && group.members.size > 0) throw groupNotEmpty(name, group.members.size);
  const queries = partitions.map((at) => ({ ...at, group: name, owner: undefined }));
  const before = await committedOffsets(routing, queries, context);
  const targets = await listOffsets(
    routing,
    partitions.map((at) => ({ ...at, position: positionOf(at) })),
    context,
  );
  const results = partitions.map((at, i): ResetResult => {
    const committed = before[i];
    const target = targets[i];
    const offsetBefore = committed instanceof QuireError ? undefined : committed?.offset;
    return target instanceof QuireError
      ? { ...at, offsetBefore, offset: undefined, error: target }
      : { ...at, offsetBefore, offset: target?.offset, error: undefined };
  });
  const found = results.flatMap(({ offset }, i) => (offset === undefined ? [] : [{ i, offset }]));
  if (validateOnly || found.length === 0) return results;
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  const { generation } = await changeGroup(routing, { name, before: group }, { topics, newGeneration: true }, context);
  const commits = found.map(
    ({ i, offset }): OffsetCommit => ({
      ...(partitions[i] as TopicPartition),
      group: name,
      memberId: "",
      generation,
      offset,
    }),
  );
  const outcomes = await commitOffsets(routing, commits, context);
  for (const [k, { i }] of found.entries()) {
    const outcome = outcomes[k];
    const result = results[i] as ResetResult;
    if (outcome instanceof QuireError) results[i] = { ...result, error: outcome };
    else if (outcome !== undefined) results[i] = { ...result, offset: outcome.offset };
  }
  return results;
}
