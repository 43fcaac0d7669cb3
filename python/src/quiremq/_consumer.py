"""A member of a consumer group, on a Consume stream. The broker joins the group and commits the offsets."""

import asyncio
import random
import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, override

from . import _proto as pb
from ._connection import Connection, log, start_task
from ._encode import encode
from ._errors import QuireError
from ._handlers import Handlers, error_text
from ._member import Member
from ._options import Duration, Hook, in_range, milliseconds, refuse
from ._reader import filter_of, position_of
from ._records import JSON, Record, Serializer
from ._writer import Writer

# After this time, a partition reports its progress and lets the others run.
TURN_SECONDS = 0.02
RECORDS_MAX = 10_000
PARTITION_RECORDS_MAX = 1_000


class HandlerFailure(Exception):
    """A consumer has stopped because its handler kept failing on `record`. The last error is the `__cause__`."""

    def __init__(self, message: str, record: Record[Any]) -> None:
        super().__init__(message)
        self.record = record


@dataclass(eq=False)
class _Partition:
    """During a turn, only the handler's thread or task removes records and changes the last four fields."""

    number: int
    generation: int
    received: int
    records: deque[pb.FollowedRecord] = field(default_factory=deque)
    is_revoked: bool = False
    processed: int = 0
    turn_began_at: float = float("inf")
    failures: int = 0
    error: BaseException | None = None


