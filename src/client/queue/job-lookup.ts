/** Implements `Queue.job` and `Queue.result`. */

import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import type { AwaitedJobMessage, JobReferenceMessage } from "../../wire/generated/messages.ts";
import { JOB_STATE_NAMES } from "../../wire/messages/queue-messages.ts";
import { queueService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { refuse } from "../options/option-checks.ts";
import { decodeResult } from "./job-result.ts";
import { type JobDetails, jobDescription } from "./queue-description.ts";

interface NamedJob {
  readonly topic: string;
  readonly group: string;
  readonly job: JobReferenceMessage;
}

/**
 * Checks the id here, because a broker would refuse all waits that share its call.
 *
 * @throws QuireError INVALID_SETTING
 * @internal
 */
export function referenceToId(jobId: string): JobReferenceMessage {
  const bytes = Buffer.byteLength(jobId);
  if (bytes === 0 || bytes > queueLimits.nameBytes)
    refuse("job", `the job id has ${bytes} bytes; an id has 1 to ${queueLimits.nameBytes}`);
  return { jobId, place: null };
}

/** @internal */
export async function getJob(
  metadata: Metadata,
  request: NamedJob,
  limits: CallLimits,
): Promise<JobDetails | undefined> {
  const { job, state, stack, result } = await metadata.calls.call(queueService.GetJob, request, limits);
  return job === null
    ? undefined
    : {
        ...jobDescription(job),
        state: JOB_STATE_NAMES[state] ?? "waiting",
        stack: stack || undefined,
        result: decodeResult(result),
        ...(result.length > 0 && { rawResult: result }),
      };
}

/** Returns the result of a job that has ended, or throws the reason why it has none. @internal */
export function resultOf(
  { topic, group, job }: NamedJob,
  { outcome, result, error, deadReason, place }: AwaitedJobMessage,
): unknown {
  if (outcome === "done" && error === "") return decodeResult(result);
  const name = `job ${job.jobId || `${job.place?.partition}:${job.place?.offset}`} of queue group ${group}`;
  const inGroup = { details: { topic, group } };
  const failed = (how: string): QuireError =>
    new QuireError("JOB_FAILED", `${name} ${how}${error && `: ${error}`}`, { details: { ...place, outcome } });
  switch (outcome) {
    case "done":
      throw new QuireError("RESULT_NOT_KEPT", `${name} is done, but ${error}`, inGroup);
    case "forgotten":
      throw new QuireError(
        "RESULT_NOT_KEPT",
        `${name} has ended or was skipped, and its outcome is not kept; raise keepFinished, or ask sooner`,
        inGroup,
      );
    case "unknown":
      throw new QuireError(
        "JOB_NOT_FOUND",
        `${name} is unknown: it was not sent yet, or is no longer kept (keepFinished)`,
        inGroup,
      );
    case "cancelled":
      throw new QuireError("JOB_CANCELLED", `${name} was cancelled or replaced`, { details: { ...place } });
    case "dead":
      throw failed(`is a dead letter${deadReason && ` (${deadReason})`}`);
    case "expired":
      throw failed("has expired");
    case "duplicate":
      throw failed("was skipped as a duplicate; await its id instead");
    default:
      throw failed(`was ${outcome}`);
  }
}
