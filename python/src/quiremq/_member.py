"""What a worker and a consumer share: a stream that is opened again after failures, and a clean stop."""

import asyncio
import os
import socket
import time
import uuid
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import aclosing
from functools import partial
from typing import Any

from google.protobuf.message import Message

from ._connection import Connection, log, start_task
from ._errors import QuireError, transient
from ._options import Duration, Hook, seconds

# Below the 30 s after which Kubernetes kills a process.
CLOSE_SECONDS = 20.0
LEAVE_SECONDS = 8.0


class Member(ABC):
    """A running worker or consumer."""

    _method: str
    _response: type[Message]

    def __init__(self, connection: Connection, topic: str, group: str) -> None:
        if not isinstance(group, str):
            raise TypeError(f"the group is {group!r}; pass its name first, and then the handler")
        self._connection, self._topic, self._group = connection, topic, group
        self._id = str(uuid.uuid4())
        self._description = f"{socket.gethostname()[:200]}, Python process {os.getpid()}"
        self._opened: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._has_news = asyncio.Event()
        self._disconnected_at: float | None = None
        self._stopping: asyncio.Task[None] | None = None
        self._deadline = float("inf")
        self._is_leaving = False
        self._error: Exception | None = None

    def stop(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Begins to close, and returns at once. A handler must use this instead of `close`, which would wait for it."""
        self._deadline = min(self._deadline, time.monotonic() + seconds("timeout", timeout))
        if self._stopping is None and not self._task.done():
            self._stopping = start_task(self._leave())
            self._stop_taking()

    async def close(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Waits up to `timeout` for the running handlers, reports their progress, and leaves the group."""
        self.stop(timeout)
        await asyncio.wait([self._task])

    async def wait(self) -> None:
        """Returns after `close` or `stop`. Raises the error that has stopped the member, if any."""
        await asyncio.wait([self._task])
        if self._error is not None:
            raise self._error

    @abstractmethod
    async def _prepare(self) -> None: ...
    @abstractmethod
    def _first_request(self) -> Message: ...
    @abstractmethod
    def _next_request(self) -> Message | None: ...
    @abstractmethod
    def _last_request(self) -> Message: ...
    @abstractmethod
    def _receive(self, response: Any) -> None: ...
    @abstractmethod
    def _stop_taking(self) -> None: ...
    @abstractmethod
    def _is_busy(self) -> bool: ...
    @abstractmethod
    def _abandon(self) -> None:
        """Gives up the handlers that still run. May be called twice."""

    def _all_hooks(self, hooks: Sequence[Hook] | None) -> list[Hook]:
        tracing = self._connection.tracing
        spans = [] if tracing is None else [partial(tracing.process, self._topic, self._group, self._id)]
        return [*spans, *(hooks or ())]

    def _is_admission(self, response: Any) -> bool:
        """Whether the response shows that the group has accepted this stream."""
        return True

    async def _start(self, on_end: Callable[[Member], None]) -> None:
        self._task = start_task(self._run())
        timeout = self._connection.timeout
        try:
            await asyncio.wait([self._task, self._opened], timeout=timeout + 1, return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            self._task.cancel()
            raise
        if not self._opened.done():
            self._task.cancel()
            raise self._error or transient("DEADLINE", f"group {self._group} has not answered in {timeout} s (timeout)")
        self._task.add_done_callback(lambda _: on_end(self))

    def _fail(self, error: Exception) -> None:
        self._error = self._error or error
        if self._opened.done():
            log.error("group %s of topic %s stops in this process", self._group, self._topic, exc_info=error)

    async def _run(self) -> None:
        retries = self._connection.retries()
        try:
            await self._prepare()
            while True:
                try:
                    stream = self._connection.stream(self._method, self._requests(), self._response)
                    async with aclosing(stream):
                        async for response in stream:
                            if self._is_admission(response):
                                retries.note_progress()
                                self._disconnected_at = None
                                if not self._opened.done():
                                    self._opened.set_result(None)
                            self._receive(response)
                    if self._is_leaving:
                        return
                    raise transient("BROKER_UNREACHABLE", "the broker has ended the stream")
                except QuireError as error:
                    self._disconnected_at = self._disconnected_at or time.monotonic()
                    # No other member has this id, so a stream that a frozen broker has kept is what fenced this one.
                    error.is_retryable |= error.reason == "MEMBER_FENCED"
                    error.is_retryable &= "progressTimeoutMs" not in error.details
                    await retries.pause(error)
        except Exception as error:
            self._fail(error)
        finally:
            self._is_leaving = True
            self._abandon()

    async def _requests(self) -> AsyncIterator[Message]:
        yield self._first_request()
        while True:
            self._has_news.clear()
            while (request := self._next_request()) is not None:
                yield request
            if self._is_leaving:
                yield self._last_request()
                return
            await self._has_news.wait()

    async def _leave(self) -> None:
        while self._is_busy() and time.monotonic() < self._deadline and not self._task.done():
            await asyncio.wait([self._task], timeout=0.01)
        self._is_leaving = True
        self._abandon()
        self._has_news.set()
        await asyncio.wait([self._task], timeout=LEAVE_SECONDS)
        if self._task.cancel():
            log.warning("no broker has confirmed the last progress of group %s; some work may repeat", self._group)
