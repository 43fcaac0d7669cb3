/** Describes single jobs in any state. */

import { QuireError } from "../../../../base/errors.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { checkDecided } from "../ids/current-job.ts";
import { describeJob, PREVIEW_BYTES } from "../list-jobs.ts";
import type { JobDetails, JobName, JobState, ListedJob, PartitionRequest } from "../queues-port.ts";
import { isOnlyRescheduled } from "../state/tried-jobs.ts";
import { confirmLeader, findJob, keptJob } from "./find-jobs.ts";

/** @throws QuireError NOT_READY, also while it is unknown whether the transaction of the job commits */
export async function inspectJob(dispatcher: Dispatcher, name: JobName): Promise<JobDetails | null> {
  await confirmLeader(dispatcher);
  const found = findJob(dispatcher, name);
  if (found !== null) checkDecided(dispatcher.partition, found.offset);
  // A worker may run the job while its grant lingers. The forwarder asks again.
  if (found !== null && dispatcher.leases.granting.has(found.offset)) {
    dispatcher.partition.writer.hurry();
    throw new QuireError("NOT_READY", `the job at offset ${found.offset} is just being leased; try again in a moment`, {
      retryAfterMs: 20,
    });
  }
  return found === null || found.outcome === "forgotten" ? null : await detailsOf(dispatcher, found.offset);
}

export async function describeEnded(
  dispatcher: Dispatcher,
  { state, offsets }: PartitionRequest<"describe">,
): Promise<ListedJob[]> {
  const jobs: ListedJob[] = [];
  // In the order of the log, each batch is read once.
  for (const offset of [...offsets].sort((a, b) => a - b)) {
    const details = await detailsOf(dispatcher, offset);
    if (details?.state === state) jobs.push(details.job);
  }
  return jobs;
}

async function detailsOf(dispatcher: Dispatcher, offset: number): Promise<JobDetails | null> {
  const { state: group, partition } = dispatcher;
  const batch = offset < partition.replica.highWatermark ? await partition.batches.load(offset) : undefined;
  if (group.isUnfinished(offset) || group.dead.offsets.has(offset)) {
    const state = stateOf(dispatcher, offset, batch?.job(batch.positionOf(offset)));
    return {
      job: describeJob(dispatcher, state, batch, offset),
      state,
      stack: group.stacks?.get(offset) ?? "",
      result: "",
    };
  }
  const kept = keptJob(dispatcher, offset);
  if (kept === undefined) return null;
  const { outcome, attempts, timeMs, error, result } = kept;
  const bytes = Buffer.from(result, "base64");
  const ending = {
    outcome,
    attempts,
    timeMs,
    error,
    resultPreview: bytes.toString("base64", 0, PREVIEW_BYTES),
    resultBytes: bytes.length,
  };
  return {
    job: { ...describeJob(dispatcher, "finished", batch, offset), ...ending },
    state: "finished",
    stack: "",
    result,
  };
}

function stateOf({ state, partition }: Dispatcher, offset: number, job: IndexedJob | undefined): JobState | "blocked" {
  const tried = state.tried.get(offset);
  const nowMs = partition.services.nowMs();
  if (state.leased.has(offset)) return "running";
  if (state.dead.offsets.has(offset) || tried?.deadReason !== undefined) return "dead";
  if (partition.state.flows?.blocked.has(offset) === true || partition.state.flowEntries.isBacklogged(offset, job))
    return "blocked";
  if (tried !== undefined) return tried.dueMs <= nowMs ? "waiting" : isOnlyRescheduled(tried) ? "delayed" : "retrying";
  return (job?.dueMs ?? 0) > nowMs ? "delayed" : "waiting";
}
