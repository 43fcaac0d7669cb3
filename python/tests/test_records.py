"""Connecting, sending and reading."""

import asyncio
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial
from itertools import islice
from typing import Any

import pytest
from cluster import PATIENCE_SECONDS, command, free_addresses, until

import quiremq
from quiremq import QuireError, Topic, _background
from quiremq import _proto as pb
from quiremq._connection import Connection, Retries, parse_brokers
from quiremq._errors import transient


def test_the_package_leaves_the_names_of_the_protocol_to_other_stubs(broker: str) -> None:
    program = f"""
import sys, quiremq
from google.protobuf import descriptor_pb2, descriptor_pool
quiremq.connect("{broker}")  # An open client does not keep the process from ending.
assert not any(name.split(".")[0] == "quire" or name.startswith("google.rpc") for name in sys.modules)
for name, package, message in ("google/rpc/status", "google.rpc", "Status"), ("quire/v1/cluster", "quire.v1", "Metadata"):
    file = descriptor_pb2.FileDescriptorProto(name=name + ".proto", package=package, message_type=[dict(name=message)])
    descriptor_pool.Default().Add(file)
"""  # noqa: E501
    subprocess.run([sys.executable, "-c", program], check=True)


def test_a_process_that_was_forked_after_connecting_gets_an_error() -> None:
    program = f"""
import asyncio, os, quiremq
async def connect(): await quiremq.aio.connect("{free_addresses(1)[0]}", timeout=0.01)
def attempt(act):
    try: act()
    except Exception as error: print("forked" in str(error), flush=True)
attempt(lambda: asyncio.run(connect()))
if os.fork() == 0:
    attempt(lambda: asyncio.run(connect()))
    attempt(lambda: quiremq.connect("{free_addresses(1)[0]}", timeout=0.01))
else:
    os.wait()
os._exit(0)
"""
    assert subprocess.check_output([sys.executable, "-c", program], text=True).split() == ["False", "True", "True"]


def test_a_forked_child_does_not_hang_on_the_garbage_of_a_former_connection() -> None:
    program = f"""
import gc, os, signal, sys, quiremq
gc.disable()
try: quiremq.connect("{free_addresses(1)[0]}", timeout=0.05)
except quiremq.QuireError: pass
if os.fork() == 0:
    signal.alarm(60)
    gc.collect()
    os._exit(0)
sys.exit(os.wait()[1])
"""
    subprocess.run([sys.executable, "-c", program], check=True)


def test_addresses_have_the_forms_of_the_typescript_client() -> None:
    assert parse_brokers("a, b:1;::1 [::1]:2") == (["a:9701", "b:1", "[::1]:9701", "[::1]:2"], False)
    assert parse_brokers(["https://a", "quire://b/"]) == (["a:443", "b:9701"], True)
    for wrong in ("", "a:0", "a:70000", "amqp://a", "a/path", "quire://ada:secret@a"):
        with pytest.raises(QuireError, match="INVALID_SETTING") as refusal:
            parse_brokers(wrong)
        assert "secret" not in str(refusal.value)


def test_one_live_broker_is_enough_and_none_is_an_error(broker: str) -> None:
    dead = free_addresses(2)
    quiremq.connect([*dead, broker]).close()
    with pytest.raises(QuireError, match="BROKER_UNREACHABLE"):
        quiremq.connect(dead, timeout=0.3)


def test_errors_have_the_reason_and_details_of_the_broker(quire: quiremq.Client, topic: Topic[Any]) -> None:
    missing = quire.topic("missing")
    for act in (lambda: missing.send(1), lambda: next(missing.read()), lambda: missing.work("g", print)):
        with pytest.raises(QuireError) as refusal:
            act()
        assert (refusal.value.reason, refusal.value.details["topic"]) == ("TOPIC_NOT_FOUND", "missing")
    with pytest.raises(QuireError, match="TOPIC_ALREADY_EXISTS"):
        topic.create()
    topic.create(if_not_exists=True)
    with pytest.raises(QuireError, match="PARTITION_NOT_FOUND"):
        topic.send(1, partition=3)


