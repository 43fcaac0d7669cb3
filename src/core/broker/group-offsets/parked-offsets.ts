/** The places of consumer groups in a parked partition: how they enter its row, and how the row answers for them. */
import { type Offset, offset } from "../../../base/ids.ts";
import type { ClusterTime } from "../../../base/ports.ts";
import type { GroupsView } from "../../cluster/group-info.ts";
import { standsIn } from "../../cluster/shown-leader.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { ParkedRows, Replica } from "../../replica/replica-ports.ts";
import type { ModuleLeaderships } from "../partition/module-leaderships.ts";
import { type ParkedLag, summaryOf } from "../partition/parked-summary.ts";
import { countAbsent, earliestOffset, readableOffset } from "../readable-range.ts";
import { GroupOffsetWriter } from "./group-offset-writer.ts";
import type { CommittedOffset, ShownOffsetQuery } from "./group-offsets-port.ts";
import { isDeletedGroup } from "./group-owners.ts";

/** Returns the places of all groups in a partition that is about to be parked. @throws the error of a read */
export async function parkedLagsOf(
  leaderships: ModuleLeaderships,
  replica: Replica,
  nowMs: number,
): Promise<ParkedLag[]> {
  const writer = leaderships.ifUsed(replica, GroupOffsetWriter);
  if (writer === undefined) return [];
  const placeAt = async (committed: Offset | undefined) => {
    const first = offset(Math.max(committed ?? 0, earliestOffset(replica)));
    const end = readableOffset(replica);
    const lagRecords = first < end ? end - first - countAbsent(replica, first, end) : 0;
    const oldest = lagRecords === 0 ? undefined : await writer.times.at(first, end);
    const { offset: next = first, acceptedMs, timestampMs } = oldest ?? {};
    return { offset: committed, lagRecords, next, acceptedMs, timestampMs };
  };
  const lags: ParkedLag[] = [];
  for (const [group, { offset: committed, generation, committedMs }] of [...writer.table.entries()])
    lags.push({ group, generation, movedMs: committedMs || nowMs, ...(await placeAt(committed)) });
  for (const assumed of writer.assumedOffsets.filter((each) => each < readableOffset(replica)))
    lags.push({ group: "", generation: 0, movedMs: 0, isAssumed: true, ...(await placeAt(assumed)) });
  return lags;
}

export interface ParkedOffsetOptions {
  readonly view: ClusterView;
  readonly groups: GroupsView;
  readonly parked?: Pick<ParkedRows, "get">;
  readonly time: ClusterTime;
}

/** See `GroupOffsets.parkedOffset`. */
export function parkedOffset(
  { view, groups, parked, time }: ParkedOffsetOptions,
  { group, assumedOffset, ...at }: ShownOffsetQuery,
): CommittedOffset | undefined {
  const id = view.partition(at)?.replicaSetId;
  const row = id !== undefined && standsIn(view, id) ? parked?.get(id) : undefined;
  if (row === undefined) return undefined;
  const { term, startOffset, endOffset } = row.parking;
  const lags = summaryOf(row)?.lags ?? [];
  const isOwn = (lag: ParkedLag): boolean => lag.group === group && !isDeletedGroup(groups, group, lag.generation);
  const own = assumedOffset === undefined ? lags.find(isOwn) : undefined;
  const committed = assumedOffset ?? own?.offset;
  const first = offset(Math.max(committed ?? 0, startOffset));
  // Groups at the same offset have the same lag.
  const place = lags.find((lag) => Math.max(lag.offset ?? 0, startOffset) === first);
  if (place === undefined && first < endOffset) return undefined;
  const oldestMs = assumedOffset === undefined ? place?.timestampMs : place?.acceptedMs;
  return {
    offset: committed,
    generation: own?.generation ?? 0,
    committedMs: own?.offset === undefined ? 0 : own.movedMs,
    logStartOffset: startOffset,
    readableOffset: endOffset,
    nextOffset: place?.next ?? first,
    abortedRecords: place === undefined ? 0 : endOffset - first - place.lagRecords,
    lagMs: oldestMs === undefined ? 0 : Math.max(0, time.now().latestMs - oldestMs),
    recordsPerSecond: 0,
    term,
  };
}
