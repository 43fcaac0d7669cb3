import { KIB } from "../../../../base/limits.ts";
import { linkedTopics } from "../../../../base/queues/flow-link.ts";
import { type CopiedFlowJob, exportFlowJobs } from "../../queues/flows/flow-copy.ts";
import type { LedQueuePartition } from "../../queues/leader/led-partition.ts";
import { FinishedPage } from "../../queues/results/finished-page.ts";
import type { GroupState } from "../../queues/state/group-state.ts";
import { readableOffset } from "../../readable-range.ts";
import type { DetailsRead, ExportedDetails } from "../backup-port.ts";
import { type DetailsCursor, decodeCursor, encodeCursor, Part } from "./details-cursor.ts";
import { encodeDetails, type GroupDetails } from "./details-page.ts";
import { type ChangePage, MovedJobs, movedTimes } from "./moved-jobs.ts";
import { countPostponements, postponementsOf } from "./postponements.ts";

/** With one further link and result, a page stays below `backupLimits.detailsBytes`. */
const PAGE_BYTES = 256 * KIB;

const movedByGroup = new WeakMap<GroupState, MovedJobs>();

export function hasJobDetails({ state, services }: LedQueuePartition): boolean {
  if (state.flows?.isEmpty === false || (state.flows?.forgotten.offsets.size ?? 0) > 0) return true;
  const nowMs = services.nowMs();
  const hasTimes = (group: GroupState): boolean =>
    movedTimes(group, state.marks, nowMs).size + countPostponements(postponementsOf(group, nowMs)) > 0;
  return state.groups.values().some((group) => (group.finished?.keeping.ms ?? 0) > 0 || hasTimes(group));
}

/**
 * Returns the next page of a pass, which has the changes of the flows and then those of each group.
 *
 * @throws QuireError INVALID_FIELD
 */
export function exportDetails(partition: LedQueuePartition, request: DetailsRead): ExportedDetails {
  const cursor = decodeCursor(request.cursor, partition.replica.term);
  const known = new Map(
    partition.services
      .queues()
      .groupsOf(partition.topic)
      .map(({ name, id }) => [name, id]),
  );
  const ids = new Map(request.groups.map((name) => [name, known.get(name) ?? 0]));
  for (const id of cursor.groups.keys()) if (!partition.state.groups.has(id)) cursor.groups.delete(id);
  if (cursor.part === Part.none) {
    const endOffset = Math.min(request.endOffset, readableOffset(partition.replica));
    Object.assign(cursor, {
      part: Part.flows,
      stamp: partition.state.flows?.startStamps() ?? 0,
      endOffset,
      offset: 0,
      child: 0,
    });
  }
  const mayLackEnds =
    cursor.isRestarted ||
    (cursor.part === Part.flows && (partition.state.flows?.forgotten.lostStamp ?? 0) > cursor.knownStamp);
  const flows = cursor.part === Part.flows ? nextFlows(partition, ids, cursor) : [];
  const groups: GroupDetails[] = [];
  const postponing: GroupDetails[] = [];
  for (const [group, id] of flows.length > 0 || cursor.part === Part.flows
    ? []
    : [...ids].slice(cursor.part - Part.firstGroup)) {
    const { finished, moved, postponed, isFull } = nextOfGroup(partition, id, cursor);
    if (finished.length < PAGE_BYTES / 2 && !isFull) cursor.part += 1;
    if (finished.length + moved.length > 0) groups.push({ group, finished, moved });
    if (countPostponements(postponed) > 0) postponing.push({ group, finished: Buffer.alloc(0), moved: [], postponed });
    if (groups.length + postponing.length > 0) break;
  }
  const hasMore = cursor.part < Part.firstGroup + ids.size;
  if (!hasMore) cursor.part = Part.none;
  return {
    details: encodeDetails({ flows, groups }),
    postponements: encodeDetails({ flows: [], groups: postponing }),
    cursor: encodeCursor(cursor),
    hasMore,
    mayLackEnds,
    linkedTopics: linkedTopics(flows.map(({ link }) => link)),
  };
}

/** Advances the cursor. */
function nextFlows(
  { state: { flows } }: LedQueuePartition,
  ids: ReadonlyMap<string, number>,
  cursor: DetailsCursor,
): CopiedFlowJob[] {
  const page = flows && exportFlowJobs(flows, ids, cursor, PAGE_BYTES);
  Object.assign(
    cursor,
    page?.next ?? {
      part: Part.firstGroup,
      knownOffset: flows === undefined ? 0 : cursor.endOffset,
      knownStamp: cursor.stamp,
    },
  );
  return page?.jobs ?? [];
}

/** Advances the group's entry in the cursor. */
function nextOfGroup(
  { state, services }: LedQueuePartition,
  id: number,
  cursor: DetailsCursor,
): Omit<ChangePage, "stamp"> & Pick<GroupDetails, "finished"> {
  const group = state.groups.get(id);
  if (group === undefined)
    return { finished: Buffer.alloc(0), moved: [], postponed: { jobs: [], pauses: [] }, isFull: false };
  const [position, knownStamp] = cursor.groups.get(id) ?? [0, 0];
  const { rows, next } = group.finished?.export(position) ?? { rows: Buffer.alloc(0), next: position };
  const page = new FinishedPage(rows);
  const length = page.rows().find((row) => page.offsetAt(row) >= cursor.endOffset) ?? rows.length;
  const jobs = movedByGroup.getOrInsertComputed(group, () => new MovedJobs());
  jobs.update(group, movedTimes(group, state.marks, services.nowMs()), postponementsOf(group, services.nowMs()));
  const { stamp, ...changes } = jobs.after(knownStamp, cursor.endOffset);
  cursor.groups.set(id, [next - rows.length + length, stamp]);
  return { finished: rows.subarray(0, length), ...changes };
}
