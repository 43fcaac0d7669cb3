"""Workers, with plain and with async handlers."""

import asyncio
import signal
import subprocess
import sys
import threading
import time
from contextvars import ContextVar
from typing import Any

import pytest
from cluster import PATIENCE_SECONDS, command, until

import quiremq
from quiremq import Job, QuireError, Topic


def test_each_way_of_ending_a_job_has_its_outcome(topic: Topic[Any]) -> None:
    def handle(job: Job[str]) -> object:
        if job.value == "fails" or (job.value == "recovers" and job.attempt == 1):
            raise OSError("no disk \udc80")
        if job.value == "rejects":
            raise quiremq.DeadLetter("no recipient")
        if job.value == "waits" and job.attempt < 4:
            raise quiremq.Retry(after=0.001)
        return {"huge": "x" * 70_000, "odd": {1}, "nothing": None}.get(job.value, job.attempt)

    topic.work("g", handle, concurrency=3, attempts=2, retry_delay_min=0.001, keep_finished=600)
    assert [topic.result("g", topic.send(value)) for value in ("recovers", "waits", "nothing")] == [2, 4, None]
    for value, expected in {
        "fails": r"JOB_FAILED.*\(failed\): OSError: no disk",
        "rejects": r"JOB_FAILED.*\(rejected\): no recipient$",
        "huge": "RESULT_NOT_KEPT.*70002 bytes",
        "odd": "RESULT_NOT_KEPT.*not JSON",
    }.items():
        with pytest.raises(QuireError, match=expected):
            topic.result("g", topic.send(value))
    with pytest.raises(QuireError, match="JOB_NOT_FOUND"):
        topic.result("g", "never-sent")
    with pytest.raises(QuireError, match="DEADLINE"):
        topic.result("g", topic.send("later", delay=3_600), timeout=0.05)


def test_job_options_reach_the_group(topic: Topic[Any]) -> None:
    first = topic.send("first", job_id="a", priority=7)
    again = topic.send("again", job_id="a")
    topic.send("replaced", job_id="b", debounce=3_600)
    topic.send("newest", job_id="b", replace=True)
    topic.work("g", lambda job: [job.value, job.id, job.priority], keep_finished=600)
    assert again.duplicate_of == first[:2]
    assert topic.result("g", again) == ["first", "a", 7]
    assert topic.result("g", "b") == ["newest", "b", 0]


@pytest.mark.parametrize("kind", ["plain", "async", "lambda"])
def test_a_worker_runs_as_many_jobs_at_once_as_its_concurrency(topic: Topic[Any], kind: str) -> None:
    running: set[int] = set()
    counts: list[int] = []

    def plain(job: Job[int]) -> None:
        running.add(job.value)
        counts.append(len(running))
        until(lambda: max(counts) >= 4)
        time.sleep(0.001)
        running.remove(job.value)

    async def awaiting(job: Job[int]) -> None:
        running.add(job.value)
        counts.append(len(running))
        await asyncio.sleep(0.001)
        while max(counts) < 4:
            await asyncio.sleep(0.001)
        running.remove(job.value)

    handlers: dict[str, Any] = {"plain": plain, "async": awaiting, "lambda": lambda job: awaiting(job)}
    topic.send_all(range(600))
    topic.work("g", handlers[kind], concurrency=4)
    until(lambda: len(counts) >= 600)
    assert max(counts) == 4


def test_an_async_handler_does_not_inherit_the_context_of_another_job(topic: Topic[Any]) -> None:
    request = ContextVar("request", default=-1)
    inherited: list[int] = []

    async def handle(job: Job[int]) -> None:
        inherited.append(request.get())
        request.set(job.value)

    topic.send_all(range(200))
    topic.work("g", handle, concurrency=10)
    until(lambda: len(inherited) == 200)
    assert set(inherited) == {-1}


def test_cancelling_and_the_timeout_abort_a_handler(broker: str, topic: Topic[Any]) -> None:
    async def scenario() -> None:
        started, stopped = asyncio.Queue[str](), asyncio.Queue[bool]()

        async def hang(job: Job[str]) -> None:
            started.put_nowait(job.value)
            try:
                await asyncio.Event().wait()
            finally:
                stopped.put_nowait(job.aborted)

        async with quiremq.aio.connect(broker) as quire:
            jobs = quire.topic(topic.name)
            worker = await jobs.work("g", hang, attempts=1, keep_finished=600)
            sent = await jobs.send("cancelled")
            await started.get()
            assert await jobs.cancel("g", sent)
            assert await stopped.get()
            with pytest.raises(QuireError, match="JOB_CANCELLED"):
                await jobs.result("g", sent)
            await worker.close()
            await jobs.work("g", hang, timeout=0.01)
            with pytest.raises(QuireError, match=r"JOB_FAILED.*timeout"):
                await jobs.result("g", await jobs.send("slow"))
            assert await stopped.get()

    asyncio.run(scenario())


def test_operators_see_the_progress_of_a_job(broker: str, topic: Topic[Any]) -> None:
    is_seen = threading.Event()

    def handle(job: Job[int]) -> str:
        job.progress(0.25)
        is_seen.wait(PATIENCE_SECONDS)
        return "done"

    topic.work("g", handle, keep_finished=600)
    topic.send(1, job_id="a")
    until(lambda: "0.25" in str(command("queue", "job", "g", "--topic", topic.name, "--id", "a", "--brokers", broker)))
    is_seen.set()
    assert topic.result("g", "a") == "done"


