"""Adapts gRPC to the process that hosts it: one that forks, or whose threads gevent has turned into greenlets."""

import gc
import os
import sys
import threading
from collections.abc import Callable
from contextvars import ContextVar
from importlib import import_module
from queue import SimpleQueue
from typing import Any, override

lazy from gevent.queue import Queue as GreenletQueue

_first_pid: int | None = None
# The hub of the greenlet that calls the blocking client. Its handlers run there, so they can share its sockets.
_caller_hub: ContextVar[Any] = ContextVar("quiremq.hub", default=None)


def prepare_process() -> None:
    """Call it before each use of gRPC. Raises RuntimeError where gRPC would hang or crash."""
    global _first_pid
    if _first_pid is None:
        patcher = sys.modules.get("eventlet.patcher")
        if patcher is not None and patcher.is_monkey_patched("thread"):
            raise RuntimeError("gRPC cannot run in a process that eventlet has patched; use gevent or threads instead")
        # The fork handlers restart gRPC's threads in each child, which crashes children that never use gRPC.
        os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")
        # A child that collected its parent's last channel would wait forever for gRPC's poller, a thread that it lacks.
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=gc.freeze)
        _first_pid = os.getpid()
    elif _first_pid != os.getpid():
        raise RuntimeError(
            "this process was forked after its parent had used Quire, and gRPC does not survive that; "
            "use connect(lazy=True) and make no call before the fork, or start processes with spawn"
        )


def _gevent() -> Any:
    """Returns the module if it has patched the threads."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"] if monkey is not None and monkey.is_module_patched("threading") else None


def note_caller() -> None:
    if (gevent := _gevent()) is not None:
        _caller_hub.set(gevent.get_hub())


class NativeThread:
    """A daemon thread of the operating system, even under gevent."""

    def __init__(self, target: Callable[[], object], name: str) -> None:
        self._target, self._name = target, name
        self._is_running = native_lock()

    def start(self) -> None:
        self._is_running.acquire()
        if (gevent := _gevent()) is None:
            threading.Thread(target=self._run, name=self._name, daemon=True).start()
        else:
            gevent.monkey.get_original("_thread", "start_new_thread")(self._run, ())

    def join(self) -> None:
        with self._is_running:
            pass

    def _run(self) -> None:
        try:
            self._target()
        finally:
            self._is_running.release()


def native_lock() -> threading.Lock:
    gevent = _gevent()
    make: Callable[[], threading.Lock] = (
        gevent.monkey.get_original("_thread", "allocate_lock") if gevent else threading.Lock
    )
    return make()


class _GrpcThreading:
    """Stands for the module `threading` inside gRPC, and changes only the thread that polls for asyncio."""

    def __getattr__(self, name: str) -> Any:
        return getattr(threading, name)

    def Thread(self, **options: Any) -> object:
        is_poller = getattr(options.get("target"), "__name__", "") == "_poll_wrapper"
        return NativeThread(options["target"], "grpc-poller") if is_poller else threading.Thread(**options)


def start_poller() -> None:
    """Call it on the event loop, before the first channel.

    gRPC's poller waits in C, so as a greenlet it would freeze its thread. There is no public way to change that.
    """
    core: Any = import_module("grpc._cython.cygrpc")
    if _gevent() is None or isinstance(getattr(core, "threading", None), _GrpcThreading):
        return
    if not hasattr(core, "threading") or not hasattr(getattr(core, "PollerCompletionQueue", None), "_poll_wrapper"):
        raise RuntimeError("this release of grpcio cannot run under gevent; install grpcio 1.86, or use threads")
    core.threading = _GrpcThreading()
    # This reference is never returned, because only the loop's thread could close the poller's sockets.
    core.init_grpc_aio()


class HandlerThreads[T]:
    """Threads that take items from one queue. Only the event loop calls `start` and `put`."""

    def __init__(self) -> None:
        self._queue: SimpleQueue[T] = SimpleQueue()

    def start(self, serve: Callable[[], object]) -> None:
        # A daemon, so that a handler that hangs does not keep the process from ending.
        threading.Thread(target=serve, name="quiremq-handler", daemon=True).start()

    def put(self, item: T) -> None:
        self._queue.put(item)

    def get(self) -> T:
        return self._queue.get()


class _HandlerGreenlets[T](HandlerThreads[T]):
    """A queue of gevent belongs to the thread that has created it, so every step is passed to the hub."""

    def __init__(self, gevent: Any) -> None:
        self._spawn = gevent.spawn
        self._in_hub = (_caller_hub.get() or gevent.get_hub()).loop.run_callback_threadsafe
        self._in_hub(lambda: setattr(self, "_queue", GreenletQueue()))

    @override
    def start(self, serve: Callable[[], object]) -> None:
        self._in_hub(self._spawn, serve)

    @override
    def put(self, item: T) -> None:
        self._in_hub(lambda: self._queue.put_nowait(item))


def handler_threads() -> HandlerThreads[Any]:
    gevent = _gevent()
    return HandlerThreads() if gevent is None else _HandlerGreenlets(gevent)
