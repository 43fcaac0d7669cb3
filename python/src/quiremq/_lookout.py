"""Notices that a broker hangs or is cut off, long before a ping times out."""

import asyncio
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager

CHECK_SECONDS = 1.0


class Lookout:
    """Checks the health of one broker while calls use it. All calls share the checks.

    A failed check proves little, because it may have waited behind records on a slow link. `leave_if_lost` therefore
    asks the other brokers, and returns whether it has ended the calls."""

    def __init__(self, is_serving: Callable[[], Awaitable[bool]], leave_if_lost: Callable[[], Awaitable[bool]]) -> None:
        self._is_serving = is_serving
        self._leave_if_lost = leave_if_lost
        self._calls = 0
        self._was_used = False
        self._task: asyncio.Task[None] | None = None

    @contextmanager
    def during_call(self) -> Generator[None]:
        self._calls += 1
        self._was_used = True
        if self._task is None or self._task.done():
            self._task = asyncio.Task(self._run())
        try:
            yield
        finally:
            self._calls -= 1

    def close(self) -> None:
        if self._task is not None:
            self._task.cancel()

    async def _run(self) -> None:
        # A single quick call costs no check. Repeated ones do, because a broker that is cut off refuses quickly.
        self._was_used = False
        await asyncio.sleep(CHECK_SECONDS / 2)
        while self._calls > 0 or self._was_used:
            self._was_used = False
            is_serving = await self._is_serving()
            if not is_serving and await self._leave_if_lost():
                return
            await asyncio.sleep(CHECK_SECONDS if is_serving else CHECK_SECONDS / 2)