def test_closing_hands_a_hanging_job_to_the_next_worker_without_a_failure(topic: Topic[Any]) -> None:
    held: list[Job[int]] = []

    def hang(job: Job[int]) -> None:
        held.append(job)
        until(lambda: job.aborted)

    worker = topic.work("g", hang, attempts=1, keep_finished=600, lease=3_600)
    sent = topic.send(1)
    until(lambda: held)
    worker.close(timeout=0)
    topic.work("g", lambda job: job.attempt)
    assert (topic.result("g", sent), held[0].aborted) == (2, True)


def test_fetched_jobs_go_to_another_worker_when_a_handler_hangs(topic: Topic[Any]) -> None:
    done: set[int] = set()
    is_hanging = threading.Event()

    def hang_when_fast(job: Job[int]) -> None:
        if len(done) > 300 and len(worker._member._waiting) > 1:  # type: ignore[attr-defined]
            is_hanging.set()
            until(lambda: job.aborted)
        done.add(job.value)

    worker = topic.work("g", hang_when_fast)
    sent: list[quiremq.Sent] = []
    until(lambda: sent.extend(topic.send_all(range(len(sent), len(sent) + 50))) or is_hanging.is_set())  # type: ignore[func-returns-value]
    topic.work("g", lambda job: done.add(job.value), concurrency=50)
    until(lambda: len(done) == len(sent) - 1)
    worker.close(timeout=0)


def test_run_raises_the_error_that_stops_a_worker(broker: str, quire: quiremq.Client, topic: Topic[Any]) -> None:
    topic.work("g", print)
    command("queue", "delete", "g", "--topic", topic.name, "--yes", "--brokers", broker)
    with pytest.raises(QuireError, match="GROUP_NOT_FOUND"):
        quire.run()


WORKERS = {
    "blocking": """
def handle(job):
    until_run(); print("began", flush=True); sys.stdin.readline()
    return job.aborted
with quiremq.connect(sys.argv[1]) as quire:
    quire.topic(sys.argv[2]).work("g", handle, keep_finished=600, lease=float(sys.argv[3]))
    quire.run()
""",
    "asyncio": """
async def handle(job):
    await asyncio.to_thread(until_run); print("began", flush=True); await asyncio.to_thread(sys.stdin.readline)
    return job.aborted
async def main():
    async with quiremq.aio.connect(sys.argv[1]) as quire:
        await quire.topic(sys.argv[2]).work("g", handle, keep_finished=600, lease=float(sys.argv[3]))
        await quire.run()
asyncio.run(main())
""",
    "until aborted": """
def handle(job):
    print("began", flush=True)
    while not job.aborted: time.sleep(0.01)
    print("aborted", flush=True)
    raise InterruptedError
with quiremq.connect(sys.argv[1]) as quire:
    quire.topic(sys.argv[2]).work("g", handle, keep_finished=600, lease=float(sys.argv[3]))
    quire.run()
""",
}
PRELUDE = """
import asyncio, signal, sys, time, quiremq
def until_run():
    while signal.getsignal(signal.SIGTERM) == signal.SIG_DFL: time.sleep(0.01)
"""


def start_worker(kind: str, *arguments: str) -> subprocess.Popen[str]:
    program = [sys.executable, "-c", PRELUDE + WORKERS[kind], *arguments]
    return subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


@pytest.mark.parametrize(("kind", "number"), [("blocking", signal.SIGTERM), ("asyncio", signal.SIGINT)])
def test_a_signal_lets_the_running_job_finish(broker: str, topic: Topic[Any], kind: str, number: int) -> None:
    sent = topic.send(1)
    with start_worker(kind, broker, topic.name, "3600") as worker:
        assert worker.stdout and worker.stdout.readline() == "began\n"
        worker.send_signal(number)
        assert (worker.communicate("\n"), worker.returncode) == (("", ""), 0)
    assert topic.result("g", sent) is False


def test_a_frozen_worker_learns_that_its_lease_is_lost(broker: str, topic: Topic[Any]) -> None:
    sent = topic.send(1)
    with start_worker("until aborted", broker, topic.name, "0.5") as worker:
        try:
            assert worker.stdout and worker.stdout.readline() == "began\n"
            worker.send_signal(signal.SIGSTOP)
            topic.work("g", lambda job: job.attempt)
            assert topic.result("g", sent) == 2
            worker.send_signal(signal.SIGCONT)
            assert worker.stdout.readline() == "aborted\n"
        finally:
            worker.kill()


def test_sigterm_ends_a_child_that_was_forked_during_run() -> None:
    program = """
import os, signal, quiremq
with quiremq.aio._on_stop_signal(print):
    if (child := os.fork()) == 0:
        signal.raise_signal(signal.SIGTERM)
        os._exit(0)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == -signal.SIGTERM
"""
    subprocess.run([sys.executable, "-c", program], check=True)


def test_sys_exit_in_a_task_of_a_handler_fails_only_its_job(topic: Topic[Any]) -> None:
    async def leave() -> None:
        sys.exit(3)

    async def handle(_: Job[int]) -> None:
        await asyncio.gather(leave())

    topic.work("g", handle, attempts=1, keep_finished=600)
    with pytest.raises(QuireError, match=r"JOB_FAILED.*SystemExit: 3"):
        topic.result("g", topic.send(1))
