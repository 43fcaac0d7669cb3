import { type Offset, offset } from "../../../base/ids.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { FenceDistance, FenceQuery } from "../data-plane-port.ts";
import { GroupOffsetTable } from "../group-offsets/group-offset-table.ts";
import type { LeaderServices } from "../leader-services.ts";
import { type ConfirmOptions, confirm } from "../partition/confirm-read.ts";
import { findState } from "../partition/partition-state.ts";
import { abortedOffsets, compactedOffset, countAbsent, earliestOffset } from "../readable-range.ts";
import { localStartOf } from "../tiers/state/needs.ts";

type Options = ConfirmOptions & Pick<LeaderServices, "cursor">;

/** See `DataPlane.fenceDistance`. */
export async function fenceDistance(options: Options, query: FenceQuery, signal: AbortSignal): Promise<FenceDistance> {
  const { replica } = options.partitions.serving(query);
  const distance = await measure(options, query, replica, signal);
  if (distance.remaining > 0 || query.group === undefined) return distance;
  // A replaced leader may have the offset from before a reset. Only this answer needs a round to the other replicas.
  await confirm(options, query, replica);
  return await measure(options, query, replica, signal);
}

async function measure(
  options: Options,
  { topic, partition, fence, group, offset: given }: FenceQuery,
  replica: Replica,
  signal: AbortSignal,
): Promise<FenceDistance> {
  const known = group && findState(replica, GroupOffsetTable)?.get(group.name);
  const position =
    group === undefined ? given : known && known.generation > group.begunAfter ? known.offset : undefined;
  let next: Offset = offset(abortedOffsets(replica).nextGap(Math.max(position ?? 0, earliestOffset(replica))));
  // Only a read tells which offsets have records in the compacted part, and in the object store.
  if (next < Math.min(fence, Math.max(compactedOffset(replica), localStartOf(replica).offset))) {
    const cursor = options.cursor({ topic, partition }, next);
    const [first] = await cursor.read(1, true, () => !signal.aborted);
    next = first === undefined ? cursor.position : offset(Math.max(next, first.baseOffset));
  }
  const remaining = next >= fence ? 0 : Math.max(1, Math.round(fence - next - countAbsent(replica, next, fence)));
  return { remaining, hasOffset: position !== undefined };
}
