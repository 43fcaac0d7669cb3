"""The client for asyncio. The blocking client in `quiremq` runs this one in a thread."""

import asyncio
import os
import signal
import threading
from collections.abc import AsyncGenerator, Callable, Generator, Iterable
from contextlib import aclosing, contextmanager
from typing import Any, Self, TypeForm, Unpack, overload

from . import _groups, _reader, _results, _schedules
from . import _proto as pb
from ._batches import BatchWorker
from ._connection import Connection
from ._consumer import Consumer
from ._encode import Outgoing, encode, encode_chunks
from ._errors import QuireError, client_closed
from ._groups import JobCounts
from ._job import Job
from ._member import CLOSE_SECONDS, Member
from ._options import (
    BatchOptions,
    ConnectOptions,
    ConsumeOptions,
    CreateOptions,
    Duration,
    GroupOptions,
    ReadOptions,
    ScheduleOptions,
    SendOptions,
    WorkOptions,
    check_options,
    milliseconds,
)
from ._records import JSON, Record, Serializer
from ._schedules import Schedule
from ._values import convert
from ._worker import Worker
from ._writer import Sent, Writer

__all__ = ["Client", "Consumer", "Topic", "Worker", "connect"]


def connect(brokers: str | Iterable[str] = "localhost:9701", **options: Unpack[ConnectOptions]) -> Client:
    """Use it as `async with connect(…) as quire`, or `quire = await connect(…)`. Both wait until a broker answers."""
    check_options(options, ConnectOptions)
    return Client(Connection(brokers, **options))


