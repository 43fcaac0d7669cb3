/** Compares the replicated state of queue groups with the ledger. */

import type { GroupState } from "../../../../src/core/broker/queues/state/group-state.ts";
import type { Problem } from "../violation.ts";
import type { JobLedger, LedgerJob } from "./job-ledger.ts";

const FINISHED_ONCE = "every record is finished exactly once, and none is forgotten";

/** `nextOffset` is the offset after the last applied record. */
export function stateProblem(ledger: JobLedger, state: GroupState, nextOffset: number): Problem | undefined {
  let dead = 0;
  for (const job of ledger.open) {
    dead += Number(job.stage === "dead");
    const problem = jobProblem(job, state);
    if (problem !== undefined) return problem;
  }
  const expected = JSON.stringify({
    unfinished: ledger.open.size - dead,
    running: ledger.running,
    dead,
    ...ledger.totals,
  });
  const actual = JSON.stringify({
    unfinished: state.countUnfinished(0, nextOffset),
    running: state.leased.size,
    dead: state.dead.offsets.size,
    ...state.totals,
  });
  return expected === actual ? undefined : { invariant: FINISHED_ONCE, expected, actual };
}

function jobProblem(job: LedgerJob, state: GroupState): Problem | undefined {
  const { offset } = job.record;
  const stage = stageIn(state, offset);
  if (stage !== job.stage)
    return { invariant: FINISHED_ONCE, expected: `job ${offset} is ${job.stage}`, actual: `it is ${stage}` };
  const {
    attempts = 0,
    failures = 0,
    lostLeases = 0,
  } = stage === "dead" ? { ...job, ...state.dead.get(offset) } : (state.tried.get(offset) ?? {});
  if (attempts === job.attempts && failures === job.failures && lostLeases === job.lostLeases) return undefined;
  return {
    invariant: "attempts, failures and lost leases are counted, each on their own",
    expected: `job ${offset} has ${job.attempts} attempts, ${job.failures} failures and ${job.lostLeases} lost leases`,
    actual: `${attempts} attempts, ${failures} failures and ${lostLeases} lost leases`,
  };
}

function stageIn(state: GroupState, offset: number): LedgerJob["stage"] {
  if (!state.isUnfinished(offset)) return state.dead.offsets.has(offset) ? "dead" : "finished";
  if (state.leased.has(offset)) return "leased";
  return state.tried.get(offset)?.deadReason === undefined ? "waiting" : "dying";
}

/** `isCarried` tells whether the state names a committed entry with a copy of the record. */
export function retentionProblem(
  ledger: JobLedger,
  logStartOffset: number,
  isCarried: (offset: number) => boolean,
): Problem | undefined {
  for (const { record, stage } of ledger.open) {
    if (record.offset >= logStartOffset) break;
    if (isCarried(record.offset)) continue;
    return {
      invariant: "retention deletes no unfinished job and no open dead letter",
      expected: `a copy of job ${record.offset}, which is ${stage}`,
      actual: `the log starts at offset ${logStartOffset}, and has no copy`,
    };
  }
  return undefined;
}
