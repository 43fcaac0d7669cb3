"""Writes the records of one topic once and in order.

It uses Append with an idempotent producer instead of the Send stream. When the broker of a Send stream dies, its
unanswered records can only be doubled or given up. Any broker can repeat an Append safely, but a sequence belongs to a
partition, so keys are placed here, by the rules of "Keys and added partitions" in proto/README.md.
"""

import asyncio
import random
import struct
import time
from collections import defaultdict, deque
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from . import _proto as pb
from ._connection import Connection, Retries, start_task
from ._encode import Outgoing
from ._errors import QuireError, from_status, transient

BATCH_RECORDS = 10_000
BATCH_BYTES = 1 << 20
SEQUENCE_MAX = 2**31 - 1
# Partitions that were added without `keep_order` refuse nothing, so only a fresh look finds them.
LAYOUT_SECONDS = 5.0
# Records whose timeouts end this close together fail together.
DEADLINE_SLACK_SECONDS = 0.5
_LAYOUT_PROBLEMS = ("PARTITIONS_ADDED", "NOT_READY", "TOPIC_NOT_FOUND", "PARTITION_NOT_FOUND")
_RECORD_PROBLEMS = ("INVALID_FIELD", "RECORD_TOO_LARGE", "BATCH_TOO_LARGE")


class Sent(NamedTuple):
    """The place of a written record."""

    partition: int
    offset: int
    duplicate_of: tuple[int, int] | None = None
    """The partition and offset of an earlier job with the same id. Queue groups then skip this record."""


def murmur2(data: bytes) -> int:
    """MurmurHash2 (Austin Appleby) with Kafka's seed."""
    multiplier, mask = 0x5BD1E995, 0xFFFFFFFF
    state, words = 0x9747B28C ^ len(data), len(data) // 4
    for word in struct.unpack_from(f"<{words}I", data):
        word = word * multiplier & mask
        state = (state * multiplier ^ (word ^ word >> 24) * multiplier) & mask
    if rest := data[4 * words :]:
        state = (state ^ int.from_bytes(rest, "little")) * multiplier & mask
    state = (state ^ state >> 13) * multiplier & mask
    return state ^ state >> 15


_cached_murmur2 = lru_cache(maxsize=4096)(murmur2)


class Layout(NamedTuple):
    topic_id: str
    partitions: int
    growths: tuple[tuple[int, tuple[int, ...]], ...]
    """The former number of partitions, and their fences. -1 is a fence that is not recorded yet."""

    def divisor(self, partition: int) -> int:
        for parents, fences in self.growths:
            if fences[partition % parents] < 0:
                return parents
        return self.partitions


class _Write:
    """The records of one call. Its future completes when all of them have an outcome."""

    def __init__(self, count: int, deadline: float) -> None:
        self.future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.deadline = deadline
        self.unsettled = count
        self.sent = [Sent(-1, -1)] * count
        self.error: Exception | None = None

    def settle(self, position: int, outcome: Sent | Exception) -> None:
        if isinstance(outcome, Sent):
            self.sent[position] = outcome
        elif self.error is None or getattr(outcome, "reason", "") == "WRITE_OUTCOME_UNKNOWN":
            self.error = outcome
        self.unsettled -= 1
        if self.unsettled == 0 and not self.future.done():
            self.future.set_result(None)


type _Entry = tuple[Outgoing, _Write, int]


@dataclass
class _Lane:
    """One partition. It has one batch in flight, while the next one fills."""

    waiting: deque[_Entry] = field(default_factory=deque)
    task: asyncio.Task[None] | None = None
    epoch: int = 0
    sequence: int = 0
    records_max: int = BATCH_RECORDS
    # Why the last attempt has failed. The records that expire behind its batch report it.
    failure: QuireError | None = None