def test_a_limit_is_reported_at_once_unless_the_broker_names_a_pause() -> None:
    retries, error = Retries(time.monotonic() + PATIENCE_SECONDS), transient("QUOTA_EXCEEDED", "too many topics")
    with pytest.raises(QuireError, match="too many topics"):
        asyncio.run(retries.pause(error))
    error.retry_after = 0.001
    asyncio.run(retries.pause(error))
    assert retries.failures == 1


def test_wrong_arguments_are_refused_before_anything_is_sent(topic: Topic[Any]) -> None:
    wrong: list[Any] = [{"delay": -1}, {"key": 7}, {"headers": {"n": 1}}, {"unique": True, "debounce": 1}]
    for options in wrong:
        with pytest.raises(QuireError, match="INVALID_"):
            topic.send(1, **options)
    for value in (float("nan"), {1}, object()):
        with pytest.raises(QuireError, match="INVALID_FIELD"):
            topic.send(value)
    with pytest.raises(TypeError, match="delay_ms"):
        topic.send(1, delay_ms=5)  # type: ignore[call-arg]
    assert topic.end_offsets() == {0: 0, 1: 0, 2: 0}


def test_a_refusal_names_the_option_and_not_the_field_of_the_protocol(topic: Topic[Any]) -> None:
    send, work, far = partial(topic.send, 1), partial(topic.work, "g", print), datetime(2100, 1, 1)
    wrong: list[tuple[Any, dict[str, Any], str]] = [
        (send, {"unique": True}, "unique is set without job_id"),
        (send, {"replace": True, "job_id": "a", "deduplicate": 1}, "deduplicate and replace are both set"),
        (send, {"debounce": 1e10, "job_id": "a"}, "debounce in milliseconds is 10000000000000;"),
        (send, {"debounce": 1, "job_id": "a", "deliver_at": far}, "debounce and deliver_at are both set"),
        (send, {"attempts": -1}, "attempts is -1;"),
        (send, {"delay": 1, "deliver_at": far}, "delay and deliver_at are both set"),
        (send, {"deliver_at": far}, "deliver_at is 2"),
        (send, {"timestamp_ms": -5}, "timestamp_ms is -5;"),
        (work, {"attempts": 0}, "attempts is 0;"),
        (work, {"retry_delay_min": 5, "retry_delay_max": 1}, "retry_delay_min in milliseconds is 5000;"),
        (topic.create, {"retention": 0.001}, "retention in milliseconds is 1;"),
        (partial(topic.consume, "g", print), {"where": "delay_ms ="}, 'where "delay_ms =" is incomplete'),
    ]
    for method, options, beginning in wrong:
        with pytest.raises(QuireError) as refusal:
            method(**options)
        assert refusal.value.message.startswith(beginning)


def test_a_method_that_the_broker_lacks_is_unsupported(quire: quiremq.Client) -> None:
    call = quire._client._connection.call("GroupService/Newer", pb.GetTopicRequest(), pb.GetTopicResponse)
    with pytest.raises(QuireError, match=r"UNSUPPORTED: .*does not implement the request"):
        _background.run(call)


