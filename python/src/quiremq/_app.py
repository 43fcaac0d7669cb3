"""Handlers that a module declares, which its senders and the worker command share."""

import asyncio
import inspect
import os
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from contextlib import suppress
from functools import cached_property, update_wrapper
from importlib.util import find_spec
from typing import Any, Protocol, Unpack, get_args, get_origin, get_type_hints, overload

from ._background import run, submit
from ._blocking import Client, Topic, connect
from ._encode import Outgoing, encode, encode_chunks
from ._errors import QuireError
from ._job import Job
from ._options import (
    ConnectOptions,
    Duration,
    GroupOptions,
    Hook,
    SendOptions,
    WorkOptions,
    check_options,
    without_alias,
)
from ._records import Serializer
from ._values import convert, typed
from ._writer import Sent


class _QueueDecorator(Protocol):
    @overload
    def __call__[V, R](self, handler: Callable[[Job[V]], Coroutine[Any, Any, R]], /) -> Queue[V, R]: ...
    @overload
    def __call__[V, R](self, handler: Callable[[Job[V]], R], /) -> Queue[V, R]: ...


class App:
    """The queues of a program. It connects at its first call, so a module can create it before the process forks.

    `brokers` defaults to the variable QUIRE_BROKERS, or else to localhost. `hooks` run around every handler.
    """

    def __init__(
        self,
        brokers: str | Iterable[str] | None = None,
        *,
        hooks: Sequence[Hook] = (),
        **options: Unpack[ConnectOptions],
    ) -> None:
        options = {"tracing": _has_opentelemetry(), **options, "lazy": True}
        self.client = connect(brokers or os.environ.get("QUIRE_BROKERS") or "localhost:9701", **options)
        self.hooks = list(hooks)
        self.queues: list[Queue[Any, Any]] = []
        self._setups: list[Callable[[Client], object]] = []

    def queue(self, topic: str, group: str = "workers", **options: Unpack[WorkOptions]) -> _QueueDecorator:
        """Declares the handler of a topic's jobs. Its annotations, `Job[Order]` and the result, select the types."""
        if not isinstance(topic, str):
            raise TypeError('name the topic, as in @app.queue("emails")')
        check_options(options, WorkOptions)

        def declare(handler: Callable[[Job[Any]], Any]) -> Queue[Any, Any]:
            for other in self.queues:
                # Each handler would get some of the other's jobs.
                if other._name == topic and other.group == group:
                    raise ValueError(f"topic {topic} has a handler in group {group} already; use another topic")
            self.queues.append(Queue(self, topic, group, handler, options))
            return self.queues[-1]

        return declare

    def on_start[Setup: Callable[[Client], object]](self, setup: Setup) -> Setup:
        """Declares a function that each worker process calls with the client before its first job."""
        self._setups.append(setup)
        return setup

    def start(self) -> None:
        """Creates the missing topics, and starts all workers in this process. `client.run()` then waits for them."""
        self._prepare()
        self._start_workers()

    def _prepare(self) -> None:
        for queue in self.queues:
            queue.topic.create(if_not_exists=True)
        for setup in self._setups:
            setup(self.client)

    def _start_workers(self) -> None:
        for queue in self.queues:
            options: WorkOptions = {**queue._options, "hooks": [*self.hooks, *queue._options.get("hooks", ())]}
            queue.topic.work(queue.group, queue._handler, **options)


def _has_opentelemetry() -> bool:
    return find_spec("opentelemetry") is not None and find_spec("opentelemetry.trace") is not None


class Queue[V, R]:
    """A handler with its topic and group. Its methods create these if they are missing."""

    def __init__(self, app: App, name: str, group: str, handler: Callable[[Job[V]], Any], options: WorkOptions) -> None:
        update_wrapper(self, handler, updated=())
        self._app, self._name, self.group, self._handler, self._options = app, name, group, handler, options
        # A wrong annotation fails at the import, unless it names a class that follows the handler.
        with suppress(NameError):
            _types_of(handler)

    def __call__(self, job: Job[V]) -> Any:
        """Calls the handler, as a test does with `Job.of`."""
        return self._handler(job)

    @property
    def topic(self) -> Topic[V]:
        return self._app.client.topic(self._name, self._serializer)

    def send(self, value: V, **options: Unpack[SendOptions]) -> Sent:
        """Returns when the job is durable."""
        return run(self._write([encode(self._serializer, value, options)]))[0]

    def send_all(self, values: Iterable[V], options: Callable[[V], SendOptions] | None = None) -> list[Sent]:
        return [*run(self._write(chunk)) for chunk in encode_chunks(self._serializer, values, options)]

    def result(self, job: Sent | str, *, timeout: Duration | None = None) -> R:
        """Waits for what the handler returns. The queue needs `keep_finished`."""
        return run(self._result(job, timeout))

    async def asend(self, value: V, **options: Unpack[SendOptions]) -> Sent:
        """`send` for any event loop."""
        return (await asyncio.wrap_future(submit(self._write([encode(self._serializer, value, options)]))))[0]

    async def aresult(self, job: Sent | str, *, timeout: Duration | None = None) -> R:
        """`result` for any event loop."""
        return await asyncio.wrap_future(submit(self._result(job, timeout)))

    async def _write(self, records: list[Outgoing]) -> list[Sent]:
        return await self._creating(lambda: self.topic._topic._write(records))

    async def _result(self, job: Sent | str, timeout: Duration | None) -> R:
        value = await self._creating(lambda: self.topic._topic.result(self.group, job, timeout=timeout))
        result: R = convert(value, self._types[1])
        return result

    async def _creating[T](self, act: Callable[[], Awaitable[T]]) -> T:
        """Creates nothing that exists, so a sender needs no permission for that."""
        topic = self.topic._topic
        try:
            return await act()
        except QuireError as error:
            if error.reason == "TOPIC_NOT_FOUND":
                await topic.create(if_not_exists=True)
            elif error.reason == "GROUP_NOT_FOUND":
                settings: Any = {name: v for name, v in self._options.items() if name in GroupOptions.__annotations__}
                await topic.configure(self.group, **settings)
            else:
                raise
        return await act()

    @cached_property
    def _serializer(self) -> Serializer[V]:
        return typed(self._types[0])

    @cached_property
    def _types(self) -> tuple[Any, Any]:
        try:
            return _types_of(self._handler)
        except NameError as problem:
            message = f"the handler of {self._name} has an unknown type ({problem}); import it at run time"
            raise TypeError(message) from None


def _types_of(handler: Callable[..., object]) -> tuple[Any, Any]:
    """Returns the types of the value and of the result."""
    hints = get_type_hints(handler, include_extras=True) if inspect.isroutine(handler) else {}
    job = without_alias(hints.get(next(iter(inspect.signature(handler).parameters), ""), Job)) if hints else Job
    if job is not Any and (get_origin(job) or job) is not Job:
        raise TypeError(f"{handler.__name__} gets a job, not {job!r}; annotate its argument as quiremq.Job[…]")
    return next(iter(get_args(job)), Any), hints.get("return", Any)
