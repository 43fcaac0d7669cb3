"""The worker command, with an App in a module."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from cluster import is_running, until

from quiremq import Topic

MODULE = """
import asyncio, ctypes, multiprocessing, os, signal, subprocess, time, quiremq
app = quiremq.App()
name = os.environ["TOPIC"]

@app.queue(name, "g", lease=0.5, timeout=float(os.environ["TIMEOUT"]), retry_delay_min=0.001)
def handle(job):
    act = job.value if job.attempt == 1 else ""
    print("began", os.getpid(), subprocess.Popen(["sleep", "1000"]).pid if act == "crash" else 0, flush=True)
    if act == "crash": signal.raise_signal(signal.SIGKILL)
    if act == "hold the GIL": ctypes.PyDLL(None).sleep(1000)
    if act == "block the loop": return block()
    if act == "ignore the timeout": time.sleep(1000)
    if act == "pool":
        with multiprocessing.get_context("fork").Pool(1) as pool: pool.apply_async(time.sleep, [1000]); time.sleep(0.2)
    while act == "wait" and not os.path.exists("go"): time.sleep(0.01)
    return os.getpid()

async def block(): time.sleep(1000)
"""
type Start = Callable[..., subprocess.Popen[str]]


@pytest.fixture
def start(tmp_path: Path, broker: str, topic: Topic[Any]) -> Iterator[Start]:
    topic.configure("g", keep_finished=600)
    (tmp_path / "jobs.py").write_text(MODULE)
    commands: list[subprocess.Popen[str]] = []

    def start(*arguments: str, timeout: float = 1_000) -> subprocess.Popen[str]:
        variables = {**os.environ, "QUIRE_BROKERS": broker, "TOPIC": topic.name, "TIMEOUT": str(timeout)}
        program, pipe = [sys.executable, "-m", "quiremq", "worker", *arguments], subprocess.PIPE
        commands.append(subprocess.Popen(program, cwd=tmp_path, env=variables, stdout=pipe, stderr=pipe, text=True))
        return commands[-1]

    yield start
    for command in commands:
        with command:
            command.terminate()


def began(command: subprocess.Popen[str]) -> list[int]:
    assert command.stdout
    return [int(pid) for pid in command.stdout.readline().split()[1:]]


@pytest.mark.parametrize(
    ("act", "logged"),
    [
        ("crash", "died of signal 9"),
        ("hold the GIL", "has not reacted"),
        ("block the loop", "has not reacted"),
        ("ignore the timeout", "ignores its timeout"),
    ],
)
def test_a_process_that_dies_or_hangs_is_replaced(start: Start, topic: Topic[Any], act: str, logged: str) -> None:
    sent = topic.send(act)
    timeout = 0.2 if act == "ignore the timeout" else 1_000
    command = start("jobs", "--hang-timeout", "2", "--close-timeout", "0.1", timeout=timeout)
    first, child = began(command)
    assert topic.result("g", sent) != first
    until(lambda: not is_running(first) and not (child and is_running(child)))
    command.terminate()
    assert (logged in command.communicate()[1], command.returncode) == (True, 0)


def test_a_process_whose_first_job_hangs_before_the_other_workers_start_is_replaced(
    start: Start, topic: Topic[Any], tmp_path: Path
) -> None:
    (tmp_path / "slow.py").write_text(
        "import os, time, quiremq\n"
        "from jobs import app\n"
        "work = quiremq.Topic.work\n"
        "if not os.path.exists('started'):\n"
        "    open('started', 'w').close()\n"
        "    quiremq.Topic.work = lambda *given, **options: (work(*given, **options), time.sleep(1000))\n"
    )
    sent = topic.send("hold the GIL")
    command = start("slow", "--hang-timeout", "2")
    first, _ = began(command)
    assert topic.result("g", sent, timeout=60) != first


def test_processes_share_the_jobs_and_finish_them_after_a_signal_to_all(
    start: Start, topic: Topic[Any], tmp_path: Path
) -> None:
    sent = topic.send_all(["wait", "wait"])
    command = start("jobs:app", "--processes", "2")
    pids = {began(command)[0] for _ in sent}
    assert command.stderr and all("working on" in command.stderr.readline() for _ in sent)
    for pid in (*pids, command.pid):
        os.kill(pid, signal.SIGTERM)
    assert "stopping" in command.stderr.readline()
    (tmp_path / "go").touch()
    assert (command.wait(), len(pids), {topic.result("g", each) for each in sent}) == (0, 2, pids)


def test_a_handler_can_end_its_process_pool_and_processes_end_with_their_supervisor(
    start: Start, topic: Topic[Any]
) -> None:
    command = start("jobs")
    pid = topic.result("g", topic.send("pool"))
    command.kill()
    until(lambda: not is_running(pid))


@pytest.mark.parametrize(
    ("module", "source", "logged"),
    [
        ("missing", "", "there is no module missing"),
        ("shop", "import missing", "ModuleNotFoundError"),
        ("shop", "raise SystemExit('set SHOP_KEY')", "set SHOP_KEY"),
        ("shop", "from jobs import app; app.on_start(lambda quire: 1 / 0)", "ZeroDivisionError"),
        ("shop", "from jobs import app\n@app.queue('t')\ndef f(order: int): ...", "annotate its argument"),
        ("shop", "", "0 instances of quiremq.App"),
        ("shop", "import quiremq; app = quiremq.App(); app.queue('no spaces')(print)", "INVALID_NAME"),
    ],
)
def test_an_application_that_cannot_start_ends_the_command(
    start: Start, tmp_path: Path, topic: Topic[Any], module: str, source: str, logged: str
) -> None:
    (tmp_path / "shop.py").write_text(source)
    topic.send("must not begin")
    command = start(module)
    printed, log = command.communicate()
    assert (printed, logged in log, command.returncode) == ("", True, 1)
