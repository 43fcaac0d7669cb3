"""A job as its handler sees it, and the result that each way of ending it gives."""

from __future__ import annotations

import asyncio
import traceback

from . import _proto as pb
from ._errors import QuireError
from ._handlers import error_text, valid_text
from ._options import Duration, milliseconds, refuse
from ._records import Record, Serializer, V, to_json

DELAY_MS_MAX = 366 * 86_400_000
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


class Job(Record[V]):
    """A record that this worker has leased."""

    __slots__ = ("_is_settled", "_progress", "_result", "_started_at", "_task", "_token", "aborted")
    _message: pb.Job

    def __init__(self, message: pb.Job, serializer: Serializer[V]) -> None:
        self._message = message
        self._serializer = serializer
        self._token = message.token
        self._started_at = 0.0
        self._task: asyncio.Task[None] | None = None
        self._progress: float | None = None
        self._result: pb.JobResult | None = None
        self._is_settled = False
        self.aborted = False
        """Whether the handler should stop: the job was cancelled, has timed out or lost its lease, or the worker has
        stopped waiting for it. The task of an `async` handler is also cancelled."""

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

    def _abort(self) -> None:
        if not self.aborted:
            self.aborted = True
            if self._task is not None:
                self._task.cancel()


def result_of_return(job: Job[V], returned: object) -> pb.JobResult:
    """The job is done even if its result cannot be stored."""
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


def result_of_error(job: Job[V], error: BaseException) -> pb.JobResult:
    if isinstance(error, Retry):
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_RETRY, delay_ms=error._delay_ms)
    if isinstance(error, DeadLetter):
        reason = error_text(error).partition(": ")[2]
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_DEAD_LETTER, error=reason)
    if job.aborted:
        return pb.JobResult(token=job._token, outcome=pb.OUTCOME_RETRY)
    # The end of a Python traceback says the most.
    stack = valid_text("".join(traceback.format_exception(error)))[-STACK_CHARACTERS_MAX:]
    return pb.JobResult(token=job._token, outcome=pb.OUTCOME_FAIL, error=error_text(error), stack=stack)