def test_an_argument_of_the_wrong_type_is_named(broker: str, quire: quiremq.Client, topic: Topic[Any]) -> None:
    wrong: list[tuple[Any, list[Any], str, object]] = [
        (topic.send, [1], "job_id", 7),
        (topic.send, [1], "timestamp_ms", 1.5),
        (topic.create, [], "partitions", "3"),
        (topic.work, ["g", print], "keep_finished", True),
        (topic.consume, ["g", print], "where", 1),
        (lambda **options: next(topic.read(**options)), [], "partitions", 1),
        (quiremq.connect, [broker], "tls", "ca.crt"),
        (quiremq.connect, [broker], "password", b"secret"),
    ]
    for method, arguments, name, value in wrong:
        with pytest.raises(QuireError, match=f"INVALID_SETTING: {name} has the type {type(value).__name__}; use"):
            method(*arguments, **{name: value})
        with pytest.raises(TypeError, match=f"'prefetch'; the options are .*{name}"):
            method(*arguments, prefetch=1)
    untyped: Any = topic
    with pytest.raises(TypeError, match="takes one argument"):
        untyped.work("g", lambda channel, method, properties, body: None)
    with pytest.raises(TypeError, match="name first"):
        untyped.consume(print, "g")
    with pytest.raises(TypeError, match="takes a function"):
        untyped.send_all([1], {"key": "k"})
    serializers: list[Any] = [quiremq.TEXT, quiremq.BYTES]
    for serializer in serializers:
        with pytest.raises(QuireError, match="the value has the type dict"):
            quire.topic(topic.name, serializer).send({})
    assert topic.end_offsets() == {0: 0, 1: 0, 2: 0}


def test_an_invalid_record_fails_alone_in_a_shared_batch(broker: str, topic: Topic[Any]) -> None:
    async def send() -> list[Any]:
        async with quiremq.aio.connect(broker) as quire:
            shared = quire.topic(topic.name)
            values = [number if number != 9 else "x" * 3_000_000 for number in range(20)]
            sends = [shared.send(value, key="k", priority=10 if value == 5 else 0) for value in values]
            return await asyncio.gather(*sends, return_exceptions=True)

    failures = {at: each.reason for at, each in enumerate(asyncio.run(send())) if isinstance(each, QuireError)}
    assert failures == {5: "INVALID_FIELD", 9: "RECORD_TOO_LARGE"}
    assert [record.value for record in topic.read(follow=False)] == [n for n in range(20) if n not in (5, 9)]


def test_send_all_returns_the_place_of_each_value(topic: Topic[Any]) -> None:
    places = topic.send_all(iter(range(12_000)), lambda number: {"key": str(number % 50)})
    read = {(record.partition, record.offset): record.value for record in topic.read(follow=False)}
    assert [read[place.partition, place.offset] for place in places] == list(range(12_000))
    assert len(read) == 12_000


def test_records_without_a_key_use_all_partitions(topic: Topic[Any]) -> None:
    assert {topic.send(number).partition for number in range(6)} == {0, 1, 2}


def test_a_large_record_passes_in_both_directions(quire: quiremq.Client) -> None:
    large = quire.topic("large", quiremq.BYTES)
    large.create(record_bytes_max=8 << 20)
    large.send(b"x" * (6 << 20))
    assert [len(record.value) for record in large.read(follow=False)] == [6 << 20]


def test_a_reader_begins_at_offsets_or_a_time_and_can_filter(topic: Topic[Any]) -> None:
    topic.send_all(range(4), lambda n: {"partition": 1, "timestamp_ms": 1_000_000 * (n + 1), "headers": {"n": str(n)}})
    ends = topic.end_offsets()
    assert [each.value for each in topic.read(start=datetime.fromtimestamp(2_500), follow=False)] == [2, 3]
    assert [each.value for each in topic.read(where="n = 1", follow=False)] == [1]
    assert list(topic.read(partitions=[0], follow=False)) == list(topic.read(start="latest", follow=False)) == []
    topic.send("new")
    assert [each.value for each in islice(topic.read(start=ends), 1)] == ["new"]


def test_closing_the_client_ends_its_readers_and_refuses_records(quire: quiremq.Client, topic: Topic[Any]) -> None:
    topic.send(1)
    reader = topic.read()
    next(reader)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(next, reader)
        quire.close()
        with pytest.raises(QuireError, match="CANCELLED"):
            waiting.result()
    with pytest.raises(QuireError, match="CANCELLED"):
        topic.send(2)


