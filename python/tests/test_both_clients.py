"""The promises of the job reference. Each scenario runs with a Python worker and with a TypeScript worker."""

import json
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from cluster import command, until

import quiremq
from quiremq import QuireError, Topic

HERE = Path(__file__).parent
PROGRAMS = {"python": [sys.executable, str(HERE / "puppet.py")], "node": ["node", str(HERE / "puppet.mjs")]}


class Puppet(subprocess.Popen[str]):
    """A worker process that does what the value of each job says: a pair of an act and a number of seconds."""

    def __init__(self, program: list[str]) -> None:
        super().__init__(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self._heard: list[str] = []

    def says(self, start: str) -> str:
        """Waits for such a line."""
        while not any(line.startswith(start) for line in self._heard):
            line = self.stdout.readline() if self.stdout else ""
            assert line, f"it has ended: {self.communicate()[1]}"
            self._heard.append(line.strip())
        return next(line for line in self._heard if line.startswith(start))

    def log(self) -> str:
        self.says("ready")
        self.terminate()
        return self.communicate()[1]


type Start = Callable[..., Puppet]


@pytest.fixture(params=PROGRAMS)
def client(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture
def start(client: str, broker: str, topic: Topic[Any]) -> Iterator[Start]:
    topic.configure("g", keep_finished=600, attempts=1)
    puppets: list[Puppet] = []

    def start(*others: str, **options: float) -> Puppet:
        puppets.append(Puppet([*PROGRAMS[client], broker, json.dumps(options), topic.name, *others]))
        return puppets[-1]

    yield start
    for puppet in puppets:
        with puppet:
            puppet.kill()


def test_a_job_that_kills_its_process_takes_no_other_into_the_dead_letters(
    start: Start, quire: quiremq.Client, topic: Topic[Any]
) -> None:
    images = quire.topic(f"{topic.name}-images")
    images.create(partitions=1)
    for each in (topic, images):
        each.configure("g", lost_leases=2, retry_delay_min=0.001)
    harmless = topic.send(["sleep", 0.8])
    images.send(["crash", 0.4])
    while images.counts("g").dead == 0:
        start(images.name, lease=2).wait()
        until(lambda: images.counts("g").running + topic.counts("g").running == 0)
    start()
    assert topic.result("g", harmless) >= 1


def test_a_blocked_worker_keeps_its_job_beyond_the_lease(start: Start, topic: Topic[Any]) -> None:
    sent = topic.send(["block", 4])
    start(lease=2).says("began")
    topic.work("g", lambda job: "elsewhere")
    assert topic.result("g", sent) == 1


def test_a_worker_that_is_blocked_for_too_long_loses_its_job(start: Start, topic: Topic[Any]) -> None:
    sent = topic.send(["block", 1_000])
    start(lease=0.5, blocked_max=1).says("began")
    topic.work("g", lambda job: "elsewhere")
    assert topic.result("g", sent) == "elsewhere"


def test_the_timeout_aborts_a_handler_and_fails_its_attempt(start: Start, topic: Topic[Any]) -> None:
    sent = topic.send(["watch", 0])
    start(timeout=0.2).says("aborted")
    with pytest.raises(QuireError, match=r"JOB_FAILED.*timeout"):
        topic.result("g", sent)


def test_a_handler_that_has_seen_its_abort_does_not_complete_the_job(start: Start, topic: Topic[Any]) -> None:
    sent = topic.send(["watch", 0])
    puppet = start(lease=1)
    puppet.says("began")
    puppet.send_signal(signal.SIGSTOP)
    until(lambda: topic.counts("g").lost_leases > 0)
    puppet.send_signal(signal.SIGCONT)
    puppet.says("aborted")
    assert topic.result("g", sent) >= 2


def test_a_returned_error_is_warned_of_once_and_only_python_logs_failures(
    client: str, start: Start, topic: Topic[Any]
) -> None:
    topic.send_all([["return error", 0], ["return error", 0], ["raise", 0]])
    puppet = start()
    until(lambda: (counts := topic.counts("g")).done == 2 and counts.dead == 1)
    log = puppet.log()
    assert (log.count("counts as done"), "has failed" in log) == (1, client == "python")


def test_a_job_whose_result_is_too_large_is_done_with_an_error(start: Start, topic: Topic[Any]) -> None:
    start()
    with pytest.raises(QuireError, match=r"RESULT_NOT_KEPT.*70,?002 bytes"):
        topic.result("g", topic.send(["return too much", 0]))


def test_sigterm_lets_the_running_job_finish_and_starts_no_other(start: Start, topic: Topic[Any]) -> None:
    running, waiting = topic.send_all([["ask", 0], ["ask", 0]], lambda _: {"partition": 0})
    puppet = start()
    puppet.says("began")
    puppet.says("ready")
    puppet.terminate()
    topic.work("g", lambda job: ["elsewhere", job.attempt])
    assert topic.result("g", waiting) == ["elsewhere", 1]
    assert (puppet.communicate("\n")[1], puppet.returncode, topic.result("g", running)) == ("", 0, 1)


def test_a_job_that_outlasts_the_shutdown_runs_again_without_a_failure(start: Start, topic: Topic[Any]) -> None:
    sent = topic.send(["sleep", 1_000])
    puppet = start(lease=3_600, close_timeout=0.1)
    puppet.says("began")
    puppet.log()
    topic.work("g", lambda job: job.attempt)
    assert (topic.result("g", sent), topic.counts("g").failed_attempts) == (2, 0)


@pytest.mark.parametrize("is_away", [False, True])
def test_a_worker_stops_if_its_topic_is_created_again(
    start: Start, broker: str, topic: Topic[Any], is_away: bool
) -> None:
    topic.send(["watch", 0])
    puppet = start(lease=0.5)
    puppet.says("began")
    puppet.says("ready")
    if is_away:
        puppet.send_signal(signal.SIGSTOP)
        until(lambda: topic.counts("g").lost_leases > 0)
    command("topic", "delete", topic.name, "--yes", "--brokers", broker)
    topic.create()
    puppet.send_signal(signal.SIGCONT)
    assert puppet.says("stopped").endswith("_NOT_FOUND")
    with pytest.raises(QuireError, match="GROUP_NOT_FOUND"):
        topic.counts("g")
    assert topic.send("to the new topic").offset == 0


def test_a_paused_tenant_waits_while_others_go_on(start: Start, topic: Topic[Any]) -> None:
    topic.configure("g", tenant_concurrency_max=1)
    start()
    topic.result("g", topic.send(["pause tenant", 3_600], tenant="noisy", partition=0))
    topic.send(["sleep", 0], tenant="noisy", partition=0, priority=9)
    topic.result("g", topic.send(["sleep", 0], tenant="quiet", partition=0))
    assert topic.counts("g").done == 2


def test_a_batch_settles_each_job_by_its_element_and_all_by_an_exception(start: Start, topic: Topic[Any]) -> None:
    start(batch_size=3, batch_wait=60)
    first, failing, third = topic.send_all([["sleep", 0], ["return error", 0], ["sleep", 0]])
    assert [topic.result("g", first), topic.result("g", third)] == [3, 3]
    for sent in [failing, *topic.send_all([["sleep", 0], ["raise", 0], ["sleep", 0]])]:
        with pytest.raises(QuireError, match=r"JOB_FAILED.*as planned"):
            topic.result("g", sent)


def test_a_job_expires_while_it_waits_for_its_batch(start: Start, topic: Topic[Any]) -> None:
    start(batch_size=2, batch_wait=2).says("ready")
    sent = topic.send(["sleep", 0], expires_at=datetime.now() + timedelta(seconds=0.5))
    with pytest.raises(QuireError, match=r"JOB_FAILED.*expired"):
        topic.result("g", sent)
