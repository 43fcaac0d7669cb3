"""A worker of a queue group, on a StreamJobs stream. The broker renews its leases."""

import asyncio
import time
from collections import Counter, deque
from collections.abc import Callable, Sequence
from typing import Any, Unpack, override

from . import _proto as pb
from ._connection import Connection, log
from ._errors import from_status
from ._groups import configuration, configure
from ._handlers import Handlers
from ._isolation import isolation
from ._job import Job, doubt_about, result_of_error, result_of_return
from ._member import Member
from ._options import Duration, GroupOptions, Hook, in_range, milliseconds, seconds
from ._records import Serializer

TICK_SECONDS = 0.1
BLOCKED_SECONDS = 300
# The brokers offer a suspect that this process cannot run now to the next worker, after this time.
DECLINED_MS = 1_000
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
        handler: Callable[[Any], object],
        serializer: Serializer[Any],
        *,
        concurrency: int = 1,
        timeout: Duration | None = None,
        lease: Duration = 10,
        blocked_max: Duration | None = None,
        hooks: Sequence[Hook] = (),
        **settings: Unpack[GroupOptions],
    ) -> None:
        super().__init__(connection, topic, group)
        self._name = f"group {group} of topic {topic}"
        self._queue, self._queue_id = configuration(topic, group, settings), 0
        self._concurrency = in_range("concurrency", concurrency, 1, CONCURRENCY_MAX)
        self._timeout = None if timeout is None else seconds("timeout", timeout)
        self._lease_ms = in_range("lease in milliseconds", milliseconds("lease", lease), 500, 43_200_000)
        blocked_ms = milliseconds("blocked_max", BLOCKED_SECONDS if blocked_max is None else blocked_max)
        self._blocked_ms = in_range("blocked_max in milliseconds", blocked_ms, 500, 86_400_000)
        self._always_limits_blocks = blocked_max is not None
        self._serializer = serializer
        self._handlers: Handlers[Any] = Handlers(handler, self._all_hooks(hooks), concurrency, self._call, self._ended)
        # The number of jobs that run at once, and the time after which an unstarted one may have lost its lease.
        self._capacity, self._stale_seconds = concurrency, self._lease_ms / 1000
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
        # When the next message is due, because the last one has promised it.
        self._sign_of_life_at = float("inf")
        self._suspect: Job[Any] | None = None
        self._is_suspect_submitted = self._has_warned = False
        # The time until which no job of a tenant begins. Handlers' threads add to it.
        self._paused_tenants: dict[int, float] = {}
        self._overdue_seconds = 0.0
        """The longest time for which a handler has ignored its timeout."""

    @override
    async def _prepare(self) -> None:
        self._queue_id = await configure(self._connection, self._queue)
        isolation.workers.add(self)
        self._tick()

    @override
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
                queue_id=self._queue_id,
                concurrency=self._capacity,
            )
        )
        return request

    @override
    def _next_request(self) -> pb.StreamJobsRequest | None:
        now = time.monotonic()
        if not self._outbox and self._max_jobs == self._announced_max_jobs and now < self._sign_of_life_at:
            return None
        results: list[pb.JobResult] = []
        size = 0
        while self._outbox and len(results) < RESULTS_PER_MESSAGE and size < RESULT_BYTES_PER_MESSAGE:
            results.append(self._outbox.popleft())
            size += results[-1].ByteSize()
        self._announced_max_jobs = self._max_jobs
        # By default, a handler may hold the GIL for any time, unless jobs that were fetched ahead wait behind it.
        is_limited = self._always_limits_blocks or max(self._max_jobs, len(self._jobs)) > self._capacity
        self._sign_of_life_at = now + min(1, self._blocked_ms / 5000) if is_limited else float("inf")
        within_ms = self._blocked_ms if is_limited else None
        return pb.StreamJobsRequest(max_jobs=self._max_jobs, results=results, next_within_ms=within_ms)

    @override
    def _last_request(self) -> pb.StreamJobsRequest:
        return pb.StreamJobsRequest(leave=True)

    @override
    def _receive(self, response: pb.StreamJobsResponse) -> None:
        if response.jobs and not self._is_leaving:
            self._job_bytes = max(self._job_bytes * 9 // 10, response.ByteSize() // len(response.jobs))
            now = time.monotonic()
            for message in response.jobs:
                self._accept(Job(message, self._serializer, self._paused_tenants), now)
        for token in (*response.lost_tokens, *response.cancelled_tokens):
            self._revoke(token)
        for token in response.asked_back_tokens:
            if not self._release(token) and token in self._jobs:
                self._report_progress(self._jobs[token])
        for verdict in response.verdicts:
            self._judge(verdict)

    def _accept(self, job: Job[Any], now: float) -> None:
        job._begin_by = now + self._stale_seconds
        if job._message.HasField("expires_in_ms"):
            job._begin_by = min(job._begin_by, now + job._message.expires_in_ms / 1000)
        # The job is noted first, so that a suspect on another event loop either sees it or has reserved the process.
        self._jobs[job._token] = job
        self._waiting[job._token] = self._ticks
        if self._stopping is not None or isolation.is_reserved:
            self._release(job._token, DECLINED_MS if job._message.alone else 0)
        elif not job._message.alone:
            self._submit(job)
        elif isolation.reserve(job):
            job._begin_by = float("inf")
            self._suspect, self._is_suspect_submitted = job, False
        else:
            self._release(job._token, DECLINED_MS)

    def _submit(self, job: Job[Any]) -> None:
        self._handlers.submit(job)

    def _has_other_jobs(self, suspect: object) -> bool:
        return len(self._jobs) > (suspect in list(self._jobs.values())) or bool(self._unconfirmed)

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
            log.warning("the result of a job of %s does not count: %s", self._name, error)
        if error is not None:
            self._revoke(token)

    def _claim(self, job: Job[Any]) -> bool:
        """Begins a job, unless it is released or must be. Any thread may call it."""
        now = time.monotonic()
        if now >= job._begin_by or (isolation.is_reserved and job is not self._suspect):
            return False
        if self._paused_tenants and now < self._paused_tenants.get(job._message.tenant, 0):
            return False
        if self._waiting.pop(job._token, None) is None:
            return False
        job._started_at = now
        return True

    async def _call(self, job: Any) -> None:
        if not self._claim(job):
            return
        if self._handlers.is_async:
            job._task = asyncio.current_task()
        try:
            self._returned(job, await self._handlers.call(job))
        except BaseException as error:
            self._raised([job], error)
            if isinstance(error, KeyboardInterrupt) and self._handlers.is_async:
                raise

    def _returned(self, job: Job[Any], returned: object) -> None:
        result = result_of_return(job, returned)
        if result.error:
            log.warning("%r in %s is done, but %s", job, self._name, result.error)
        self._check_returned(returned)
        job._result = result

    def _check_returned(self, returned: object) -> None:
        if returned is not None and not self._has_warned and (doubt := doubt_about(returned)):
            self._has_warned = True
            log.warning("a job of %s counts as done because its handler has returned, but %s", self._name, doubt)

    def _raised(self, jobs: list[Job[Any]], error: BaseException) -> None:
        results = [result_of_error(job, error) for job in jobs]
        if any(result.outcome == pb.OUTCOME_FAIL for result in results):
            what = f"attempt {jobs[0].attempt} of {jobs[0]!r}" if len(jobs) == 1 else f"a batch of {len(jobs)} jobs"
            log.warning("%s in %s has failed", what, self._name, exc_info=error)
        for job, result in zip(jobs, results, strict=True):
            job._result = result

    def _ended(self, job: Any) -> None:
        if job._result is None:
            self._release(job._token)
        else:
            self._ended_in_tick += 1
            self._settle(self._forget(job._token), job._result)

    def _forget(self, token: str) -> Job[Any]:
        job = self._jobs.pop(token)
        if job is self._suspect:
            self._end_isolation()
        return job

    def _end_isolation(self) -> None:
        if self._suspect is not None:
            self._suspect = None
            isolation.end()

    def _settle(self, job: Job[Any], result: pb.JobResult) -> None:
        if not job._is_settled:
            job._is_settled = True
            if job._pause_ms is not None:
                result.pause_tenant_ms = job._pause_ms
            self._unconfirmed[job._token] = result
            self._outbox.append(result)
            self._has_news.set()

    def _release(self, token: str, delay_ms: int = 0) -> bool:
        """Returns a job to its group, unless it has begun."""
        if self._waiting.pop(token, None) is None:
            return False
        self._settle(self._forget(token), pb.JobResult(token=token, outcome=pb.OUTCOME_RELEASE, delay_ms=delay_ms))
        return True

    def _revoke(self, token: str) -> None:
        if not self._release(token) and token in self._jobs:
            self._jobs[token]._abort()

    def _report_progress(self, job: Job[Any]) -> None:
        if self._disconnected_at is None and not job._is_settled:
            progress, job._progress = job._progress, None
            pause_ms, job._pause_ms = job._pause_ms, None
            self._unconfirmed_progress[job._token] += 1
            self._outbox.append(
                pb.JobResult(token=job._token, outcome=pb.OUTCOME_PROGRESS, progress=progress, pause_tenant_ms=pause_ms)
            )
            self._has_news.set()

    def _tick(self) -> None:
        if self._is_leaving:
            return
        asyncio.get_running_loop().call_later(TICK_SECONDS, self._tick)
        self._ticks += 1
        now = time.monotonic()
        is_cut_off = self._disconnected_at is not None and now - self._disconnected_at > self._lease_ms / 1000
        self._check_suspect()
        self._overdue_seconds, timed_out = 0.0, 0
        for token, job in list(self._jobs.items()):
            if is_cut_off:
                self._revoke(token)
            if job._started_at and job._result is None:
                timed_out += self._check_running(job, now)
            elif job is not self._suspect and (isolation.is_reserved or self._has_waited_too_long(job, now)):
                self._release(token)
        for tenant, until in list(self._paused_tenants.items()):
            if now >= until:
                del self._paused_tenants[tenant]
        wanted = self._wanted_jobs(timed_out)
        self._max_jobs = 0 if self._stopping is not None or isolation.is_reserved else wanted
        if self._max_jobs != self._announced_max_jobs or now >= self._sign_of_life_at:
            self._has_news.set()

    def _check_suspect(self) -> None:
        if self._suspect is None:
            return
        if self._is_suspect_submitted:
            isolation.tick()
        elif self._announced_max_jobs == 0 and isolation.begin():
            self._is_suspect_submitted = True
            self._submit(self._suspect)
        elif isolation.has_wait_ended:
            self._release(self._suspect._token, DECLINED_MS)

    def _check_running(self, job: Job[Any], now: float) -> bool:
        """Returns whether the job has timed out."""
        if job._progress is not None or job._pause_ms is not None:
            self._report_progress(job)
        if self._timeout is None or now - job._started_at <= self._timeout:
            return False
        problem = f"the attempt has taken longer than {self._timeout} s (timeout)"
        if not job._is_settled:
            log.warning("%r in %s has failed: %s", job, self._name, problem)
        self._settle(job, pb.JobResult(token=job._token, outcome=pb.OUTCOME_FAIL, error=problem))
        job._abort()
        self._overdue_seconds = max(self._overdue_seconds, now - job._started_at - self._timeout)
        return True

    def _has_waited_too_long(self, job: Job[Any], now: float) -> bool:
        return self._waiting.get(job._token, self._ticks) <= self._ticks - WAITING_TICKS_MAX

    def _wanted_jobs(self, timed_out: int) -> int:
        # Beyond its free slots, the worker fetches what it finishes in a tick, so short jobs need no round trip each.
        # If it still runs dry, a round trip takes longer than a tick, and it fetches for more of them.
        ticks_ahead = 1 if self._waiting else WAITING_TICKS_MAX - 1
        wanted = max(self._ended_in_tick * ticks_ahead - self._concurrency, self._ahead // 2)
        self._ahead, self._ended_in_tick = min(wanted, AHEAD_MAX, AHEAD_BYTES_MAX // max(1, self._job_bytes)), 0
        return self._concurrency - timed_out + self._ahead

    @override
    def _stop_taking(self) -> None:
        self._max_jobs = 0
        for token in list(self._jobs):
            self._release(token)
        self._has_news.set()

    @override
    def _is_busy(self) -> bool:
        return bool(self._jobs)

    @override
    def _abandon(self) -> None:
        self._stop_taking()
        for token, job in self._jobs.items():
            self._settle(job, job._result or pb.JobResult(token=token, outcome=pb.OUTCOME_RETRY))
            job._abort()
        self._handlers.close()
        self._end_isolation()
        isolation.workers.discard(self)
