"""The event loop on which the blocking client runs the client for asyncio."""

import asyncio
import concurrent.futures
import threading
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any

from ._hosts import NativeThread, native_lock, note_caller, prepare_process

_lock = threading.Lock()
# One loop serves all clients, because gRPC wakes every loop of a process for each event.
_loops: list[asyncio.AbstractEventLoop] = []


def background_loop() -> asyncio.AbstractEventLoop:
    prepare_process()
    if not _loops:
        with _lock:
            if not _loops:
                starting = native_lock()
                starting.acquire()
                NativeThread(lambda: _serve(starting), "quiremq").start()
                starting.acquire()
    return _loops[0]


def _serve(starting: threading.Lock) -> None:
    # Under gevent, the loop's sockets belong to the thread that creates them.
    try:
        _loops.append(asyncio.new_event_loop())
    finally:
        starting.release()
    # These errors of a handler's task pass through the loop, and without it every call would hang.
    while True:
        with suppress(SystemExit, KeyboardInterrupt):
            _loops[0].run_forever()


def is_in_background() -> bool:
    try:
        return asyncio.get_running_loop() in _loops
    except RuntimeError:
        return False


def submit[T](coroutine: Coroutine[Any, Any, T]) -> concurrent.futures.Future[T]:
    """The coroutine gets a copy of the caller's context."""
    try:
        loop = background_loop()
    except RuntimeError:
        coroutine.close()
        raise
    note_caller()
    return asyncio.run_coroutine_threadsafe(coroutine, loop)


def run[T](coroutine: Coroutine[Any, Any, T]) -> T:
    if is_in_background():
        coroutine.close()
        raise RuntimeError("an async handler cannot call the blocking client; remove `async`, or use quiremq.aio")
    future = submit(coroutine)
    try:
        while True:
            try:
                # Python handles a signal only between two waits, if another thread has received it or on Windows.
                future.exception(timeout=0.5)
                break
            except TimeoutError:
                continue
        return future.result()
    finally:
        future.cancel()