class Consumer(Member):
    """Handles the records of its partitions until it is closed."""

    _method = "GroupService/Consume"
    _response = pb.ConsumeResponse

    def __init__(
        self,
        connection: Connection,
        topic: str,
        group: str,
        handler: Callable[[Record[Any]], object],
        serializer: Serializer[Any],
        *,
        start: str | datetime = "earliest",
        concurrency: int = 1,
        attempts: int = 3,
        on_failure: str = "stop",
        dead_letter_topic: str | None = None,
        key: str = "",
        where: str = "",
        session_timeout: Duration = 10,
        progress_timeout: Duration = 300,
        hooks: Sequence[Hook] = (),
    ) -> None:
        super().__init__(connection, topic, group)
        if on_failure not in ("stop", "skip"):
            raise refuse("on_failure", on_failure, 'use "stop" or "skip", or set dead_letter_topic')
        if dead_letter_topic == topic:
            raise refuse("dead_letter_topic", topic, "a topic cannot hold its own dead letters; use another one")
        session_ms = milliseconds("session_timeout", session_timeout)
        progress_ms = milliseconds("progress_timeout", progress_timeout)
        self._open = pb.ConsumeOpen(
            group=group,
            topics=[topic],
            member_id=self._id,
            client_id=self._description,
            start=position_of(start),
            filter=filter_of(key, where),
            session_timeout_ms=in_range("session_timeout in milliseconds", session_ms, 1_000, 1_800_000),
            progress_timeout_ms=in_range("progress_timeout in milliseconds", progress_ms, 100, 86_400_000),
            drain_timeout_ms=progress_ms,
            max_records=RECORDS_MAX,
            max_partition_records=PARTITION_RECORDS_MAX,
        )
        self._serializer, self._skips = serializer, on_failure == "skip"
        self._attempts = in_range("attempts", attempts, 1, 1_000_000)
        self._dead_letters = None if dead_letter_topic is None else Writer(connection, dead_letter_topic)
        concurrency = in_range("concurrency", concurrency, 1, 10_000)
        self._handlers: Handlers[_Partition] = Handlers(
            handler, self._all_hooks(hooks), concurrency, self._run_turn, self._turn_ended
        )
        self._partitions: dict[int, _Partition] = {}
        # By number, so that a partition that is lost and assigned again waits for its former turn.
        self._busy: dict[int, _Partition] = {}
        self._recoveries: dict[_Partition, asyncio.Task[None]] = {}
        self._processed: dict[int, pb.ConsumePosition] = {}
        self._released: list[pb.ConsumePosition] = []

    @override
    async def _prepare(self) -> None:
        # Otherwise a wrong name would show only when the first record has failed.
        if self._dead_letters is not None:
            request = pb.GetTopicRequest(name=self._dead_letters.topic)
            await self._connection.call("AdminService/GetTopic", request, pb.GetTopicResponse)

    def _position(self, partition: _Partition) -> pb.ConsumePosition:
        return pb.ConsumePosition(
            topic=self._topic, partition=partition.number, generation=partition.generation, offset=partition.processed
        )

    @override
    def _first_request(self) -> pb.ConsumeRequest:
        self._processed.clear()
        request = pb.ConsumeRequest(open=self._open)
        for partition in self._partitions.values():
            # Its records wait for `assigned`. While it has no leader, the broker would take that for a hanging handler.
            if partition.number not in self._busy:
                partition.records.clear()
                partition.received = partition.processed
            next_offset = 0 if partition.is_revoked else partition.received
            request.open.held.append(pb.HeldPartition(processed=self._position(partition), next_offset=next_offset))
        return request

    @override
    def _next_request(self) -> pb.ConsumeRequest | None:
        if not self._processed and not self._released:
            return None
        request = pb.ConsumeRequest(processed=self._processed.values(), released=self._released)
        self._processed, self._released = {}, []
        return request

    @override
    def _last_request(self) -> pb.ConsumeRequest:
        return pb.ConsumeRequest(processed=map(self._position, self._partitions.values()), leave=True)

    @override
    def _is_admission(self, response: pb.ConsumeResponse) -> bool:
        return response.member_id != ""

    @override
    def _receive(self, response: pb.ConsumeResponse) -> None:
        for position in response.lost:
            if partition := self._partitions.pop(position.partition, None):
                self._revoke(partition)
        for position in response.revoked:
            if partition := self._partitions.get(position.partition):
                self._revoke(partition)
        for position in response.assigned:
            number, offset = position.partition, position.offset
            held = self._partitions.get(number)
            if held is None or held.is_revoked or held.generation != position.generation:
                self._partitions[number] = _Partition(number, position.generation, offset, processed=offset)
                if held:
                    self._revoke(held)
            self._schedule(number)
        if response.records and (partition := self._partitions.get(response.position.partition)):
            partition.records.extend(response.records)
            partition.received = response.position.offset
            self._schedule(partition.number)
        for skipped in response.skipped:
            place = f"{self._topic}/{skipped.position.partition}"
            log.warning(
                "group %s skips to offset %d of %s: %s", self._group, skipped.next_offset, place, skipped.reason
            )
        if response.committed:
            self._check_progress()

    def _check_progress(self) -> None:
        """The broker notices a hanging handler only if no other partition moves."""
        timeout = self._open.progress_timeout_ms / 1000
        for number, partition in self._busy.items():
            if self._stopping is None and time.monotonic() - partition.turn_began_at > timeout + TURN_SECONDS:
                place = f"offset {partition.processed} of {self._topic}/{number}"
                message = f"the handler has run for over {timeout} s at {place}; fix it, or raise progress_timeout"
                details = {"group": self._group, "progressTimeoutMs": str(self._open.progress_timeout_ms)}
                self._fail(QuireError("DEADLINE", message, details))
                self.stop(0)

    def _revoke(self, partition: _Partition) -> None:
        partition.is_revoked = True
        if recovery := self._recoveries.get(partition):
            recovery.cancel()
        self._schedule(partition.number)

    def _may_begin(self, partition: _Partition) -> bool:
        # Without a stream, the session may expire, and the partition move to another member.
        since = self._disconnected_at  # Read once, because this may be a handler's thread.
        cut_off_ms = 0 if since is None else (time.monotonic() - since) * 1000
        is_active = self._stopping is None and not self._is_leaving and cut_off_ms * 2 < self._open.session_timeout_ms
        return is_active and not partition.is_revoked and len(partition.records) > 0

    def _schedule(self, number: int) -> None:
        partition = self._partitions.get(number)
        if partition is None or number in self._busy:
            return
        if partition.is_revoked:
            self._released.append(self._position(self._partitions.pop(number)))
            self._has_news.set()
        elif self._may_begin(partition):
            self._busy[number] = partition
            self._handlers.submit(partition)

    async def _run_turn(self, partition: _Partition) -> None:
        partition.turn_began_at = time.monotonic()
        try:
            while self._may_begin(partition):
                await self._handlers.call(Record(partition.records[0], self._serializer))
                partition.processed, partition.failures = partition.records.popleft().offset + 1, 0
                if time.monotonic() - partition.turn_began_at >= TURN_SECONDS:
                    break
        except BaseException as error:
            partition.error = error
            if isinstance(error, KeyboardInterrupt) and self._handlers.is_async:
                raise
        partition.turn_began_at = float("inf")

    def _turn_ended(self, partition: _Partition) -> None:
        error, partition.error = partition.error, None
        if self._partitions.get(partition.number) is partition:
            self._processed[partition.number] = self._position(partition)
            self._has_news.set()
        if error is not None and self._stopping is None and not self._is_leaving and not partition.is_revoked:
            self._recoveries[partition] = start_task(self._recover(partition, error))
            self._recoveries[partition].add_done_callback(lambda _: self._turn_ended(partition))
        else:
            self._recoveries.pop(partition, None)
            del self._busy[partition.number]
            self._schedule(partition.number)

    async def _recover(self, partition: _Partition, error: BaseException) -> None:
        """Waits for the next attempt, or gives the record up."""
        partition.failures += 1
        record = Record(partition.records[0], self._serializer)
        log.warning("attempt %d of %r in group %s has failed", partition.failures, record, self._group, exc_info=error)
        if partition.failures < self._attempts:
            return await asyncio.sleep(min(10, 0.05 * 2 ** min(partition.failures, 10)) * random.uniform(0.5, 1))
        try:
            if self._dead_letters is not None:
                await self._write_dead_letter(self._dead_letters, record, error)
            elif not self._skips:
                place = f"offset {record.offset} of {self._topic}/{record.partition}"
                advice = "fix it, or set on_failure or dead_letter_topic"
                raise HandlerFailure(
                    f"the handler of group {self._group} fails at {place}; {advice}", record
                ) from error
            partition.processed, partition.failures = partition.records.popleft().offset + 1, 0
        except Exception as failure:
            self._fail(failure)
            self.stop()
        return None

    async def _write_dead_letter(self, writer: Writer, record: Record[Any], error: BaseException) -> None:
        facts = {
            "topic": self._topic,
            "partition": record.partition,
            "offset": record.offset,
            "timestamp-ms": record.timestamp_ms,
            "group": self._group,
            "attempts": self._attempts,
            "error": error_text(error),
        }
        added = [(f"quire-dead-letter-{name}", str(value).encode()) for name, value in facts.items()]
        kept = [header for header in record.headers if not header[0].startswith("quire-dead-letter-")]
        headers = kept[: 100 - len(added)] + added
        await writer.write([encode(JSON, record.raw_value, {"key": record.key, "headers": headers})])

    @override
    def _stop_taking(self) -> None:
        for recovery in self._recoveries.values():
            recovery.cancel()

    @override
    def _is_busy(self) -> bool:
        return bool(self._busy)

    @override
    def _abandon(self) -> None:
        self._stop_taking()
        self._handlers.close()
