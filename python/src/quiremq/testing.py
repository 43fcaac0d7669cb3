"""Fixtures for pytest, which finds them by itself. They run a real broker in a temporary folder."""

import os
import shlex
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator

import pytest

from . import _proto as pb
from ._app import App
from ._background import run
from ._blocking import Client, connect
from ._errors import QuireError

START_SECONDS = 90


@pytest.fixture(scope="session")
def quire_broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The address of a broker that all tests share. QUIRE_COMMAND names the program, if it is not `quire`."""
    command = shlex.split(os.environ.get("QUIRE_COMMAND") or "quire")
    if shutil.which(command[0]) is None:
        pytest.fail(f"{command[0]} is not on the PATH; install Quire's broker, or set QUIRE_COMMAND", pytrace=False)
    folder = tmp_path_factory.mktemp("quire")
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        address, peer = (f"127.0.0.1:{each.getsockname()[1]}" for each in (first, second))
    command += ["server", "--node-id", "1", "--peers", f"1@{peer}", "--new-cluster", "true"]
    command += [
        "--data-folder",
        str(folder / "data"),
        "--listen",
        address,
        "--peer-listen",
        peer,
        "--http-listen",
        "off",
    ]
    # The application's own settings must not reach this broker.
    variables = {name: value for name, value in os.environ.items() if not name.startswith("QUIRE_")}
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)
    try:
        deadline = time.monotonic() + START_SECONDS
        while not _answers(address):
            if process.poll() is not None or time.monotonic() > deadline:
                pytest.fail(f"the broker has not started:\n{(folder / 'log').read_text()[-2000:]}", pytrace=False)
        yield address
    finally:
        process.terminate()
        process.wait()


def _answers(address: str) -> bool:
    try:
        connect(address, timeout=1).close()
    except QuireError:
        return False
    return True


@pytest.fixture
def quire_client(quire_broker: str) -> Iterator[Client]:
    """A client of that broker. After the test, its workers are closed, and all topics are deleted."""
    with connect(quire_broker) as client:
        yield client
        client.close(timeout=0)
    with connect(quire_broker) as cleaner:
        run(_delete_topics(cleaner))


async def _delete_topics(client: Client) -> None:
    call, listing = client._client._connection.call, pb.ListTopicsRequest(page_size=1_000)
    while topics := (await call("AdminService/ListTopics", listing, pb.ListTopicsResponse)).topics:
        for topic in topics:
            await call("AdminService/DeleteTopic", pb.DeleteTopicRequest(name=topic.name), pb.DeleteTopicResponse)


@pytest.fixture
def quire_worker(quire_client: Client, monkeypatch: pytest.MonkeyPatch) -> Callable[[App], None]:
    """A function that points an App to that broker for this test, and starts its workers in this process."""

    def start(app: App) -> None:
        monkeypatch.setattr(app, "client", quire_client)
        app.start()

    return start