class Writer:
    def __init__(self, connection: Connection, topic: str) -> None:
        self._connection = connection
        self.topic = topic
        self._producer_id = 0
        self._layout = Layout("", 0, ())
        self._layout_expires = 0.0
        self._lanes: defaultdict[int, _Lane] = defaultdict(_Lane)
        self._unplaced: list[_Entry] = []
        self._refreshing: asyncio.Task[None] | None = None
        self._next_layout: Layout | None = None
        self._keyless = random.randrange(10_000)

    async def write(self, records: list[Outgoing]) -> list[Sent]:
        now = time.monotonic()
        write = _Write(len(records), now + self._connection.timeout)
        entries = [(record, write, position) for position, record in enumerate(records)]
        if now >= self._layout_expires:
            self._refresh()
        if self._refreshing is None:
            self._place(entries)
        else:
            self._unplaced += entries
        await write.future
        if write.error is not None:
            raise write.error
        return write.sent

    async def flush(self) -> None:
        while tasks := [task for task in (self._refreshing, *(lane.task for lane in self._lanes.values())) if task]:
            await asyncio.wait(tasks)

    def _place(self, entries: list[_Entry]) -> None:
        layout, lanes = self._layout, self._lanes
        for entry in entries:
            _, _, partition, key = entry[0]
            if partition is None:
                if key is None:
                    partition = self._keyless % layout.partitions
                else:
                    hashed = _cached_murmur2(key) if len(key) <= 256 else murmur2(key)
                    partition = (hashed & 0x7FFFFFFF) % layout.partitions
                if layout.growths:
                    partition %= layout.divisor(partition)
            lane = lanes[partition]
            lane.waiting.append(entry)
            if lane.task is None:
                lane.task = start_task(self._drain(partition, lane))

    def _refresh(self) -> None:
        if self._refreshing is None:
            self._refreshing = start_task(self._replace_layout())

    async def _replace_layout(self) -> None:
        entries: list[_Entry] = []
        survivors: list[_Entry] = []
        retries = Retries(self._unplaced[0][1].deadline) if self._unplaced else self._connection.retries()
        try:
            layout = await self._fetch_layout(retries)
            if layout != self._layout:
                # A key may move only when its earlier records have an outcome, or move with it.
                self._next_layout = layout
                if tasks := [lane.task for lane in self._lanes.values() if lane.task]:
                    await asyncio.wait(tasks)
                for lane in self._lanes.values():
                    entries += lane.waiting
                    lane.waiting.clear()
                self._layout, self._next_layout = layout, None
            self._layout_expires = time.monotonic() + LAYOUT_SECONDS
            self._place(entries + self._unplaced)
        except Exception as error:
            survivors = _give_up(self._unplaced, error, retries)
        self._unplaced, self._refreshing = survivors, None
        if survivors:
            self._refresh()

    async def _fetch_layout(self, retries: Retries) -> Layout:
        call = self._connection.call
        if not self._producer_id:
            made = await call("ProduceService/InitProducer", pb.InitProducerRequest(), pb.InitProducerResponse, retries)
            self._producer_id = made.producer_id
        request = pb.GetTopicRequest(name=self.topic)
        topic = (await call("AdminService/GetTopic", request, pb.GetTopicResponse, retries)).topic
        if topic.topic_id == self._layout.topic_id and topic.partitions < self._layout.partitions:
            return self._layout  # This broker is behind.
        return Layout(topic.topic_id, topic.partitions, tuple((g.from_partitions, (*g.fences,)) for g in topic.growths))

    async def _drain(self, partition: int, lane: _Lane) -> None:
        while lane.waiting and self._next_layout is None:
            if partition == self._keyless % self._layout.partitions % self._layout.divisor(partition):
                self._keyless += 1
            if not (batch := _take_batch(lane)):
                break
            # A batch that has waited behind others still gets the time for an answer.
            retries = Retries(max(batch[0][1].deadline, time.monotonic() + min(5, self._connection.timeout)))
            try:
                if not await self._append(partition, lane, batch, retries):
                    lane.waiting.extendleft(reversed(batch))
            except Exception as error:
                # The new epoch fences the batch: if it is still on its way, it is stored before the next one or never.
                lane.epoch, lane.sequence = lane.epoch + 1, 0
                lane.waiting.extendleft(reversed(_give_up(batch, error, retries)))
        lane.task = None

    async def _append(self, partition: int, lane: _Lane, batch: list[_Entry], retries: Retries) -> bool:
        """Returns False if the batch is certainly not written, and its records should form new batches."""
        if lane.sequence + len(batch) > SEQUENCE_MAX:
            lane.epoch, lane.sequence = lane.epoch + 1, 0
        has_keys = any(record.partition is None and record.routing_key is not None for record, _, _ in batch)
        request = pb.AppendRequest(
            topic=self.topic,
            topic_id=self._layout.topic_id,
            partition=partition,
            routed_by=self._layout.divisor(partition) if has_keys else 0,
            records=[record.record for record, _, _ in batch],
            producer_id=self._producer_id,
            producer_epoch=lane.epoch,
            base_sequence=lane.sequence,
            by_partition=True,
        )
        is_in_doubt = False
        while True:
            try:
                answer = await self._connection.attempt(
                    "ProduceService/Append", request, pb.AppendResponse, retries.attempt_seconds
                )
                if answer.parts[0].HasField("error"):
                    raise from_status(answer.parts[0].error)
                break
            except QuireError as error:
                lane.failure = error
                # Only the fence's refusal also speaks for the earlier attempts.
                is_in_doubt = error.reason != "PARTITIONS_ADDED" and (is_in_doubt or error._may_be_carried_out)
                if not is_in_doubt and self._regroups(lane, len(batch), error):
                    lane.epoch, lane.sequence = lane.epoch + 1, 0
                    return False
                # The topic has grown, or was created again with fewer partitions. The new layout ends these retries.
                is_missing = error.reason == "PARTITION_NOT_FOUND" and partition < self._layout.partitions
                error.is_retryable |= is_missing or error.reason == "PARTITIONS_ADDED"
                await self._pause(retries, error, is_in_doubt)
        lane.failure = None
        lane.sequence += len(batch)
        lane.records_max = min(BATCH_RECORDS, lane.records_max * 2)
        _confirm(batch, answer.parts[0])
        return True

    def _regroups(self, lane: _Lane, count: int, error: QuireError) -> bool:
        if error.reason in _RECORD_PROBLEMS and count > 1:
            lane.records_max = count // 2  # Halving isolates the invalid record, so that it fails alone.
            return True
        # A partition forgets a producer that has been idle for days.
        return self._next_layout is not None or (error.reason == "OUT_OF_ORDER_SEQUENCE" and lane.sequence > 0)

    async def _pause(self, retries: Retries, error: QuireError, is_in_doubt: bool) -> None:
        if error.reason in _LAYOUT_PROBLEMS:
            self._refresh()
        try:
            await retries.pause(error)
        except QuireError:
            if not is_in_doubt:
                raise
            # It is not retryable, so `_give_up` sends none of these records again.
            message = f"the records may be written to {self.topic}, so sending them again can create duplicates"
            raise QuireError("WRITE_OUTCOME_UNKNOWN", f"{message} ({error})", {"topic": self.topic}) from error