def test_keys_keep_their_order_while_the_topic_grows(broker: str, topic: Topic[Any]) -> None:
    sent: list[quiremq.Sent] = []
    with ThreadPoolExecutor() as pool:
        growth = pool.submit(
            command, "topic", "update", topic.name, "--partitions", "6", "--keep-order", "--brokers", broker
        )

        def has_reached_all_partitions() -> bool:
            sent.extend(topic.send_all(range(len(sent), len(sent) + 60), lambda number: {"key": str(number % 30)}))
            return len({each.partition for each in sent[-60:]}) == 6

        until(has_reached_all_partitions)
        growth.result()
    read = [record.value for record in topic.read(follow=False)]
    assert sorted(read, key=lambda number: number % 30) == sorted(range(len(sent)), key=lambda number: number % 30)


def test_a_sender_follows_a_topic_that_is_created_again(broker: str, topic: Topic[Any]) -> None:
    topic.send_all(range(20), lambda number: {"key": str(number)})
    command("topic", "delete", topic.name, "--yes", "--brokers", broker)
    topic.create(partitions=1)
    places = topic.send_all(range(20), lambda number: {"key": str(number)})
    assert sorted(place[:2] for place in places) == [(0, offset) for offset in range(20)]


def test_closing_ends_although_a_sender_goes_on(broker: str, topic: Topic[Any]) -> None:
    async def scenario() -> None:
        quire = await quiremq.aio.connect(broker)
        shared = quire.topic(topic.name)
        sent = [await shared.send(0)]

        async def send_until_refused() -> None:
            with pytest.raises(QuireError, match="CANCELLED"):
                while len(sent) < 100:
                    sent.append(await shared.send(len(sent)))

        await asyncio.gather(send_until_refused(), quire.close())
        assert sum(topic.end_offsets().values()) == len(sent)

    asyncio.run(scenario())


@pytest.mark.parametrize("refused", ["GetTopic", "Append"])
def test_a_send_does_not_fail_at_the_timeout_of_an_earlier_one(broker: str, topic: Topic[Any], refused: str) -> None:
    async def scenario() -> None:
        async with quiremq.aio.connect(broker) as quire:
            shared, connection = quire.topic(topic.name), quire._connection
            attempt = connection.attempt
            if refused == "Append":
                await shared.send("warm-up", partition=1)

            async def refuse(method: str, *rest: Any) -> Any:
                if method.endswith(refused):
                    raise transient("QUORUM_UNAVAILABLE", "no quorum")
                return await attempt(method, *rest)

            async def send(value: str, timeout: float) -> None:
                connection.timeout = timeout
                await shared.send(value, partition=0)

            connection.attempt = refuse  # type: ignore[assignment,method-assign]
            timeouts = {"early": 0.2, "late": PATIENCE_SECONDS, "hasty": 0.2}
            early, late, hasty = (asyncio.create_task(send(*each)) for each in timeouts.items())
            for failing in early, hasty:
                with pytest.raises(QuireError):
                    await failing
            del connection.attempt
            await late

    asyncio.run(scenario())
    assert [record.value for record in topic.read(partitions=[0], follow=False)] == ["late"]


def test_a_stream_that_fails_right_after_opening_backs_off(topic: Topic[Any], monkeypatch: pytest.MonkeyPatch) -> None:
    failures: list[int] = []
    pause = Retries.pause

    async def count(retries: Retries, error: QuireError) -> None:
        failures.append(retries.failures)
        await pause(retries, error)

    async def stream(*_: object) -> AsyncIterator[pb.FollowResponse]:
        yield pb.FollowResponse(records=[pb.FollowedRecord()] if len(failures) == 3 else [])
        raise transient("STORE_UNAVAILABLE", "no store")

    monkeypatch.setattr(Retries, "pause", count)
    monkeypatch.setattr(Connection, "stream", stream)
    next(topic.read())
    assert failures == [0, 1, 2]
