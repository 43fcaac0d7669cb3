/**
 * Makes the jobs that are finished in the source count as done in the copy. No done job becomes unfinished there, so
 * two mirrors cannot undo each other.
 */

import { QuireError } from "../../base/errors.ts";
import { backupLimits } from "../../base/limits.ts";
import type { Range } from "../../base/records/copied-batch.ts";
import { isCompanionGroup } from "../../base/topics/companion-topic.ts";
import { copyHeldLetters, type MirroredPartition } from "./copy-held-letters.ts";
import { queueSubject } from "./findings.ts";
import { without } from "./finished-jobs.ts";
import { at, type MirrorContext } from "./mirror-context.ts";
import type { PartitionMirror } from "./partition-mirror.ts";

const SKIPPED_JOBS =
  "has unfinished jobs that workers in the target would not get, " +
  "such as retried dead letters or jobs older than the retention; finish them in the source before you switch";
const SKIPPED_MESSAGES =
  "the copy lacks delayed messages that wait in the source; delete the copy of this topic, and start the mirror again";
const REPLACED_JOBS =
  "has unfinished jobs that workers in the target would not get, and whose records compaction has replaced; " +
  "finish them in the source before you switch, or delete the copy of the topic";
/** Each costs a read in every round. Only a compacted topic can have ranges that are no jobs. */
const CHECKED_RANGES_MAX = 16;

export interface FollowedGroup {
  readonly mayHoldKeys: boolean;
}

/** The jobs that may count as done, because the copy has their details. */
export interface ProgressBound {
  readonly end: number;
  /** By group. Absent if the partition has no details, so that any job before `end` may. */
  readonly finished?: ReadonlyMap<string, readonly Range[]>;
}

/**
 * Marks the jobs as finished in the copy that are finished in the source. A group that has finished all copied jobs
 * needs only its position. The leader of the copy writes nothing if the group is there already.
 */
export async function copyFinishedJobs(
  context: MirrorContext,
  mirrored: MirroredPartition,
  groups: ReadonlyMap<string, FollowedGroup>,
  bound: ProgressBound,
): Promise<void> {
  const { partition } = mirrored;
  const { writer } = partition;
  const { queuePositions, replacedJobs = [] } = await partition.look({
    withQueuePositions: true,
    replacedRangesMax: 1,
  });
  const end = Math.min(bound.end, writer.endOffset);
  const positions = queuePositions
    .filter(({ group }) => groups.has(group))
    .map(({ group, offset }) => ({ group, offset: Math.min(offset, end) }));
  // A job that counts as done can no longer become a dead letter. So dead letters are written first, and no later state
  // of the source is used.
  const known = new Map(bound.finished);
  for (const position of positions) {
    let finished = known.get(position.group);
    if (groups.get(position.group)?.mayHoldKeys === true) {
      const now = await copyHeldLetters(context, mirrored, position.group, end);
      finished = without(now, without(now, finished ?? now));
    }
    if (finished === undefined) continue;
    known.set(position.group, finished);
    // A dead letter may have been retried since the position was read.
    position.offset = without([{ from: 0, to: position.offset }], finished)[0]?.from ?? position.offset;
  }
  for (const position of positions.filter(({ offset }) => offset > (replacedJobs[0] ?? offset))) {
    const place = { ...partition.source, topic: mirrored.copy, group: position.group };
    const { finished: present } = await at("target", context.finishedInTarget(place, 0));
    const [first] = await awaitingReplacements(context, mirrored, without([{ from: 0, to: position.offset }], present));
    position.offset = first?.from ?? position.offset;
  }
  if (positions.length > 0) await at("target", writer.setQueuePositions(positions));
  for (const { group, offset } of positions)
    if (offset < end) await copyRanges(context, mirrored, { group, from: offset, to: end, known: known.get(group) });
}

interface GroupRange extends Range {
  readonly group: string;
  /** The finished jobs of the source, if they were read already. */
  readonly known: readonly Range[] | undefined;
}

