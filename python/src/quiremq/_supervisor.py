"""The worker command: keeps several processes running, and replaces those that hang or die. It never uses gRPC."""

import argparse
import multiprocessing
import os
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from multiprocessing.process import BaseProcess
from multiprocessing.sharedctypes import RawValue
from typing import Any

from ._connection import log
from ._member import CLOSE_SECONDS, LEAVE_SECONDS
from ._serve import CANNOT_START, LOOK_SECONDS, STOP_SIGNALS, Plan, Status, serve, start_logging
from ._worker import BLOCKED_SECONDS

RESTART_SECONDS_MIN = 0.25
RESTART_SECONDS_MAX = 10.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--processes", type=_positive(int), default=1, metavar="N", help="number of worker processes (default: 1)"
    )
    parser.add_argument(
        "--hang-timeout",
        type=_positive(float),
        default=BLOCKED_SECONDS,
        metavar="SECONDS",
        help="replace a process whose handler holds the GIL or the event loop for this long (default: %(default)s)",
    )
    parser.add_argument(
        "--close-timeout",
        type=_positive(float),
        default=CLOSE_SECONDS,
        metavar="SECONDS",
        help="time for the running jobs after SIGTERM or Ctrl-C (default: %(default)g)",
    )
    parser.add_argument(
        "--log-level", choices=("debug", "info", "warning", "error"), default="info", help="default: info"
    )


def _positive(parse: Callable[[str], float]) -> Callable[[str], float]:
    def checked(text: str) -> float:
        with suppress(ValueError):
            if 0 < (number := parse(text)) < 1e9:
                return number
        raise argparse.ArgumentTypeError(f"{text!r} is not valid; use a {'whole ' * (parse is int)}number above 0")

    return checked


class _Slot:
    """The place of one process."""

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self.process: BaseProcess | None = None
        self.status: Status = RawValue(Status)
        self._seen: object = None
        self._seen_at = self._start_at = 0.0
        self._failed_starts = 0

    def start_if_due(self) -> None:
        if self.process is None and time.monotonic() >= self._start_at:
            self.status, self._seen = RawValue(Status), None
            # A forked process would inherit whatever the application has opened in this one.
            self.process = multiprocessing.get_context("spawn").Process(target=serve, args=(self._plan, self.status))
            self.process.start()

    def check(self) -> int | None:
        """Returns the exit code if the process has just ended."""
        if (process := self.process) is None:
            return None
        now, status = time.monotonic(), self.status
        if (seen := bytes(status)) != self._seen:
            self._seen, self._seen_at = seen, now
        if process.is_alive() and now - self._seen_at <= self._patience():
            return None
        if process.is_alive():
            log.error("process %s has not reacted for %d s, and is killed", process.pid, now - self._seen_at)
        elif process.exitcode and status.is_ready and not status.is_leaving:
            log.error("process %s has %s", process.pid, _ending_of(process.exitcode))
        self.kill()
        self._failed_starts = 0 if status.is_ready else min(self._failed_starts + 1, 10)
        self._start_at = now + min(RESTART_SECONDS_MAX, RESTART_SECONDS_MIN * 2**self._failed_starts)
        return process.exitcode

    def kill(self) -> None:
        """Also ends the processes that its handlers have started."""
        process, self.process = self.process, None
        if process is not None and process.pid is not None:
            with suppress(OSError, AttributeError):  # The group is empty, or the system has no groups.
                os.killpg(process.pid, signal.SIGKILL)
            process.kill()
            process.join()

    def _patience(self) -> float:
        if self.status.is_leaving or self.status.should_stop:
            return self._plan.close_timeout + LEAVE_SECONDS + 1
        return self._plan.hang_timeout if self.status.takes_jobs else max(self._plan.hang_timeout, BLOCKED_SECONDS)


def _ending_of(code: int) -> str:
    return f"ended with the code {code}" if code > 0 else f"died of signal {-code} ({signal.strsignal(-code)})"


def supervise(target: str, options: dict[str, Any]) -> int:
    """Runs until SIGINT or SIGTERM, and returns the exit code. A second signal kills the processes."""
    plan = Plan(target, *(options[name] for name in Plan._fields[1:]))
    start_logging(plan.log_level)
    signals: list[int] = []
    for number in STOP_SIGNALS:
        signal.signal(number, lambda received, _: signals.append(received))
    slots = [_Slot(plan) for _ in range(plan.processes)]
    try:
        has_started = _keep_running(slots, signals)
        if has_started:
            log.info("stopping; the running jobs get %g s, unless you press Ctrl-C again", plan.close_timeout)
        return 0 if _stop(slots, signals) and has_started else 1
    finally:
        for slot in slots:
            slot.kill()


def _keep_running(slots: list[_Slot], signals: list[int]) -> bool:
    """Returns False if the application cannot start. Once it has worked, such a failure may pass, and is retried."""
    has_worked = False
    while not signals:
        for slot in slots:
            slot.start_if_due()
            code = slot.check()
            has_worked |= slot.status.is_ready
            if code == CANNOT_START and not has_worked:
                return False
        time.sleep(LOOK_SECONDS)
    return True


def _stop(slots: list[_Slot], signals: list[int]) -> bool:
    """Returns whether all processes have ended by themselves."""
    for slot in slots:
        slot.status.should_stop = True
        if not slot.status.takes_jobs:
            slot.kill()
    codes: list[int | None] = []
    while any(slot.process for slot in slots) and len(signals) < 2:
        codes += [slot.check() for slot in slots]
        time.sleep(LOOK_SECONDS)
    return not any(codes) and not any(slot.process for slot in slots)
