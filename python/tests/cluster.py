"""Broker processes of this clone's build, and helpers that all tests share."""

import json
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
PROGRAM = ["node", str(ROOT / "dist/package/main.js")]
PATIENCE_SECONDS = 90


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "the condition has not become true"
        time.sleep(0.01)


def is_running(pid: int) -> bool:
    """A zombie does not count, because nothing may reap an orphan in a container."""
    state = subprocess.run(["ps", "-o", "stat=", "-p", str(pid)], stdout=subprocess.PIPE, text=True).stdout.strip()
    return state != "" and not state.startswith("Z")


def command(*arguments: str) -> Any:
    """Runs a command of `quire`, and returns its JSON."""
    return json.loads(subprocess.run([*PROGRAM, *arguments, "--json"], stdout=subprocess.PIPE, check=True).stdout)


def free_addresses(count: int) -> list[str]:
    """The ports are below those of outgoing connections, which could take the port of a broker that is down."""
    ports: set[int] = set()
    while len(ports) < count:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port := random.randrange(12_000, 20_000))) != 0:
                ports.add(port)
    return [f"127.0.0.1:{port}" for port in ports]


class Cluster:
    def __init__(self, folder: Path, size: int, flags: Sequence[str] = ()) -> None:
        self.addresses = free_addresses(2 * size)
        self._peers = [self.addresses.pop() for _ in range(size)]
        self._folder, self._flags = folder, flags
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Cluster:
        for address in self.addresses:
            self.start(address, "--new-cluster", "true")
        return self

    def __exit__(self, *_: object) -> None:
        for address in self._processes:
            self.kill(address)

    def start(self, address: str, *once: str) -> None:
        at = self.addresses.index(address)
        peers = ",".join(f"{number}@{peer}" for number, peer in enumerate(self._peers, 1))
        flags = ["--node-id", str(at + 1), "--data-folder", str(self._folder / f"broker-{at + 1}"), "--peers", peers]
        flags += ["--listen", address, "--peer-listen", self._peers[at], "--http-listen", "off", *self._flags, *once]
        with (self._folder / f"broker-{at + 1}.log").open("ab") as log:
            self._processes[address] = subprocess.Popen([*PROGRAM, "server", *flags], stdout=log, stderr=log)

    def kill(self, address: str) -> None:
        self._processes[address].kill()
        self._processes[address].wait()

    def freeze(self, address: str) -> None:
        self._processes[address].send_signal(signal.SIGSTOP)

    def thaw(self, address: str) -> None:
        self._processes[address].send_signal(signal.SIGCONT)
