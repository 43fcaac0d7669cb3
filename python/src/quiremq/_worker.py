"""A worker of a queue group, on a StreamJobs stream. The broker renews its leases."""

from __future__ import annotations

import asyncio
import time
from collections import Counter, deque
from collections.abc import Callable
from typing import Any

from . import _proto as pb
from ._connection import Connection, log
from ._errors import from_status
from ._handlers import Handlers
from ._job import Job, result_of_error, result_of_return
from ._member import Member
from ._options import Duration, in_range, milliseconds, refuse, seconds
from ._records import Serializer

TICK_SECONDS = 0.1
# A job that has not begun after this many ticks goes back, so that an idle worker can take it.
WAITING_TICKS_MAX = 4
AHEAD_MAX = 3_000
AHEAD_BYTES_MAX = 16 << 20
CONCURRENCY_MAX = 5_000
HELD_MAX = 10_000
RESULTS_PER_MESSAGE = 1_000
RESULT_BYTES_PER_MESSAGE = 1 << 20


class Worker(Member):
    """Runs the jobs of a queue group until it is closed."""

    _method = "QueueService/StreamJobs"
    _response = pb.StreamJobsResponse

    def __init__(
        self,
        connection: Connection,
        topic: str,
        group: str,
        handler: Callable[[Job[Any]], object],
        serializer: Serializer[Any],
        *,
        concurrency: int = 1,
        timeout: Duration | None = None,
        lease: Duration = 10,
        start: str = "earliest",
        attempts: int | None = None,
        retry_delay_min: Duration | None = None,
        retry_delay_max: Duration | None = None,
        keep_finished: Duration | None = None,
        order_by_key: bool | None = None,
        dead_letter_topic: str | None = None,
    ) -> None:
        super().__init__(connection, topic, group)
        if start not in ("earliest", "latest"):
            raise refuse("start", start, 'use "earliest" or "latest"')
        settings = pb.QueueSettings(
            failures_max=attempts,
            retry_delay_ms_min=milliseconds("retry_delay_min", retry_delay_min),
            retry_delay_ms_max=milliseconds("retry_delay_max", retry_delay_max),
            keep_finished_ms=milliseconds("keep_finished", keep_finished),
            order_by_key=order_by_key,
            dead_letter_topic=dead_letter_topic,
        )
        self._queue = pb.ConfigureQueueRequest(
            topic=topic, group=group, settings=settings, from_latest=start == "latest"
        )
        self._concurrency = in_range("concurrency", concurrency, 1, CONCURRENCY_MAX)
        self._timeout = None if timeout is None else seconds("timeout", timeout)
        self._lease_ms = in_range("lease in milliseconds", milliseconds("lease", lease), 500, 43_200_000)
        self._serializer = serializer
        self._handlers: Handlers[Job[Any]] = Handlers(handler, concurrency, self._run_job, self._job_ended)
        # The jobs that wait or whose handlers run.
        self._jobs: dict[str, Job[Any]] = {}
        # The tick in which each waiting job has arrived. A thread and the event loop claim a job by an atomic `pop`.
        self._waiting: dict[str, int] = {}
        self._outbox: deque[pb.JobResult] = deque()
        # Results stay here until they are committed, and the next stream repeats them.
        self._unconfirmed: dict[str, pb.JobResult] = {}
        self._unconfirmed_progress: Counter[str] = Counter()
        self._max_jobs = self._announced_max_jobs = concurrency
        self._ticks = self._ended_in_tick = self._job_bytes = 0
        self._ahead = 0

    async def _prepare(self) -> None:
        await self._connection.call("QueueService/ConfigureQueue", self._queue, pb.ConfigureQueueResponse)
        self._tick()

    def _first_request(self) -> pb.StreamJobsRequest:
        self._outbox = deque(self._unconfirmed.values())
        self._unconfirmed_progress.clear()
        self._announced_max_jobs = -1
        request = self._next_request() or pb.StreamJobsRequest()
        held = [token for token, job in self._jobs.items() if not job._is_settled] + list(self._unconfirmed)
        request.open.CopyFrom(
            pb.StreamJobsOpen(
                topic=self._topic,
                group=self._group,
                lease_ms=self._lease_ms,
                worker_id=self._id,
                held_tokens=held[:HELD_MAX],
                description=self._description,
            )
        )
        return request

    def _next_request(self) -> pb.StreamJobsRequest | None:
        if not self._outbox and self._max_jobs == self._announced_max_jobs:
            return None
        results: list[pb.JobResult] = []
        size = 0
        while self._outbox and len(results) < RESULTS_PER_MESSAGE and size < RESULT_BYTES_PER_MESSAGE:
            results.append(self._outbox.popleft())
            size += results[-1].ByteSize()
        self._announced_max_jobs = self._max_jobs
        return pb.StreamJobsRequest(max_jobs=self._max_jobs, results=results)

    def _last_request(self) -> pb.StreamJobsRequest:
        return pb.StreamJobsRequest(leave=True)

    def _receive(self, response: pb.StreamJobsResponse) -> None:
        if response.jobs and not self._is_leaving:
            self._job_bytes = max(self._job_bytes * 9 // 10, response.ByteSize() // len(response.jobs))
            for message in response.jobs:
                job = Job(message, self._serializer)
                self._jobs[job._token] = job
                self._waiting[job._token] = self._ticks
                if self._stopping is None:
                    self._handlers.submit(job)
                else:
                    self._release(job._token)
        for token in (*response.lost_tokens, *response.cancelled_tokens):
            self._revoke(token)
        for token in response.asked_back_tokens:
            if not self._release(token) and token in self._jobs:
                self._report_progress(token, None)
        for verdict in response.verdicts:
            self._judge(verdict)

    def _judge(self, verdict: pb.JobVerdict) -> None:
        token = verdict.token
        error = from_status(verdict.error) if verdict.HasField("error") else None
        if error is not None and error.is_retryable:
            return  # The stream is about to end.
        # Verdicts overtake each other, so only the last one of a job confirms its result.
        if token in self._unconfirmed_progress:
            if others := self._unconfirmed_progress.pop(token) - 1:
                self._unconfirmed_progress[token] = others
        elif self._unconfirmed.pop(token, None) is not None and error is not None:
            log.warning("the result of a job of group %s does not count: %s", self._group, error)
        if error is not None:
            self._revoke(token)

    async def _run_job(self, job: Job[Any]) -> None:
        if self._waiting.pop(job._token, None) is None:
            return
        job._started_at = time.monotonic()
        if self._handlers.is_async:
            job._task = asyncio.current_task()
        try:
            job._result = result_of_return(job, await self._handlers.call(job))
        except BaseException as error:
            job._result = result_of_error(job, error)
            if job._result.outcome == pb.OUTCOME_FAIL:
                log.warning("attempt %d of %r in group %s has failed", job.attempt, job, self._group, exc_info=error)
            if isinstance(error, KeyboardInterrupt) and self._handlers.is_async:
                raise

    def _job_ended(self, job: Job[Any]) -> None:
        if job._result is not None:
            del self._jobs[job._token]
            self._ended_in_tick += 1
            self._settle(job, job._result)

    def _settle(self, job: Job[Any], result: pb.JobResult) -> None:
        if not job._is_settled:
            job._is_settled = True
            self._unconfirmed[job._token] = result
            self._outbox.append(result)
            self._has_news.set()

    def _release(self, token: str) -> bool:
        """Returns a job to its group, unless it has begun."""
        if self._waiting.pop(token, None) is None:
            return False
        self._settle(self._jobs.pop(token), pb.JobResult(token=token, outcome=pb.OUTCOME_RELEASE))
        return True

    def _revoke(self, token: str) -> None:
        if not self._release(token) and token in self._jobs:
            self._jobs[token]._abort()

    def _report_progress(self, token: str, progress: float | None) -> None:
        if self._disconnected_at is None and not self._jobs[token]._is_settled:
            self._unconfirmed_progress[token] += 1
            self._outbox.append(pb.JobResult(token=token, outcome=pb.OUTCOME_PROGRESS, progress=progress))
            self._has_news.set()

    def _tick(self) -> None:
        if self._is_leaving:
            return
        asyncio.get_running_loop().call_later(TICK_SECONDS, self._tick)
        self._ticks += 1
        now, timed_out = time.monotonic(), 0
        is_cut_off = self._disconnected_at is not None and now - self._disconnected_at > self._lease_ms / 1000
        for token, job in list(self._jobs.items()):
            if is_cut_off:
                self._revoke(token)
            if self._waiting.get(token, self._ticks) <= self._ticks - WAITING_TICKS_MAX:
                self._release(token)
            elif job._started_at and job._result is None:
                if job._progress is not None:
                    self._report_progress(token, job._progress)
                    job._progress = None
                if self._timeout is not None and now - job._started_at > self._timeout:
                    problem = f"the attempt has taken longer than {self._timeout} s (timeout)"
                    self._settle(job, pb.JobResult(token=token, outcome=pb.OUTCOME_FAIL, error=problem))
                    job._abort()
                    timed_out += 1
        # Beyond its free slots, the worker fetches what it finishes in a tick, so short jobs need no round trip each.
        # If it still runs dry, a round trip takes longer than a tick, and it fetches for more of them.
        ticks_ahead = 1 if self._waiting else WAITING_TICKS_MAX - 1
        wanted = max(self._ended_in_tick * ticks_ahead - self._concurrency, self._ahead // 2)
        self._ahead, self._ended_in_tick = min(wanted, AHEAD_MAX, AHEAD_BYTES_MAX // max(1, self._job_bytes)), 0
        if self._stopping is None:
            self._max_jobs = self._concurrency - timed_out + self._ahead
        if self._max_jobs != self._announced_max_jobs:
            self._has_news.set()

    def _stop_taking(self) -> None:
        self._max_jobs = 0
        for token in list(self._jobs):
            self._release(token)
        self._has_news.set()

    def _is_busy(self) -> bool:
        return bool(self._jobs)

    def _abandon(self) -> None:
        self._stop_taking()
        for token, job in self._jobs.items():
            self._settle(job, job._result or pb.JobResult(token=token, outcome=pb.OUTCOME_RETRY))
            job._abort()
        self._handlers.close()
