"""Waits for the result of a job, and cancels jobs."""

import time
from typing import Any

from . import _proto as pb
from ._connection import Connection, Retries
from ._errors import QuireError
from ._options import Duration, refuse, seconds
from ._records import from_json
from ._writer import Sent

POLL_SECONDS = 5.0


def _reference(job: Sent | str) -> pb.JobReference:
    if isinstance(job, str):
        return pb.JobReference(job_id=job)
    if not isinstance(job, Sent):
        raise refuse("job", job, "use a job id, or what `send` has returned")
    partition, offset = job.duplicate_of or (job.partition, job.offset)
    return pb.JobReference(place=pb.JobPlace(partition=partition, offset=offset))


async def cancel(connection: Connection, topic: str, group: str, job: Sent | str) -> bool:
    named = _reference(job)
    place = named.place if named.HasField("place") else None
    request = pb.CancelJobRequest(topic=topic, group=group, job_id=None if place else named.job_id, place=place)
    return (await connection.call("QueueService/CancelJob", request, pb.CancelJobResponse)).cancelled


async def result(connection: Connection, topic: str, group: str, job: Sent | str, timeout: Duration | None) -> Any:
    request = pb.AwaitJobsRequest(topic=topic, group=group, jobs=[_reference(job)])
    deadline = float("inf") if timeout is None else time.monotonic() + seconds("timeout", timeout)
    retries, problem = Retries(deadline), "the job is not cancelled"
    while True:
        wait = max(0, min(POLL_SECONDS, deadline - time.monotonic()))
        request.max_wait_ms = round(wait * 1000)
        try:
            answer = await connection.attempt("QueueService/AwaitJobs", request, pb.AwaitJobsResponse, wait + 5)
        except QuireError as error:
            try:
                await retries.pause(error)
                continue
            except QuireError:
                if not error.is_retryable:
                    raise
                problem = error.message
                break
        ended, retries.failures = answer.jobs[0], 0
        if ended.outcome:
            name = job if isinstance(job, str) else f"{job.partition}:{job.offset}"
            return _result_of(ended, f"job {name} of queue group {group} of topic {topic}")
        if ended.HasField("place"):
            request.jobs[0].place.CopyFrom(ended.place)
        if time.monotonic() >= deadline:
            break
    raise QuireError(
        "DEADLINE", f"group {group} of topic {topic} had no result within the timeout of {timeout}; {problem}"
    )


def _result_of(job: pb.AwaitedJob, name: str) -> Any:
    if job.outcome == "done" and not job.error:
        return from_json(job.result, job.result) if job.result else None
    reason, how = {
        "done": ("RESULT_NOT_KEPT", "is done without a result"),
        "forgotten": ("RESULT_NOT_KEPT", "has ended, and its outcome is not kept; raise keep_finished, or ask sooner"),
        "unknown": ("JOB_NOT_FOUND", "is unknown: it was not sent yet, or is no longer kept (keep_finished)"),
        "cancelled": ("JOB_CANCELLED", "was cancelled or replaced"),
        "dead": ("JOB_FAILED", f"is a dead letter ({job.dead_reason})"),
        "duplicate": ("JOB_FAILED", "was skipped as a duplicate; wait for its id instead"),
    }.get(job.outcome, ("JOB_FAILED", f"is {job.outcome}"))
    raise QuireError(reason, f"{name} {how}{job.error and f': {job.error}'}", {"outcome": job.outcome})
