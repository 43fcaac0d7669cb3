"""Sends, reads, consumes and works while brokers are frozen and killed, and then balances the books.

TEST_LEDGER_ROUNDS repeats the faults.
"""

import asyncio
import logging
import os
import random
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from unittest import mock

import pytest
from cluster import PATIENCE_SECONDS, Cluster, free_addresses, until

import quiremq
from quiremq import Job, QuireError, Record
from quiremq import _proto as pb

ROUNDS = int(os.environ.get("TEST_LEDGER_ROUNDS", "1"))
KEYS = 12
log = logging.getLogger(__name__)
type Place = tuple[int, int]


class Ledger:
    """The values of a key count up from the key's number in steps of KEYS."""

    def __init__(self, quire: quiremq.aio.Client) -> None:
        self.quire = quire
        self.topic: quiremq.aio.Topic[int] = quire.topic("ledger")
        self.acknowledged: dict[int, Place] = {}
        self.read: list[int] = []
        self.consumed: list[int] = []
        self.worked: list[int] = []
        self.is_sending = True
        self.tasks: list[asyncio.Task[None]] = []

    async def send(self, key: int) -> None:
        value = key
        while self.is_sending:
            values = range(value, value + 3 * KEYS, KEYS)
            places = await asyncio.gather(*(self.topic.send(each, key=str(key)) for each in values))
            self.acknowledged.update((each, place[:2]) for each, place in zip(values, places, strict=True))
            await asyncio.sleep(random.uniform(0, 0.2))
            # The jobs of a key run one at a time, so a faster sender would build up a backlog.
            while self.is_sending and value not in self.worked:
                await asyncio.sleep(0.05)
            value = values.stop

    async def follow(self) -> None:
        async for record in self.topic.read():
            self.read.append(record.value)

    async def consume(self, record: Record[int]) -> None:
        self.consumed.append(record.value)

    async def work(self, job: Job[int]) -> int:
        await asyncio.sleep(0.02)
        self.worked.append(job.value)
        return -job.value

    async def wait(self, condition: Callable[[], object]) -> None:
        await asyncio.to_thread(until, lambda: condition() or any(task.done() for task in self.tasks))
        for task in self.tasks:
            assert not task.done(), task.result()

    async def until_everything_moves(self) -> None:
        """Waits until a new value of each key has reached the reader, the consumer and the worker."""
        newest = {value % KEYS: value for value in sorted(self.acknowledged)}
        awaited = {newest.get(key, key) + 4 * KEYS for key in range(KEYS)}
        for name, seen in {"reader": self.read, "consumer": self.consumed, "worker": self.worked}.items():
            await self.wait(partial(awaited.issubset, seen))
            log.info("the %s has moved", name)

    def cut_off_an_answer(self, fault: Callable[[str], None]) -> asyncio.Future[str]:
        """Strikes the client's broker after it has written a batch, and lets the client miss that answer."""
        connection, struck = self.quire._connection, asyncio.get_running_loop().create_future()
        call_at = connection._call_at

        async def call_and_strike(address: str, method: str, *rest):  # type: ignore[no-untyped-def]
            answer = await call_at(address, method, *rest)
            if not method.endswith("/Append") or struck.done():
                return answer
            fault(address)
            struck.set_result(address)
            del connection._call_at
            return await call_at(address, method, *rest)

        connection._call_at = call_and_strike  # type: ignore[assignment,method-assign]
        return struck


def by_key(values: Iterable[int]) -> dict[int, list[int]]:
    lists = defaultdict(list)
    for value in values:
        lists[value % KEYS].append(value)
    return lists


async def create_topic(cluster: Cluster) -> None:
    async with quiremq.aio.connect(cluster.addresses[0], timeout=PATIENCE_SECONDS) as quire:
        while True:
            try:
                return await quire.topic("ledger").create(partitions=6, replicas=3)
            except QuireError as error:
                assert error.reason == "NOT_ENOUGH_BROKERS"
                await asyncio.sleep(0.2)


