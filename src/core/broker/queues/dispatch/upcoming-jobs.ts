import { queueLimits } from "../../../../base/limits.ts";
import type { JobBatch } from "../leader/job-batch.ts";
import type { GroupState } from "../state/group-state.ts";
import type { ExcerptRange } from "./excerpt.ts";
import type { JobWaitlists } from "./job-waitlists.ts";

interface WaitingJobs {
  readonly group: GroupState;
  readonly waitlists: JobWaitlists;
}

interface Candidate {
  readonly offset: number;
  readonly dueMs: number;
  /**
   * Equal for jobs that run in the order of their times and offsets: those of one key in an ordered group, otherwise of
   * one limited tenant or one priority.
   */
  readonly sequence: number;
}

const RETRIES = queueLimits.priority + 1;
/** The numbers of predecessors that are counted for all keys of a batch, and for one. */
const PREDECESSORS_MAX = 65_536;
const KEY_PREDECESSORS_MAX = 1_024;

/**
 * Returns the offsets of a batch's waiting jobs that are due by `untilMs`, in the order in which they will probably
 * run. Keys, priorities and retries take turns, because the workers decide which of them advances. A wrong guess costs
 * only a read.
 */
export function upcomingJobs(
  { group, waitlists }: WaitingJobs,
  batch: JobBatch,
  { from, to }: ExcerptRange,
  untilMs: number,
): number[] {
  const candidates: Candidate[] = [];
  for (let offset = group.nextUnfinished(from); offset < to; offset = group.nextUnfinished(offset + 1)) {
    const candidate = candidateAt({ group, waitlists }, batch, offset);
    if (candidate !== undefined && candidate.dueMs <= untilMs) candidates.push(candidate);
  }
  const countMax = Math.min(
    KEY_PREDECESSORS_MAX,
    PREDECESSORS_MAX / new Set(candidates.map(({ sequence }) => sequence)).size,
  );
  const counts = new Map<number, number>();
  const turns: number[][] = [];
  for (const { offset, sequence } of candidates.sort((a, b) => a.dueMs - b.dueMs)) {
    const turn = counts.get(sequence) ?? waitlists.keys.countPredecessors({ key: sequence, offset }, countMax);
    counts.set(sequence, turn + 1);
    turns[turn] ??= [];
    turns[turn].push(offset);
  }
  return turns.flat();
}

function candidateAt({ group, waitlists }: WaitingJobs, batch: JobBatch, offset: number): Candidate | undefined {
  const position = batch.positionOf(offset);
  if (position < 0 || !group.isWaiting(offset) || batch.problem(position) !== undefined) return undefined;
  const tried = group.tried.get(offset);
  if (tried !== undefined) return { offset, dueMs: tried.dueMs, sequence: RETRIES };
  const job = batch.job(position);
  const tenant = waitlists.hasTenantLimits && (job?.tenant || batch.key(position));
  return {
    offset,
    dueMs: job?.dueMs ?? 0,
    sequence: (group.isOrdered && batch.key(position)) || tenant || (job?.priority ?? 0),
  };
}