class Client:
    """A connection to a cluster. Share one among the tasks of an event loop."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._writers: dict[str, Writer] = {}
        self._members: set[Member] = set()
        self._should_close = asyncio.Event()
        self._error: Exception | None = None
        self._accepts_records = True

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        try:
            await self._connection.open()
        except BaseException:
            await self._connection.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @overload
    def topic(self, name: str) -> Topic[Any]: ...
    @overload
    def topic[V](self, name: str, serializer: Serializer[V]) -> Topic[V]: ...
    def topic(self, name: str, serializer: Serializer[Any] = JSON) -> Topic[Any]:
        """Returns a handle without contacting a broker."""
        return Topic(self, name, serializer)

    async def run(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Waits for SIGINT or SIGTERM, or until all workers and consumers have stopped, and then closes the client.

        If an error stops one of them, it closes the client and raises that error.
        """
        loop = asyncio.get_running_loop()
        with _on_stop_signal(lambda: loop.call_soon_threadsafe(self._should_close.set)):
            await self._run(timeout)

    async def close(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Closes workers and consumers, whose handlers get `timeout` to finish, and delivers the pending records."""
        await asyncio.gather(*(member.close(timeout) for member in self._members))
        # Otherwise a sender that goes on would keep the writers busy for ever.
        self._accepts_records = False
        for writer in self._writers.values():
            await writer.flush()
        await self._connection.close()
        self._should_close.set()

    async def _run(self, timeout: Duration) -> None:
        await self._should_close.wait()
        try:
            await self.close(timeout)
        finally:
            # A second Ctrl-C cancels this call, and then nothing waits for the handlers any more.
            for member in self._members:
                member.stop(0)
        if self._error is not None:
            raise self._error

    async def _add(self, member: Member) -> None:
        await member._start(self._member_ended)
        self._members.add(member)
        if self._error is None and not self._connection.is_closed:
            self._should_close.clear()

    def _member_ended(self, member: Member) -> None:
        self._members.discard(member)
        self._error = self._error or member._error
        if self._error is not None or not self._members:
            self._should_close.set()


class Topic[V]:
    def __init__(self, client: Client, name: str, serializer: Serializer[V]) -> None:
        self.name = name
        self._client, self._connection, self._serializer = client, client._connection, serializer

    async def create(self, **options: Unpack[CreateOptions]) -> None:
        """Creates the topic. Raises TOPIC_ALREADY_EXISTS unless `if_not_exists` is set."""
        check_options(options, CreateOptions)
        may_exist, retries = options.pop("if_not_exists", False), self._connection.retries()
        request = pb.CreateTopicRequest(topic=_new_topic(self.name, **options))
        while True:
            try:
                method = "AdminService/CreateTopic"
                await self._connection.attempt(method, request, pb.CreateTopicResponse, retries.attempt_seconds)
                return
            except QuireError as error:
                if error.reason == "TOPIC_ALREADY_EXISTS" and may_exist:
                    return
                if error.reason == "PERMISSION_DENIED" and may_exist and await self._is_visible():
                    return
                may_exist |= error._may_be_carried_out
                await retries.pause(error)

    async def send(self, value: V, **options: Unpack[SendOptions]) -> Sent:
        """Returns when the record is durable. Concurrent calls share batches. Retries neither double nor reorder.

        After WRITE_OUTCOME_UNKNOWN the record may be written; after any other QuireError it is not.
        """
        return (await self._write([encode(self._serializer, value, options)]))[0]

    async def send_all(self, values: Iterable[V], options: Callable[[V], SendOptions] | None = None) -> list[Sent]:
        """Sends many values in large batches. `options` returns the options of `send` for each value.

        After an error, some of the values may be written.
        """
        chunks = encode_chunks(self._serializer, values, options)
        return [*(await self._write(chunk)) for chunk in chunks]

    async def read(self, **options: Unpack[ReadOptions]) -> AsyncGenerator[Record[V]]:
        """Yields each record once, without a group. It waits for new records unless `follow` is False."""
        check_options(options, ReadOptions)
        async with aclosing(_reader.read_batches(self._connection, self.name, **options)) as batches:
            async for batch in batches:
                for message in batch:
                    yield Record(message, self._serializer)

    async def end_offsets(self) -> dict[int, int]:
        """Returns the offset of the next record in each partition, which `read` accepts as `start`."""
        return await _reader.end_offsets(self._connection, self.name)

    async def consume(
        self, group: str, handler: Callable[[Record[V]], object], **options: Unpack[ConsumeOptions]
    ) -> Consumer:
        """Joins a consumer group. The handler gets each record at least once, and those of a partition in order."""
        check_options(options, ConsumeOptions)
        consumer = Consumer(self._connection, self.name, group, handler, self._serializer, **options)
        await self._client._add(consumer)
        return consumer

    async def work(self, group: str, handler: Callable[[Job[V]], object], **options: Unpack[WorkOptions]) -> Worker:
        """Starts a worker of a queue group. A job is done when the handler returns, and is retried if it raises."""
        check_options(options, WorkOptions)
        worker = Worker(self._connection, self.name, group, handler, self._serializer, **options)
        await self._client._add(worker)
        return worker

    @overload
    async def result[R](
        self, group: str, job: Sent | str, *, timeout: Duration | None = None, as_type: TypeForm[R]
    ) -> R: ...
    @overload
    async def result(
        self, group: str, job: Sent | str, *, timeout: Duration | None = None, as_type: Any = Any
    ) -> Any: ...
    async def result(self, group: str, job: Sent | str, *, timeout: Duration | None = None, as_type: Any = Any) -> Any:
        """Waits for a job, given by its id or by `send`, and returns what its handler has returned.

        The group needs `keep_finished`. Raises JOB_FAILED, JOB_CANCELLED, JOB_NOT_FOUND, RESULT_NOT_KEPT or DEADLINE.
        """
        return convert(await _results.result(self._connection, self.name, group, job, timeout), as_type)

    async def cancel(self, group: str, job: Sent | str) -> bool:
        """Cancels a job, and aborts it if it runs. Returns False if it is unknown or has ended."""
        return await _results.cancel(self._connection, self.name, group, job)

    async def work_batches(
        self, group: str, handler: Callable[[tuple[Job[V], ...]], object], **options: Unpack[BatchOptions]
    ) -> Worker:
        """Like `work`, but the handler gets up to `batch_size` jobs at once. If it raises, all of them fail.

        It may return a list with one result or exception for each job, in their order.
        """
        check_options(options, BatchOptions)
        worker = BatchWorker(self._connection, self.name, group, handler, self._serializer, **options)
        await self._client._add(worker)
        return worker

    async def configure(self, group: str, **options: Unpack[GroupOptions]) -> None:
        """Creates a queue group, or changes its settings. Those that are left out keep their values."""
        check_options(options, GroupOptions)
        await _groups.configure(self._connection, _groups.configuration(self.name, group, options))

    async def counts(self, group: str) -> JobCounts:
        """Returns the numbers of a queue group's jobs in each state."""
        return await _groups.counts(self._connection, self.name, group)

    async def schedule(self, name: str, value: V, **options: Unpack[ScheduleOptions]) -> Schedule:
        """Lets the cluster send the value at the times of `cron` or `every`. Setting it again changes nothing."""
        request = _schedules.request_of(self.name, name, self._serializer, value, options)
        return await _schedules.set_schedule(self._connection, request)

    async def unschedule(self, name: str) -> bool:
        """Deletes a schedule. Returns False if there is none."""
        return await _schedules.delete_schedule(self._connection, self.name, name)

    async def schedules(self) -> list[Schedule]:
        return await _schedules.list_schedules(self._connection, self.name)

    async def _is_visible(self) -> bool:
        request = pb.GetTopicRequest(name=self.name)
        try:
            await self._connection.call("AdminService/GetTopic", request, pb.GetTopicResponse)
        except QuireError as error:
            if error.reason in ("TOPIC_NOT_FOUND", "PERMISSION_DENIED"):
                return False
            raise
        return True

    async def _write(self, records: list[Outgoing]) -> list[Sent]:
        if not self._client._accepts_records:
            raise client_closed()
        writers = self._client._writers
        if self.name not in writers:
            writers[self.name] = Writer(self._connection, self.name)
        write, tracing = writers[self.name].write, self._connection.tracing
        return await (write(records) if tracing is None else tracing.send(self.name, records, write))


def _new_topic(name: str, retention: Duration | None = None, compact: bool = False, **options: Any) -> pb.Topic:
    settings = pb.TopicSettings(
        retention_ms=milliseconds("retention", retention),
        cleanup=pb.CLEANUP_COMPACT if compact else None,
        record_bytes_max=options.pop("record_bytes_max", None),
    )
    return pb.Topic(name=name, settings=settings, **options)


@contextmanager
def _on_stop_signal(stop: Callable[[], object]) -> Generator[None]:
    """Calls `stop` at the first SIGINT or SIGTERM. A second signal has its former effect."""
    is_main, pid = threading.current_thread() is threading.main_thread(), os.getpid()
    former = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM) if is_main}

    def restore() -> None:
        for number, handler in former.items():
            signal.signal(number, handler or signal.SIG_DFL)

    def on_signal(number: int, _: object) -> None:
        restore()
        if os.getpid() == pid:
            stop()
        else:
            signal.raise_signal(number)  # A child that a handler has forked inherits this function.

    for number in former:
        signal.signal(number, on_signal)
    try:
        yield
    finally:
        restore()
