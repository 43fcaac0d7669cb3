"""The client without asyncio. Each method runs its counterpart in `aio` on an event loop in a background thread.

Values are encoded and iterables are read in the caller's thread.
"""

from collections.abc import Callable, Generator, Iterable
from typing import Any, Self, TypeForm, Unpack, overload

from . import _reader, _schedules, aio
from ._background import background_loop, is_in_background
from ._background import run as _run
from ._encode import encode, encode_chunks
from ._groups import JobCounts
from ._job import Job
from ._member import CLOSE_SECONDS
from ._member import Member as AsyncMember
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
)
from ._records import JSON, Record, Serializer
from ._schedules import Schedule
from ._values import convert
from ._writer import Sent


def connect(brokers: str | Iterable[str] = "localhost:9701", **options: Unpack[ConnectOptions]) -> Client:
    """Returns when one of the brokers has answered. The client finds the others itself.

    With `lazy`, it returns at once, and the first call connects. The process may fork until then.
    """
    client = aio.connect(brokers, **options)
    return Client(client if options.get("lazy") else _run(client.__aenter__()))


class Client:
    """A connection to a cluster. Share one among all threads, and close it or use it in a `with` statement."""

    def __init__(self, client: aio.Client) -> None:
        self._client = client

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @overload
    def topic(self, name: str) -> Topic[Any]: ...
    @overload
    def topic[V](self, name: str, serializer: Serializer[V]) -> Topic[V]: ...
    def topic(self, name: str, serializer: Serializer[Any] = JSON) -> Topic[Any]:
        """Returns a handle without contacting a broker."""
        return Topic(self._client.topic(name, serializer))

    def run(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Waits for SIGINT or SIGTERM, or until all workers and consumers have stopped, and then closes the client.

        If an error stops one of them, it closes the client and raises that error.
        """
        loop = background_loop()
        with aio._on_stop_signal(lambda: loop.call_soon_threadsafe(self._client._should_close.set)):
            _run(self._client._run(timeout))

    def close(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Closes workers and consumers, whose handlers get `timeout` to finish, and delivers the pending records."""
        _run(self._client.close(timeout))


class Member:
    """A running worker or consumer."""

    def __init__(self, member: AsyncMember) -> None:
        self._member = member

    def stop(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Begins to close, and returns at once. A handler must use this instead of `close`, which would wait for it."""
        if is_in_background():
            self._member.stop(timeout)
        else:
            _run(self._stop(timeout))

    def close(self, timeout: Duration = CLOSE_SECONDS) -> None:
        """Waits up to `timeout` for the running handlers, reports their progress, and leaves the group."""
        _run(self._member.close(timeout))

    def wait(self) -> None:
        """Returns after `close` or `stop`. Raises the error that has stopped the member, if any."""
        _run(self._member.wait())

    async def _stop(self, timeout: Duration) -> None:
        self._member.stop(timeout)


class Worker(Member):
    """Runs the jobs of a queue group until it is closed."""


class Consumer(Member):
    """Handles the records of its partitions until it is closed."""


class Topic[V]:
    def __init__(self, topic: aio.Topic[V]) -> None:
        self.name = topic.name
        self._topic, self._serializer = topic, topic._serializer

    def create(self, **options: Unpack[CreateOptions]) -> None:
        """Creates the topic. Raises TOPIC_ALREADY_EXISTS unless `if_not_exists` is set."""
        _run(self._topic.create(**options))

    def send(self, value: V, **options: Unpack[SendOptions]) -> Sent:
        """Returns when the record is durable. Concurrent calls share batches. Retries neither double nor reorder.

        After WRITE_OUTCOME_UNKNOWN the record may be written; after any other QuireError it is not.
        """
        return _run(self._topic._write([encode(self._serializer, value, options)]))[0]

    def send_all(self, values: Iterable[V], options: Callable[[V], SendOptions] | None = None) -> list[Sent]:
        """Sends many values in large batches. `options` returns the options of `send` for each value.

        After an error, some of the values may be written.
        """
        chunks = encode_chunks(self._serializer, values, options)
        return [*_run(self._topic._write(chunk)) for chunk in chunks]

    def read(self, **options: Unpack[ReadOptions]) -> Generator[Record[V]]:
        """Yields each record once, without a group. It waits for new records unless `follow` is False."""
        check_options(options, ReadOptions)
        # The event loop closes this generator when it is dropped, which ends the stream.
        batches = _reader.read_batches(self._topic._connection, self.name, **options)

        async def next_batch() -> list[Any]:
            return await anext(batches, [])

        while batch := _run(next_batch()):
            for message in batch:
                yield Record(message, self._serializer)

    def end_offsets(self) -> dict[int, int]:
        """Returns the offset of the next record in each partition, which `read` accepts as `start`."""
        return _run(self._topic.end_offsets())

    def consume(
        self, group: str, handler: Callable[[Record[V]], object], **options: Unpack[ConsumeOptions]
    ) -> Consumer:
        """Joins a consumer group. The handler gets each record at least once, and those of a partition in order."""
        return Consumer(_run(self._topic.consume(group, handler, **options)))

    def work(self, group: str, handler: Callable[[Job[V]], object], **options: Unpack[WorkOptions]) -> Worker:
        """Starts a worker of a queue group. A job is done when the handler returns, and is retried if it raises."""
        return Worker(_run(self._topic.work(group, handler, **options)))

    @overload
    def result[R](self, group: str, job: Sent | str, *, timeout: Duration | None = None, as_type: TypeForm[R]) -> R: ...
    @overload
    def result(self, group: str, job: Sent | str, *, timeout: Duration | None = None, as_type: Any = Any) -> Any: ...
    def result(self, group: str, job: Sent | str, *, timeout: Duration | None = None, as_type: Any = Any) -> Any:
        """Waits for a job, given by its id or by `send`, and returns what its handler has returned.

        The group needs `keep_finished`. Raises JOB_FAILED, JOB_CANCELLED, JOB_NOT_FOUND, RESULT_NOT_KEPT or DEADLINE.
        """
        return convert(_run(self._topic.result(group, job, timeout=timeout)), as_type)

    def cancel(self, group: str, job: Sent | str) -> bool:
        """Cancels a job, and aborts it if it runs. Returns False if it is unknown or has ended."""
        return _run(self._topic.cancel(group, job))

    def work_batches(
        self, group: str, handler: Callable[[tuple[Job[V], ...]], object], **options: Unpack[BatchOptions]
    ) -> Worker:
        """Like `work`, but the handler gets up to `batch_size` jobs at once. If it raises, all of them fail.

        It may return a list with one result or exception for each job, in their order.
        """
        return Worker(_run(self._topic.work_batches(group, handler, **options)))

    def configure(self, group: str, **options: Unpack[GroupOptions]) -> None:
        """Creates a queue group, or changes its settings. Those that are left out keep their values."""
        _run(self._topic.configure(group, **options))

    def counts(self, group: str) -> JobCounts:
        """Returns the numbers of a queue group's jobs in each state."""
        return _run(self._topic.counts(group))

    def schedule(self, name: str, value: V, **options: Unpack[ScheduleOptions]) -> Schedule:
        """Lets the cluster send the value at the times of `cron` or `every`. Setting it again changes nothing."""
        request = _schedules.request_of(self.name, name, self._serializer, value, options)
        return _run(_schedules.set_schedule(self._topic._connection, request))

    def unschedule(self, name: str) -> bool:
        """Deletes a schedule. Returns False if there is none."""
        return _run(self._topic.unschedule(name))

    def schedules(self) -> list[Schedule]:
        return _run(self._topic.schedules())
