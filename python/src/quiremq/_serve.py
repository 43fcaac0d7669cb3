"""One process of the worker command."""

import logging
import multiprocessing
import os
import signal
import sys
import time
from ctypes import Structure, c_bool, c_uint64
from importlib import import_module
from typing import NamedTuple

from ._app import App
from ._background import background_loop
from ._connection import log
from ._errors import QuireError
from ._worker import Worker

LOOK_SECONDS = 0.1
# A handler gets this time to notice its timeout.
OVERDUE_SECONDS = 10.0
# The exit code of a process whose start would fail again.
CANNOT_START = 2
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)


class Plan(NamedTuple):
    target: str
    processes: int
    hang_timeout: float
    close_timeout: float
    log_level: str


class Status(Structure):
    """Memory that a process shares with its supervisor, which sets only `should_stop`."""

    _fields_ = (
        ("beats", c_uint64),
        # Set before the first worker starts, because its first job can hold the GIL before the process is ready.
        ("takes_jobs", c_bool),
        ("is_ready", c_bool),
        ("is_leaving", c_bool),
        ("should_stop", c_bool),
    )


class NoApp(Exception):
    pass


def start_logging(level: str) -> None:
    """Adds a handler only if the application has none."""
    if not log.hasHandlers():
        logging.basicConfig(format="%(asctime)s %(levelname)s process %(process)d: %(message)s")
    if log.level == logging.NOTSET:
        log.setLevel(level.upper())


def load(target: str) -> App:
    name, _, attribute = target.partition(":")
    try:
        module = import_module(name)
    except ModuleNotFoundError as error:
        if f"{name}.".startswith(f"{error.name}."):
            raise NoApp(
                f"there is no module {name}; run the command in its folder, and name it like shop.jobs"
            ) from None
        raise
    apps = {value for key, value in vars(module).items() if isinstance(value, App) and attribute in ("", key)}
    if len(apps) != 1:
        raise NoApp(f"{target} has {len(apps)} instances of quiremq.App; name one, like {name}:app")
    (app,) = apps
    if not app.queues and not app._setups:
        raise NoApp(f"the App of {target} has no queue; declare one with @app.queue, or import its module")
    return app


def serve(plan: Plan, status: Status) -> None:
    # With a group of its own, the process gets no Ctrl-C, and its children can be ended with it.
    if hasattr(os, "setpgid"):
        os.setpgid(0, 0)
    _stop_on_signals(status)
    app = None
    try:
        app = load(plan.target)
        start_logging(plan.log_level)
        app._prepare()
        status.takes_jobs = True
        app._start_workers()
    except (Exception, SystemExit) as error:
        start_logging(plan.log_level)
        is_explained = isinstance(error, (QuireError, NoApp, SystemExit))
        log.error("the workers cannot start: %s", error, exc_info=not is_explained)
        if app is not None:
            app.client.close(plan.close_timeout)
        sys.exit(1 if isinstance(error, QuireError) and error.is_retryable else CANNOT_START)
    status.is_ready = True
    log.info("working on %s", ", ".join(queue.topic.name for queue in app.queues) or plan.target)
    is_healthy = _watch(app, plan, status)
    status.is_leaving = True
    app.client.close(plan.close_timeout)
    sys.exit(0 if is_healthy else 1)


def _stop_on_signals(status: Status) -> None:
    """A second signal changes nothing, because systemd signals each process as well as the supervisor."""

    def restore() -> None:
        for number in STOP_SIGNALS:
            signal.signal(number, signal.SIG_DFL)

    for number in STOP_SIGNALS:
        signal.signal(number, lambda *_: setattr(status, "should_stop", True))
    # A process pool ends its processes with SIGTERM.
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=restore)


def _watch(app: App, plan: Plan, status: Status) -> bool:
    """Returns True when the process should stop, and False when it must be replaced."""
    client, loop, parent = app.client._client, background_loop(), multiprocessing.parent_process()

    def beat() -> None:
        status.beats += 1

    while not status.should_stop and parent is not None and parent.is_alive():
        # A beat needs both the GIL and the event loop, which an async handler can block.
        loop.call_soon_threadsafe(beat)
        if client._error is not None:
            return False
        for member in list(client._members):
            if isinstance(member, Worker) and member._overdue_seconds > min(OVERDUE_SECONDS, plan.hang_timeout):
                log.error("a handler of topic %s ignores its timeout, so this process is replaced", member._topic)
                return False
        time.sleep(LOOK_SECONDS)
    return True
