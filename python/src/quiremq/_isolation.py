"""Lets a suspect, a job that may be what ends its workers, run while no other job runs in the process.

A suspect reserves the process: no other job begins while it waits for the running ones, or runs. Both times are
bounded, and reservations take at most a quarter of a busy process's time. The rules and the numbers are those of
src/client/queue/isolation.ts.
"""

import time
from typing import Protocol

from ._hosts import native_lock

WAIT_SECONDS_MIN = 1.0
WAIT_SECONDS_MAX = 10.0
# After this many waits in vain, which take about five minutes, a suspect begins beside the remaining jobs.
FAILED_WAITS_MAX = 9
FORGET_SECONDS = 2_000 * WAIT_SECONDS_MAX
ALONE_SECONDS_MAX = 10.0
# When reservations add up to this time, a busy process accepts no suspect for REST_FACTOR times as long.
RESERVED_SECONDS_MIN = 1.0
REST_FACTOR = 3
# The time in which the workers get jobs again after a reservation.
REFILL_SECONDS = 0.25


class IsolatedWorker(Protocol):
    def _has_other_jobs(self, suspect: object, /) -> bool:
        """Whether the end of the process would cost any other job its lease. Any thread may call it."""


class Isolation:
    """Workers on several event loops share it. Only the suspect's worker calls `begin`, `tick` and `end`."""

    def __init__(self) -> None:
        self.workers: set[IsolatedWorker] = set()
        self.is_reserved = False
        self._lock = native_lock()
        self._suspect: object | None = None
        self._since = 0.0
        self._begun: float | None = None
        self._failed_waits = 0
        self._reserved_seconds = 0.0
        self._rest_from = self._rest_to = float("-inf")

    def reserve(self, suspect: object) -> bool:
        """Returns False if the job must run later or elsewhere."""
        with self._lock:
            now = time.monotonic()
            rests = now < self._rest_to and (now < self._rest_from + REFILL_SECONDS or self._is_busy(suspect))
            if self._suspect is not None or rests:
                return False
            if now > self._rest_to + FORGET_SECONDS:
                self._failed_waits = 0
            self._suspect, self._since, self._begun = suspect, now, None
            self.is_reserved = True
            return True

    @property
    def has_wait_ended(self) -> bool:
        wait = min(WAIT_SECONDS_MAX, WAIT_SECONDS_MIN * 2.0 ** min(self._failed_waits, FAILED_WAITS_MAX))
        return self._begun is None and time.monotonic() - self._since >= wait

    def begin(self) -> bool:
        """Returns whether the waiting suspect begins now."""
        if self._is_busy(self._suspect) and not (self._failed_waits >= FAILED_WAITS_MAX and self.has_wait_ended):
            return False
        self._begun = time.monotonic()
        return True

    def tick(self) -> None:
        if self.is_reserved and self._begun is not None and time.monotonic() - self._begun >= ALONE_SECONDS_MAX:
            self._end_reservation()

    def end(self) -> None:
        """Notes that the suspect has ended or is returned."""
        if self.has_wait_ended:
            self._failed_waits += 1
        if self.is_reserved:
            self._end_reservation()
        self._suspect = None

    def _is_busy(self, suspect: object) -> bool:
        return any(worker._has_other_jobs(suspect) for worker in list(self.workers))

    def _end_reservation(self) -> None:
        now = time.monotonic()
        self._reserved_seconds += now - self._since
        if self._reserved_seconds >= RESERVED_SECONDS_MIN:
            self._rest_from, self._rest_to = now, now + REST_FACTOR * self._reserved_seconds
            self._reserved_seconds = 0
        self.is_reserved = False


isolation = Isolation()