def _take_batch(lane: _Lane) -> list[_Entry]:
    batch: list[_Entry] = []
    size, now = 0, time.monotonic()
    while lane.waiting and len(batch) < lane.records_max:
        record, write, position = lane.waiting[0]
        if batch and size + record.size > BATCH_BYTES:
            break
        entry = lane.waiting.popleft()
        # After a failure, the later records of the same call would follow a gap.
        if write.error is not None or write.future.cancelled() or now >= write.deadline:
            why = "" if lane.failure is None else f"; the last error was: {lane.failure}"
            write.settle(position, transient("DEADLINE", f"the record is not written: its timeout has passed{why}"))
        else:
            batch.append(entry)
            size += record.size
    return batch


def _confirm(batch: list[_Entry], part: pb.AppendedPart) -> None:
    partition, base_offset = part.partition, part.base_offset
    originals = {
        each.position: (each.original.partition, each.original.offset)
        if each.HasField("original")
        else (partition, each.original_offset)
        for each in part.duplicates
    }
    for at, (_, write, position) in enumerate(batch):
        write.settle(position, Sent(partition, base_offset + at, originals.get(at)))


def _give_up(entries: list[_Entry], error: Exception, retries: Retries) -> list[_Entry]:
    """Fails the records. Returns those that are certainly not written, and whose own timeout allows further retries."""
    is_transient = isinstance(error, QuireError) and error.is_retryable
    survivors = []
    for entry in entries:
        _, write, position = entry
        if is_transient and write.deadline > retries.deadline + DEADLINE_SLACK_SECONDS:
            survivors.append(entry)
        else:
            write.settle(position, error)
    return survivors