async def run(cluster: Cluster) -> None:
    await create_topic(cluster)
    # The client gets one address, and must find the others itself.
    async with quiremq.aio.connect(cluster.addresses[0], timeout=PATIENCE_SECONDS, silence_timeout=2) as quire:
        ledger = Ledger(quire)
        topic = ledger.topic
        await topic.consume("consumers", ledger.consume, session_timeout=300)
        await topic.work("workers", ledger.work, concurrency=20, keep_finished=3_600, lease=300, order_by_key=True)
        senders = [asyncio.create_task(ledger.send(key)) for key in range(KEYS)]
        ledger.tasks = [asyncio.create_task(ledger.follow()), *senders]
        await ledger.until_everything_moves()

        for _ in range(ROUNDS):
            for fault, repair in (cluster.freeze, cluster.thaw), (cluster.kill, cluster.start):
                victim = await ledger.cut_off_an_answer(fault)
                log.info("%s %s", fault.__name__, victim)
                await ledger.until_everything_moves()
                log.info("%s %s", repair.__name__, victim)
                repair(victim)
                # The next fault needs a quorum without its victim.
                async with quiremq.aio.connect(victim, timeout=PATIENCE_SECONDS) as witness:
                    await witness.topic("ledger").end_offsets()
                await ledger.until_everything_moves()

        ledger.is_sending = False
        await asyncio.gather(*senders)
        del ledger.tasks[1:]
        everything = set(ledger.acknowledged)
        await ledger.wait(
            lambda: all(everything <= set(seen) for seen in (ledger.read, ledger.consumed, ledger.worked))
        )
        await check(ledger)
        ledger.tasks[0].cancel()


async def check(ledger: Ledger) -> None:
    expected = by_key(sorted(ledger.acknowledged))
    stored = [record async for record in ledger.topic.read(follow=False)]
    assert {record.value: (record.partition, record.offset) for record in stored} == ledger.acknowledged
    assert by_key(record.value for record in stored) == expected
    assert by_key(ledger.read) == expected
    # Neither the session nor a lease can have expired, so nothing may repeat.
    assert by_key(ledger.consumed) == expected
    assert [value for value, count in Counter(ledger.worked).items() if count > 1] == []
    assert by_key(ledger.worked) == expected

    for *_, value in expected.values():
        assert await ledger.topic.result("workers", quiremq.Sent(*ledger.acknowledged[value])) == -value
    request = pb.DescribeQueueRequest(topic="ledger", group="workers")
    described = await ledger.quire._connection.call("QueueService/DescribeQueue", request, pb.DescribeQueueResponse)
    assert described.queue.status.totals.done == len(stored)


@pytest.mark.timeout(300 * ROUNDS)
def test_nothing_is_lost_doubled_or_reordered(tmp_path: Path) -> None:
    with Cluster(tmp_path, 3) as cluster:
        asyncio.run(run(cluster))


def test_a_frozen_broker_is_left_long_before_its_pings_time_out(tmp_path: Path) -> None:
    async def freeze_under_a_reader(cluster: Cluster) -> None:
        await create_topic(cluster)
        async with quiremq.aio.connect(cluster.addresses[0], timeout=PATIENCE_SECONDS, silence_timeout=3_600) as quire:
            topic: quiremq.aio.Topic[int] = quire.topic("ledger")
            await topic.send(1, partition=0)
            records = aiter(topic.read())
            assert (await anext(records)).value == 1
            cluster.freeze(quire._connection._address or "")
            # Pings and attempts take an hour here, so only the lookout can end these waits.
            await topic.send(2, partition=0)
            assert (await anext(records)).value == 2

    with (
        Cluster(tmp_path, 3) as cluster,
        mock.patch.multiple("quiremq._connection", ATTEMPT_SECONDS=3_600, HEARTBEAT_SECONDS_MAX=3_600),
    ):
        asyncio.run(freeze_under_a_reader(cluster))


def test_an_error_does_not_repeat_the_text_of_grpc() -> None:
    with pytest.raises(QuireError, match=r":\d+: no connection to the broker could be made: nothing listens at its"):
        quiremq.connect(free_addresses(1), timeout=1)
