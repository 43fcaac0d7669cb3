"""A worker whose handler gets many jobs at once."""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from typing import Any, override

from ._connection import Connection
from ._isolation import isolation
from ._job import Job, Retry
from ._options import Duration, in_range, milliseconds, refuse
from ._records import Serializer
from ._worker import HELD_MAX, Worker

type Batch = list[Job[Any]]


class BatchWorker(Worker):
    """`concurrency` counts batches. It asks only for the jobs that fit into its free slots."""

    def __init__(
        self,
        connection: Connection,
        topic: str,
        group: str,
        handler: Callable[[Any], object],
        serializer: Serializer[Any],
        *,
        batch_size: int = 100,
        batch_wait: Duration = 0.1,
        **options: Any,
    ) -> None:
        super().__init__(connection, topic, group, handler, serializer, **options)
        self._size = in_range("batch_size", batch_size, 1, HELD_MAX)
        self._wait = in_range("batch_wait in milliseconds", milliseconds("batch_wait", batch_wait), 0, 60_000) / 1000
        self._capacity = self._max_jobs = self._size * self._concurrency
        if self._capacity > HELD_MAX:
            raise refuse("concurrency times batch_size", self._capacity, f"the limit is {HELD_MAX}; lower one of them")
        self._stale_seconds += self._wait
        self._gathered: deque[tuple[Job[Any], float]] = deque()
        self._batches = 0
        # The task of each running batch, by the token of its first job.
        self._tasks: dict[str, asyncio.Task[Any] | None] = {}
        self._timer: asyncio.TimerHandle | None = None

    @override
    def _submit(self, job: Job[Any]) -> None:
        self._gathered.append((job, 0 if job is self._suspect else time.monotonic() + self._wait))
        if self._timer is None or len(self._gathered) >= self._size or job is self._suspect:
            self._form_soon(0)

    def _form_soon(self, delay: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(delay, self._form_batches)

    def _form_batches(self) -> None:
        self._timer = None
        self._gathered = deque(entry for entry in self._gathered if entry[0]._token in self._waiting)
        while self._gathered and self._batches < self._concurrency:
            delay = self._gathered[0][1] - time.monotonic()
            if len(self._gathered) < self._size and delay > 0:
                return self._form_soon(delay)
            jobs = [self._gathered.popleft()[0] for _ in range(min(self._size, len(self._gathered)))]
            batch = [job for job in jobs if self._claim(job)]
            for job in jobs:
                self._release(job._token)
            if batch:
                self._batches += 1
                self._handlers.submit(batch)
        return None

    @override
    async def _call(self, batch: Batch) -> None:
        jobs = [job for job in batch if self._is_readable(job)]
        if not jobs:
            return
        if self._handlers.is_async:
            self._tasks[jobs[0]._token] = asyncio.current_task()
        try:
            # A handler could sort a list, and then return its results in that order.
            self._distribute(jobs, await self._handlers.call(tuple(jobs)))
        except BaseException as error:
            self._raised(jobs, error)
            if isinstance(error, KeyboardInterrupt) and self._handlers.is_async:
                raise

    @override
    def _check_running(self, job: Job[Any], now: float) -> bool:
        """Only the timeout cancels an `async` handler. After any other end of one job, the others go on."""
        has_timed_out = super()._check_running(job, now)
        if has_timed_out and (task := self._tasks.pop(job._token, None)) is not None:
            task.cancel()
        return has_timed_out

    def _is_readable(self, job: Job[Any]) -> bool:
        """Fails a job whose value the serializer refuses, so that it does not take the others with it."""
        try:
            _ = job.value
        except Exception as error:
            self._raised([job], error)
        return job._result is None

    def _distribute(self, jobs: Batch, returned: object) -> None:
        elements = list(returned) if isinstance(returned, (list, tuple)) else [returned]
        if not isinstance(returned, (list, tuple)) or len(elements) != len(jobs):
            self._check_returned(None if isinstance(returned, (list, tuple, BaseException)) else returned)
            # Nothing says where a handler has stopped after an abort, or which job an error belongs to.
            if any(job._has_seen_abort for job in jobs):
                return self._raised(jobs, Retry())
            elements = [next((each for each in elements if isinstance(each, BaseException)), None)] * len(jobs)
        for job, element in zip(jobs, elements, strict=True):
            if isinstance(element, BaseException):
                self._raised([job], element)
            else:
                self._returned(job, element)
        return None

    @override
    def _ended(self, batch: Batch) -> None:
        self._batches -= 1
        for job in batch:
            self._tasks.pop(job._token, None)
            super()._ended(job)
        if self._stopping is None and not isolation.is_reserved:
            self._max_jobs = self._wanted_jobs(0)
        self._form_soon(0)

    @override
    def _has_waited_too_long(self, job: Job[Any], now: float) -> bool:
        is_full = self._batches == self._concurrency
        return now >= job._begin_by or (is_full and super()._has_waited_too_long(job, now))

    @override
    def _wanted_jobs(self, timed_out: int) -> int:
        running = sum(job._started_at > 0 and not job._is_settled for job in self._jobs.values())
        return running + (self._concurrency - self._batches) * self._size
