"""Runs a user's handler concurrently: a coroutine function in tasks, and any other function in threads."""

import asyncio
import inspect
import time
import traceback
from annotationlib import Format
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager, AsyncExitStack, suppress
from contextvars import copy_context
from typing import Any

from ._connection import start_task
from ._hosts import handler_threads
from ._options import Hook

# Handlers that never wait let the event loop run after this time.
TASK_SECONDS = 0.002


class Handlers[T]:
    """Calls `run` for each submitted item, and later `ended` on the event loop.

    `run` is a coroutine function that awaits nothing but `call`, and raises nothing. With a plain handler it therefore
    never suspends, and a thread can run it without an event loop. That lets one `run` serve both kinds of handler.
    """

    def __init__(
        self,
        handler: Callable[[Any], object],
        hooks: Sequence[Hook],
        concurrency: int,
        run: Callable[[T], Coroutine[Any, Any, None]],
        ended: Callable[[T], None],
    ) -> None:
        if not callable(handler):
            raise TypeError(f"the handler is {handler!r}; pass a function")
        if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise TypeError("the handler is a generator, whose body would never run; remove its `yield`")
        # Otherwise a worker with a callback in the style of pika would turn the whole backlog into dead letters.
        if not _takes_one_argument(handler):
            raise TypeError(f"the handler is {handler!r}; pass a function that takes one argument, the job or record")
        self.is_async = inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)
        for hook in hooks:
            if not callable(hook) or not _takes_one_argument(hook) or inspect.isgeneratorfunction(hook):
                raise TypeError(f"a hook is {hook!r}; pass a function of one argument that has @contextmanager")
        self._hooks = hooks
        self._call: Callable[[Any], Any] = handler if self.is_async else self._call_in_thread
        self.call: Callable[[Any], Any] = self._call_in_hooks if hooks else self._call
        self._handler, self._concurrency, self._run, self._ended = handler, concurrency, run, ended
        self._loop = asyncio.get_running_loop()
        # Each task gets a copy, whatever a handler has changed in the context that starts it.
        self._context = copy_context()
        self._for_tasks: deque[T] = deque()
        self._for_threads = handler_threads()
        self._tasks: set[asyncio.Task[None]] = set()
        self._threads = 0
        self._finished: deque[T] = deque()
        self._is_report_due = False

    def submit(self, item: T) -> None:
        if self.is_async:
            self._for_tasks.append(item)
            return self._start_task()
        self._for_threads.put(item)
        if self._threads < self._concurrency:
            self._threads += 1
            self._for_threads.start(self._serve)
        return None

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        for _ in range(self._threads):
            self._for_threads.put(None)

    def _start_task(self) -> None:
        if len(self._tasks) < self._concurrency and self._for_tasks:
            task = self._context.run(start_task, self._serve_in_task())
            self._tasks.add(task)
            task.add_done_callback(self._task_ended)

    def _task_ended(self, task: asyncio.Task[None]) -> None:
        self._tasks.remove(task)
        self._start_task()

    async def _serve_in_task(self) -> None:
        """A task for each item would triple the cost of a short job, so a task goes on while it is as good as new."""
        ends_at, context = time.monotonic() + TASK_SECONDS, copy_context()
        task = asyncio.current_task()
        assert task is not None
        while self._for_tasks:
            item = self._for_tasks.popleft()
            await self._run(item)
            self._ended(item)
            if time.monotonic() >= ends_at or task.cancelling() or copy_context() != context:
                break

    def _serve(self) -> None:
        while (item := self._for_threads.get()) is not None:
            with suppress(StopIteration):
                self._run(item).send(None)
            self._finished.append(item)
            if not self._is_report_due:
                self._is_report_due = True
                with suppress(RuntimeError):  # The loop has closed while the handler was running.
                    self._loop.call_soon_threadsafe(self._report)

    def _report(self) -> None:
        self._is_report_due = False
        while self._finished:
            self._ended(self._finished.popleft())

    async def _call_in_hooks(self, argument: object) -> object:
        async with AsyncExitStack() as stack:
            for hook in self._hooks:
                manager = hook(argument)
                if self.is_async and isinstance(manager, AbstractAsyncContextManager):
                    await stack.enter_async_context(manager)
                elif isinstance(manager, AbstractContextManager):
                    stack.enter_context(manager)
                else:
                    raise TypeError(f"the hook {hook!r} returns no context manager that suits the handler")
            return await self._call(argument)
        return None  # A hook has suppressed the exception.

    async def _call_in_thread(self, argument: object) -> object:
        returned = self._handler(argument)
        # A lambda that calls a coroutine function has done no work yet.
        if returned is not None and inspect.isawaitable(returned):
            return asyncio.run_coroutine_threadsafe(_awaited(returned), self._loop).result()
        return returned


def _takes_one_argument(handler: Callable[..., object]) -> bool:
    try:
        # An annotation may name a class that only the type checker imports.
        signature = inspect.signature(handler, follow_wrapped=False, annotation_format=Format.FORWARDREF)
    except TypeError, ValueError:
        return True  # Some built-in functions have no signature.
    try:
        signature.bind(None)
    except TypeError:
        return False
    return True


async def _awaited(awaitable: Awaitable[object]) -> object:
    return await awaitable


def valid_text(text: str) -> str:
    """Protobuf refuses half a surrogate pair, as in an undecodable file name."""
    return text.encode(errors="backslashreplace").decode()


def error_text(error: BaseException) -> str:
    return valid_text("".join(traceback.format_exception_only(error)).strip()[:500])
