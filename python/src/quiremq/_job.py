"""A job as its handler sees it, and the result that each way of ending it gives."""

import asyncio
import time
import traceback
from collections.abc import Mapping
from contextlib import suppress
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

from . import _proto as pb
from ._encode import DELAY_MS_MAX, encode
from ._errors import QuireError
from ._handlers import error_text, valid_text
from ._options import Duration, milliseconds, refuse
from ._records import JSON, Record, Serializer, to_json

# After this time, the brokers know of a pause and hand out no more jobs of its tenant.
LOCAL_PAUSE_SECONDS = 2.0
RESULT_BYTES_MAX = 64 << 10
STACK_CHARACTERS_MAX = 4_000


class Retry(Exception):
    """Raise it in a handler to run the job again later. This is a new attempt, but not a failure."""

    def __init__(self, after: Duration = 0) -> None:
        super().__init__(after)
        self._delay_ms = milliseconds("after", after)
        if self._delay_ms > DELAY_MS_MAX:
            raise refuse("after", after, "the limit is 366 days")


class DeadLetter(Exception):
    """Raise it in a handler to give the job up without further attempts. Its message is stored with the job."""


class Job[V](Record[V]):
    """A record that this worker has leased."""

    __slots__ = (
        "_aborted_at",
        "_begin_by",
        "_has_seen_abort",
        "_is_settled",
        "_pause_ms",
        "_paused_tenants",
        "_progress",
        "_result",
        "_started_at",
        "_task",
        "_token",
    )
    _message: pb.Job

    def __init__(self, message: pb.Job, serializer: Serializer[V], paused_tenants: dict[int, float] | None = None):
        self._message = message
        self._serializer = serializer
        self._token = message.token
        self._paused_tenants = paused_tenants
        self._begin_by = self._started_at = self._aborted_at = 0.0
        self._task: asyncio.Task[None] | None = None
        self._progress: float | None = None
        self._pause_ms: int | None = None
        self._result: pb.JobResult | None = None
        self._is_settled = self._has_seen_abort = False

    @classmethod
    def of[W](
        cls,
        value: W,
        *,
        attempt: int = 1,
        id: str | None = None,
        key: str | bytes | None = None,
        headers: Mapping[str, str | bytes] | None = None,
        priority: int = 0,
    ) -> Job[W]:
        """Returns a job for a test that calls a handler directly. The test may set `aborted`."""
        record = encode(JSON, None, {"key": key, "headers": headers or {}}).record
        message = pb.Job(
            key=None if key is None else record.key,
            headers=record.headers,
            timestamp_ms=record.timestamp_ms,
            attempt=attempt,
            job_id=id,
            priority=priority,
        )
        with suppress(QuireError):  # The value of a topic with its own serializer need not be JSON.
            message.MergeFrom(pb.Job(value=JSON.serialize(value)))
        job: Job[W] = Job(message, JSON)
        job._value = value
        return job

    @property
    def aborted(self) -> bool:
        """Whether the handler should stop: the job was cancelled, has timed out or lost its lease, or the worker has
        stopped waiting for it. The task of an `async` handler is also cancelled.

        A handler that has seen True cannot complete the job, because it may return in the middle of its work.
        """
        self._has_seen_abort = is_aborted = self._aborted_at > 0
        return is_aborted

    @aborted.setter
    def aborted(self, is_aborted: bool) -> None:
        self._aborted_at = time.monotonic() if is_aborted else 0.0

    @property
    def attempt(self) -> int:
        """The number of this attempt, from 1."""
        return self._message.attempt

    @property
    def id(self) -> str | None:
        return self._message.job_id or None

    @property
    def priority(self) -> int:
        return self._message.priority

    def progress(self, fraction: float) -> None:
        """Shows operators how far the job is, from 0 to 1."""
        if not 0 <= fraction <= 1:
            raise refuse("the progress", fraction, "use a number from 0 to 1")
        self._progress = float(fraction)

    def pause_tenant(self, duration: Duration) -> None:
        """Keeps all workers from starting jobs of this job's tenant. The group needs limits for its tenants."""
        pause_ms = milliseconds("duration", duration)
        if pause_ms > DELAY_MS_MAX:
            raise refuse("duration", duration, "the limit is 366 days")
        if self._paused_tenants is None:
            return
        if not self._message.tenant:
            raise QuireError(
                "INVALID_FIELD", "the job was not taken under limits for tenants; set tenant_concurrency_max"
            )
        self._pause_ms = max(pause_ms, self._pause_ms or 0)
        self._paused_tenants[self._message.tenant] = time.monotonic() + min(pause_ms / 1000, LOCAL_PAUSE_SECONDS)

    def _abort(self) -> None:
        if not self._aborted_at:
            self._aborted_at = time.monotonic()
            if self._task is not None:
                self._has_seen_abort = True
                self._task.cancel()


def result_of_return(job: Job[Any], returned: object) -> pb.JobResult:
    """The job is done even if its result cannot be stored. It then has an error in place of the result."""
    if job._has_seen_abort:
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_RETRY)
    if returned is None or not job._message.wants_result:
        return pb.JobResult(token=job._token)
    try:
        result = to_json(returned)
    except QuireError as error:
        return pb.JobResult(token=job._token, error=valid_text(f"the result is not JSON: {error.__cause__}"[:500]))
    if len(result) > RESULT_BYTES_MAX:
        problem = f"the result has {len(result)} bytes; the limit is {RESULT_BYTES_MAX}; return a reference instead"
        return pb.JobResult(token=job._token, error=problem)
    return pb.JobResult(token=job._token, result=result)


def doubt_about(returned: object) -> str | None:
    """Says why a value that counts as a success suggests failed or unfinished work."""
    for each in returned if isinstance(returned, (list, tuple)) else [returned]:
        if isinstance(each, BaseException):
            return f"the result has a failure ({error_text(each)}); raise it to retry the job"
        if isinstance(each, (GeneratorType, AsyncGeneratorType, CoroutineType)):
            return f"the result has a {type(each).__name__}, which nothing runs; run it in the handler"
    return None


def result_of_error(job: Job[Any], error: BaseException) -> pb.JobResult:
    if isinstance(error, Retry):
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_RETRY, delay_ms=error._delay_ms)
    if isinstance(error, DeadLetter):
        reason = error_text(error).partition(": ")[2]
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_DEAD_LETTER, error=reason)
    if job._aborted_at:
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_RETRY)
    # The end of a Python traceback says the most.
    stack = valid_text("".join(traceback.format_exception(error)))[-STACK_CHARACTERS_MAX:]
    return pb.JobResult(token=job._token, outcome=pb.OUTCOME_FAIL, error=error_text(error), stack=stack)