async function copyRanges(
  context: MirrorContext,
  mirrored: MirroredPartition,
  { group, from, to, known }: GroupRange,
): Promise<void> {
  const { copy, partition } = mirrored;
  const { source, findings } = context;
  const subject = queueSubject({ ...partition.source, group });
  // The target is read first, because another mirror may finish further jobs there at any time.
  const { finished: present } = await at(
    "target",
    context.finishedInTarget({ ...partition.source, topic: copy, group }, from),
  );
  const { finished } = await at("source", source.finishedJobs({ ...partition.source, group }, from));
  const newlyFinished = without(without(known ?? finished, present), [
    { from: 0, to: from },
    { from: to, to: Number.POSITIVE_INFINITY },
  ]);
  const missing = without(newlyFinished, await awaitingReplacements(context, mirrored, newlyFinished));
  const skipped = await noticeOfSkipped(context, partition, without(present, finished));
  const lacksMessages = skipped !== undefined && isCompanionGroup({ topic: partition.source.topic, name: group });
  if (skipped !== undefined && !lacksMessages) findings.notice(subject, skipped);
  await finishInCopy(partition, { group, from }, missing);
  if (lacksMessages) throw new QuireError("PRECONDITION_FAILED", SKIPPED_MESSAGES);
}

async function finishInCopy(
  partition: PartitionMirror,
  { group, from }: { readonly group: string; readonly from: number },
  missing: readonly Range[],
): Promise<void> {
  for (let first = 0; first < missing.length; first += backupLimits.rangesAtOnce) {
    const bounds = missing.slice(first, first + backupLimits.rangesAtOnce).flatMap((range) => [range.from, range.to]);
    await at("target", partition.writer.setQueuePositions([{ group, offset: from, finished: bounds }]));
  }
}

/**
 * Returns the notice for ranges that are unfinished only in the source, if they have jobs. A group that began after
 * compaction counts removed records as unfinished, which are none.
 */
async function noticeOfSkipped(
  { source }: MirrorContext,
  partition: PartitionMirror,
  unfinished: readonly Range[],
): Promise<string | undefined> {
  for (const { from, to } of unfinished.slice(0, CHECKED_RANGES_MAX)) {
    const { batches, logStartOffset } = await at(
      "source",
      source.read(partition.source, from, { bytesMax: 1, withHidden: true }),
    );
    if (from < logStartOffset) return SKIPPED_JOBS;
    const [first] = batches;
    if (first !== undefined && first.baseOffset < to) return first.hidden === true ? REPLACED_JOBS : SKIPPED_JOBS;
  }
  if (unfinished.length <= CHECKED_RANGES_MAX) return undefined;
  return (await at("source", source.hasHiddenJobs(partition.source))) ? REPLACED_JOBS : undefined;
}

/**
 * Returns the finished jobs that must not count as done yet, because the copy may lack the jobs that have replaced
 * them. A failover would lose both. The copy cancels a replaced job itself when it gets the replacement.
 *
 * @param finished read from the source before this call
 */
async function awaitingReplacements(
  { source }: MirrorContext,
  { partition, all }: MirroredPartition,
  finished: readonly Range[],
): Promise<Range[]> {
  const [first] = finished;
  if (first === undefined) return [];
  const { replacedJobs: bounds = [] } = await partition.look(
    { replacedRangesMax: backupLimits.rangesAtOnce },
    first.from,
  );
  const ranges = bounds.flatMap((from, i) => (i % 2 === 0 ? { from, to: bounds[i + 1] ?? from } : []));
  const replaced = without(finished, without(finished, ranges));
  if (replaced.length === 0) return [];
  // The source may have children that this mirror has not found yet.
  const ends = await at("source", source.endOffsets(partition.source.topic));
  const lags = [...ends].some(
    ([number, end]) => number >= partition.source.partition && (all[number]?.writer.endOffset ?? 0) < end,
  );
  return lags ? replaced : [];
}
