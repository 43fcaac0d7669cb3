"""Hooks, schedules, limits, counts and tracing."""

import asyncio
import subprocess
import sys
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from datetime import UTC, datetime
from typing import Any

import pytest
from cluster import PATIENCE_SECONDS, until
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import quiremq
from quiremq import Job, QuireError, Topic


def test_hooks_run_around_each_job_in_its_thread_and_see_its_exception(topic: Topic[Any]) -> None:
    steps: list[tuple[str, int]] = []

    @contextmanager
    def hook(job: Job[int]) -> Iterator[None]:
        steps.append((f"before {job.value}", threading.get_ident()))
        try:
            yield
        except ZeroDivisionError:
            steps.append(("after", threading.get_ident()))
            raise quiremq.DeadLetter("of the hook") from None

    def handle(job: Job[int]) -> float:
        steps.append(("handler", threading.get_ident()))
        return 1 / job.value

    topic.work("g", handle, hooks=[hook], keep_finished=600)
    with pytest.raises(QuireError, match=r"JOB_FAILED.*of the hook"):
        topic.result("g", topic.send(0))
    assert steps == [(step, steps[0][1]) for step in ("before 0", "handler", "after")]
    with pytest.raises(TypeError, match="@contextmanager"):
        topic.work("g", handle, hooks=[hook.__wrapped__])  # type: ignore[attr-defined]


def test_an_async_hook_runs_around_an_async_consumer(topic: Topic[Any]) -> None:
    steps: list[str] = []

    @asynccontextmanager
    async def hook(_: object) -> AsyncIterator[None]:
        await asyncio.sleep(0)
        yield
        steps.append("after")

    async def handle(_: object) -> None:
        steps.append("handler")

    topic.send(1)
    topic.consume("hooked", handle, hooks=[hook])
    until(lambda: steps == ["handler", "after"])


def test_a_schedule_sends_until_it_is_deleted(topic: Topic[Any]) -> None:
    ticks = topic.schedule("tick", {"n": 1}, every=0.1, key="k", headers={"h": "v"}, missed="last")
    digest = topic.schedule("digest", None, cron="30 8 1 1 *", time_zone="Europe/Berlin", overlap="skip")
    record = next(topic.read(start="earliest"))
    assert (record.value, record.key, dict(record.headers)["h"]) == ({"n": 1}, b"k", b"v")
    assert (ticks.every, ticks.missed, digest.overlap) == (0.1, "last", "skip")
    assert digest.next_at and digest.next_at == datetime(digest.next_at.year, 1, 1, 7, 30, tzinfo=UTC)
    assert (topic.unschedule("tick"), topic.unschedule("tick"), topic.schedules()) == (True, False, [digest])
    with pytest.raises(QuireError, match="INVALID_SCHEDULE"):
        topic.schedule("wrong", 1, cron="every day")


def test_the_limit_of_a_group_holds_for_all_its_workers_and_counts_show_it(topic: Topic[Any]) -> None:
    may_end = threading.Event()
    topic.send_all(range(10))
    topic.send("later", delay=3_600)
    for _ in range(2):
        topic.work("g", lambda job: may_end.wait(PATIENCE_SECONDS), concurrency=5, concurrency_max=3)
    until(lambda: topic.counts("g").running >= 3)
    assert topic.counts("g")[:5] == (7, 1, 3, 0, 0)
    may_end.set()
    until(lambda: topic.counts("g").done == 10)


@pytest.mark.parametrize("is_async", [False, True])
def test_batches_get_each_job_once_and_respect_their_size(topic: Topic[Any], is_async: bool) -> None:
    batches: list[list[int]] = []

    def plain(jobs: tuple[Job[int], ...]) -> None:
        batches.append([job.value for job in jobs])

    async def awaiting(jobs: tuple[Job[int], ...]) -> None:
        await asyncio.sleep(0.001)
        plain(jobs)

    topic.send_all(range(5_003))
    topic.work_batches("g", awaiting if is_async else plain, batch_size=100, concurrency=3)
    until(lambda: topic.counts("g").done == 5_003)
    assert (sorted(value for batch in batches for value in batch), max(map(len, batches))) == (list(range(5_003)), 100)


def test_a_batch_that_stops_at_the_abort_of_one_job_completes_no_other(topic: Topic[Any]) -> None:
    def handle(jobs: tuple[Job[int], ...]) -> object:
        if jobs[0].attempt > 1:
            return [job.attempt for job in jobs]
        topic.cancel("g", first)
        until(lambda: jobs[0].aborted)
        return None

    first, *others = topic.send_all(range(4), lambda _: {"partition": 0})
    topic.work_batches("g", handle, batch_size=4, batch_wait=0.5, keep_finished=600)
    assert [topic.result("g", sent) for sent in others] == [2, 2, 2]


def test_jobs_that_were_fetched_ahead_do_not_wait_for_ever_behind_the_gil(broker: str, topic: Topic[Any]) -> None:
    program = """
import ctypes, sys, quiremq
quiremq._worker.BLOCKED_SECONDS = 1
def handle(job):
    if worker is not None and len(worker._member._waiting) > 10:
        print("blocked", flush=True)
        ctypes.PyDLL(None).sleep(1000)
quire, worker = quiremq.connect(sys.argv[1]), None
worker = quire.topic(sys.argv[2]).work("g", handle, lease=0.5)
quire.run()
"""
    topic.send_all(range(20_000))
    with subprocess.Popen([sys.executable, "-c", program, broker, topic.name], stdout=subprocess.PIPE) as blocked:
        try:
            assert blocked.stdout and blocked.stdout.readline() == b"blocked\n"
            topic.work("g", lambda job: None, concurrency=10)
            until(lambda: topic.counts("g").done == 20_000)
        finally:
            blocked.kill()


def test_a_job_continues_the_trace_of_its_sender(broker: str, topic: Topic[Any]) -> None:
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    trace.set_tracer_provider(provider)
    tracer = trace.get_tracer("shop")

    def handle(_: object) -> None:
        with tracer.start_as_current_span("query"):
            raise OSError("no disk")

    with quiremq.connect(broker, tracing=True) as quire:
        quire.topic(topic.name).work("g", handle, attempts=1)
        with tracer.start_as_current_span("request"):
            quire.topic(topic.name).send(1, partition=2)
        until(lambda: topic.counts("g").dead == 1)
        with tracer.start_as_current_span("without tracing"):
            topic.send(2, partition=2, delay=3_600)
    spans = {span.name.split()[0]: span for span in exporter.get_finished_spans()}
    chain = [spans[name] for name in ("request", "send", "process", "query")]
    assert [span.parent and span.parent.span_id for span in chain[1:]] == [span.context.span_id for span in chain[:-1]]
    facts = {"messaging.destination.partition.id": "2", "messaging.quire.attempt": 1, "error.type": "OSError"}
    assert facts.items() <= dict(spans["process"].attributes or {}).items()
    records = topic.read(start="earliest", follow=False)
    assert [list(dict(record.headers)) for record in records] == [["traceparent"], []]
