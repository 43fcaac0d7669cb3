"""Consumers in groups."""

import asyncio
import threading
import time
from typing import Any

import pytest
from cluster import PATIENCE_SECONDS, until

import quiremq
from quiremq import QuireError, Record, Topic
from quiremq import _proto as pb
from quiremq._connection import Connection
from quiremq._consumer import Consumer


def test_members_that_come_and_go_handle_each_record_once_and_in_order(topic: Topic[Any]) -> None:
    handled: list[tuple[str, int]] = []
    sent: list[quiremq.Sent] = []

    def plain(record: Record[int]) -> None:
        time.sleep(0.0005)
        handled.append(("plain", record.value))

    async def awaiting(record: Record[int]) -> None:
        await asyncio.sleep(0)
        handled.append(("async", record.value))

    def reaches(member: str) -> bool:
        sent.extend(topic.send_all(range(len(sent), len(sent) + 30), lambda number: {"partition": number % 3}))
        return any(name == member for name, _ in handled[-30:])

    first = topic.consume("members", plain, concurrency=3)
    until(lambda: reaches("plain"))
    second = topic.consume("members", awaiting)
    until(lambda: reaches("async"))
    first.close()
    second.close()
    topic.consume("members", awaiting)
    until(lambda: len(handled) >= len(sent))
    values = [value for _, value in handled]
    assert sorted(values, key=lambda number: number % 3) == sorted(range(len(sent)), key=lambda number: number % 3)


def test_a_failing_record_stops_the_consumer_and_comes_again(topic: Topic[Any]) -> None:
    calls: list[int] = []

    def divide(record: Record[int]) -> float:
        calls.append(record.value)
        return 1 / record.value

    topic.send_all([1, 0, 2], lambda _: {"key": "k"})
    with pytest.raises(quiremq.HandlerFailure) as failure:
        topic.consume("stops", divide, attempts=2).wait()
    assert (calls, failure.value.record.offset, type(failure.value.__cause__)) == ([1, 0, 0], 1, ZeroDivisionError)
    calls.clear()
    topic.consume("stops", divide, attempts=1, on_failure="skip")
    until(lambda: 2 in calls)
    assert calls == [0, 2]


def test_a_failing_record_can_become_a_dead_letter(quire: quiremq.Client, topic: Topic[Any]) -> None:
    dead = quire.topic(f"{topic.name}.dead")
    dead.create()
    topic.send(0, key="k", headers={"source": "web"})
    topic.consume("dead-letters", lambda record: 1 / record.value, attempts=1, dead_letter_topic=dead.name)
    letter = next(dead.read())
    headers = dict(letter.headers)
    assert (letter.key, letter.value, headers["source"], headers["quire-dead-letter-offset"]) == (b"k", 0, b"web", b"0")
    assert headers["quire-dead-letter-error"] == b"ZeroDivisionError: division by zero"


def test_a_new_group_can_begin_at_the_end_and_a_handler_can_stop_it(topic: Topic[Any]) -> None:
    seen: list[str] = []

    def handle(record: Record[str]) -> None:
        seen.append(record.value)
        consumer.stop()

    topic.send("old")
    consumer = topic.consume("latest", handle, start="latest")
    until(lambda: topic.send("new") and seen)
    consumer.wait()
    assert seen == ["new"]


def test_a_hanging_handler_ends_the_consumer(topic: Topic[Any]) -> None:
    is_over = threading.Event()
    topic.send(1)
    with pytest.raises(QuireError, match="DEADLINE"):
        topic.consume("hangs", lambda _: is_over.wait(PATIENCE_SECONDS), progress_timeout=0.1).wait()
    is_over.set()


def test_a_hanging_handler_ends_the_consumer_while_other_partitions_move(topic: Topic[Any]) -> None:
    is_hanging, is_over = threading.Event(), threading.Event()

    def handle(record: Record[str]) -> None:
        if record.value == "hangs":
            is_hanging.set()
            is_over.wait(PATIENCE_SECONDS)

    topic.send("hangs", partition=0)
    consumer = topic.consume("hangs-alone", handle, concurrency=2, progress_timeout=0.5)
    until(is_hanging.is_set)
    until(lambda: topic.send("moves", partition=1) and consumer._member._task.done())
    with pytest.raises(QuireError, match="DEADLINE"):
        consumer.wait()
    is_over.set()


def test_settings_with_which_a_consumer_cannot_work_are_refused(topic: Topic[Any]) -> None:
    wrong: list[tuple[str, Any]] = [
        ("INVALID_SETTING", {"session_timeout": 0}),
        ("INVALID_SETTING", {"dead_letter_topic": topic.name}),
        ("TOPIC_NOT_FOUND", {"dead_letter_topic": "missing"}),
    ]
    for reason, options in wrong:
        with pytest.raises(QuireError, match=reason):
            topic.consume("refused", print, **options)


def test_a_new_stream_holds_no_records_that_the_consumer_may_not_begin() -> None:
    async def scenario() -> None:
        consumer = Consumer(Connection("unused"), "t", "g", print, quiremq.JSON)
        consumer._receive(pb.ConsumeResponse(assigned=[pb.ConsumePosition(generation=1, offset=7)]))
        consumer._disconnected_at = float("-inf")
        position = pb.ConsumePosition(generation=1, offset=8)
        consumer._receive(pb.ConsumeResponse(records=[pb.FollowedRecord(offset=7)], position=position))
        (held,) = consumer._first_request().open.held
        assert (held.processed.offset, held.next_offset, len(consumer._partitions[0].records)) == (7, 7, 0)

    asyncio.run(scenario())
