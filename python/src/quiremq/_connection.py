"""Calls and streams to one broker at a time, which passes them on to the leaders. Another broker replaces it when it
fails or falls silent."""

import asyncio
import base64
import logging
import random
import re
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Coroutine, Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import grpc
from google.protobuf.message import Message

from . import _proto as pb
from ._errors import QuireError, client_closed, connection_lost, from_grpc, transient
from ._hosts import prepare_process, start_poller
from ._lookout import CHECK_SECONDS, Lookout
from ._options import Duration, Secret, Tls, refuse, seconds

# This module needs OpenTelemetry, which is optional.
lazy from ._tracing import Tracing

log = logging.getLogger("quiremq")

ATTEMPT_SECONDS = 15.0
# Brokers send a heartbeat at least every 10 s. Pings notice silence much sooner, but a proxy may answer them itself.
HEARTBEAT_SECONDS_MAX = 25.0
PROBE_STAGGER_SECONDS = 0.1
# A broker without a controller is chosen only if no other one answers within this time.
UNREADY_DELAY_SECONDS = 0.5
STABLE_SECONDS = 5.0
# The number of brokers that are asked about one that has failed a health check.
WITNESSES = 3
MESSAGE_BYTES_MAX = 24 << 20
# The brokers of a cluster below this level may ignore options, and run a delayed job at once, for example.
FEATURE_LEVEL_MIN = 11
_ADDRESS = re.compile(r"(?:([a-z]+)://)?(\[[\w:.%]+\]|[\w.-]+)(?::(\d{1,5}))?/?")
_HEALTH_CHECK = "/grpc.health.v1.Health/Check"
# grpc.health.v1.HealthCheckResponse with the status SERVING.
_SERVING = b"\x08\x01"
_TLS_SCHEMES = ("quires", "grpcs", "tls", "https")
_SCHEMES = (None, "quire", "grpc", "tcp", "http", *_TLS_SCHEMES)
# After these errors, another broker may do better.
_BROKER_PROBLEMS = {
    "BROKER_UNREACHABLE",
    "DEADLINE",
    "LEADER_UNKNOWN",
    "NOT_READY",
    "SHUTTING_DOWN",
    "TLS_FAILED",
    "TOO_MANY_STREAMS",
    "WRITE_OUTCOME_UNKNOWN",
}


def parse_brokers(brokers: str | Iterable[str]) -> tuple[list[str], bool]:
    """Returns the addresses as host:port, and whether a URL asks for TLS."""
    addresses, wants_tls = [], False
    for text in re.findall(r"[^\s,;]+", brokers if isinstance(brokers, str) else ",".join(brokers)):
        match = _ADDRESS.fullmatch(f"[{text}]" if text.count(":") > 1 and not re.search(r"[/\[]", text) else text)
        if match is None or match[1] not in _SCHEMES or not 0 < int(match[3] or 1) < 65_536:
            raise refuse("a broker's address", re.sub(r"[^/]*@", "…@", text), "use host:port, like localhost:9701")
        wants_tls |= match[1] in _TLS_SCHEMES
        addresses.append(f"{match[2]}:{match[3] or {'http': 80, 'https': 443}.get(match[1], 9701)}")
    if not addresses:
        raise refuse("brokers", brokers, "name at least one broker, like localhost:9701")
    return addresses, wants_tls


def _read_pems(tls: Tls) -> list[bytes | None]:
    if (tls.cert_file is None) != (tls.key_file is None):
        raise refuse("tls", tls, "set both cert_file and key_file, or neither")
    try:
        pems = [None if at is None else Path(at).read_bytes() for at in (tls.ca_file, tls.key_file, tls.cert_file)]
    except OSError as problem:
        raise refuse("a file of tls", problem.filename, f"it cannot be read: {problem.strerror}") from None
    # gRPC would trust the public authorities in place of an empty file.
    if b"" in pems:
        raise refuse("tls", tls, "one of its files is empty; use PEM files")
    return pems


def _level_refusal(level: int, address: str) -> QuireError:
    """The metadata has 0 for the levels 1 and 2."""
    message = (
        f"the cluster at {address} has feature level {level or '1 or 2'}, and this client needs level "
        f"{FEATURE_LEVEL_MIN}; upgrade the cluster, or use the client of the cluster's release"
    )
    return QuireError("FEATURE_LEVEL_UNSUPPORTED", message, {"featureLevel": str(FEATURE_LEVEL_MIN)})


class Retries:
    """The pauses between the attempts of one operation. They double, and their second half is random."""

    def __init__(self, deadline: float = float("inf")) -> None:
        self.deadline = deadline
        self.failures = 0
        self._working_since = float("inf")

    def note_progress(self) -> None:
        """A stream that has worked retries without a limit. Its pauses shrink only if it has worked for a while."""
        self.deadline, self._working_since = float("inf"), min(self._working_since, time.monotonic())

    @property
    def attempt_seconds(self) -> float:
        return max(1, min(ATTEMPT_SECONDS, self.deadline - time.monotonic()))

    async def pause(self, error: QuireError) -> None:
        """Raises the error if it is final, or if no time is left."""
        if time.monotonic() - self._working_since > STABLE_SECONDS:
            self.failures = 0
        self._working_since = float("inf")
        delay = max(min(error.retry_after, 10), min(1, 0.02 * 2 ** min(self.failures, 10)) * random.uniform(0.5, 1))
        # Without a pause, the broker expects no room unless an operator makes some.
        is_at_limit = error.reason == "QUOTA_EXCEEDED" and error.retry_after == 0 and self.deadline < float("inf")
        if not error.is_retryable or is_at_limit or time.monotonic() + delay >= self.deadline:
            raise error
        self.failures += 1
        # A stream retries without a limit, so a long outage must become visible.
        log.log(logging.WARNING if self.failures % 60 == 10 else logging.DEBUG, "retrying after %s", error)
        await asyncio.sleep(delay)


class Connection:
    def __init__(
        self,
        brokers: str | Iterable[str],
        *,
        tls: bool | Tls = False,
        user: str | None = None,
        password: Secret | None = None,
        token: Secret | None = None,
        allow_plaintext: bool = False,
        client_id: str = "",
        timeout: Duration = 30,
        silence_timeout: Duration = 4.5,
        lazy: bool = False,
        tracing: bool = False,
    ) -> None:
        self._is_lazy = lazy
        self.tracing = _load_tracing() if tracing else None
        self._seeds, wants_tls = parse_brokers(brokers)
        self._tls = tls if isinstance(tls, Tls) else Tls() if tls or wants_tls else None
        self._pems = _read_pems(self._tls) if self._tls else []
        if (user is None) != (password is None) or (user is not None and token is not None):
            raise refuse("user", user, "log in with a user and a password, or with a token")
        self._user, self._secret = user, token if password is None else password
        if self._secret is not None and self._tls is None and not allow_plaintext:
            raise QuireError("ENCRYPTION_REQUIRED", "a secret would be sent without TLS; set tls, or allow_plaintext")
        if not re.fullmatch(r"[ -~]{0,128}", client_id):
            raise refuse("client_id", client_id, "use at most 128 printable ASCII characters")
        self._headers = {"quire-client-id": client_id} if client_id else {}
        self.timeout = seconds("timeout", timeout)
        self._silence = max(0.3, seconds("silence_timeout", silence_timeout))
        self._discovered: list[str] = []
        self._channels: dict[str, grpc.aio.Channel] = {}
        self._lookouts: dict[str, Lookout] = {}
        self._node_ids: dict[str, int] = {}
        self._address: str | None = None
        self._failed_address: str | None = None
        self._search: asyncio.Task[str] | None = None
        self.is_closed = False

    def retries(self) -> Retries:
        return Retries(time.monotonic() + self.timeout)

    async def open(self) -> None:
        if self._is_lazy:
            return
        await self._renew_secret()
        retries = self.retries()
        while self._address is None:
            try:
                await self._choose(retries.attempt_seconds)
            except QuireError as error:
                await retries.pause(error)

    async def close(self) -> None:
        self.is_closed = True
        if self._search is not None:
            self._search.cancel()
        for lookout in self._lookouts.values():
            lookout.close()
        await self._close_channels()

    @property
    def _login(self) -> object:
        return self._headers.get("authorization"), self._pems

    async def _close_channels(self) -> None:
        for address in list(self._channels):
            await self._close_channel(address)

    async def _close_channel(self, address: str) -> None:
        if channel := self._channels.pop(address, None):
            await channel.close(None)

    async def call[M: Message](
        self, method: str, request: Message, response: type[M], retries: Retries | None = None
    ) -> M:
        """Calls a method that is safe to repeat."""
        retries = retries or self.retries()
        while True:
            try:
                return await self.attempt(method, request, response, retries.attempt_seconds)
            except QuireError as error:
                await retries.pause(error)

    async def attempt[M: Message](self, method: str, request: Message, response: type[M], timeout: float) -> M:
        address, login = await self._choose(timeout), self._login
        try:
            with self._lookout(address).during_call():
                return await self._call_at(address, method, request, response, timeout)
        except QuireError as error:
            await self._note_failure(error, address, login)
            raise

    async def stream[M: Message](
        self, method: str, requests: AsyncIterator[Message], response: type[M]
    ) -> AsyncGenerator[M]:
        """Runs one stream. Closing the generator cancels it."""
        address, login = await self._choose(ATTEMPT_SECONDS), self._login
        start = self._channel(address).stream_stream(f"/quire.v1.{method}", _serialize, response.FromString)
        call = start(metadata=tuple(self._headers.items()))
        writing = start_task(_write_all(call, requests))
        try:
            with self._lookout(address).during_call():
                while isinstance(message := await self._await(call.read(), address, HEARTBEAT_SECONDS_MAX), response):
                    yield message
        except QuireError as error:
            await self._note_failure(error, address, login)
            raise
        finally:
            writing.cancel()
            call.cancel()

    async def _call_at[M: Message](
        self, address: str, method: str, request: Message, response: type[M], timeout: float
    ) -> M:
        start = self._channel(address).unary_unary(f"/quire.v1.{method}", _serialize, response.FromString)
        return await self._await(start(request, timeout=timeout, metadata=tuple(self._headers.items())), address)

    async def _await[T](self, answer: Awaitable[T], address: str, timeout: float | None = None) -> T:
        """gRPC raises CancelledError if its channel closes. A task of its own tells that from a cancelled caller."""
        task = asyncio.ensure_future(answer)
        task.add_done_callback(retrieve)
        try:
            await asyncio.wait([task], timeout=timeout)
            if not task.done():
                raise transient("BROKER_UNREACHABLE", f"{address} has sent nothing for {timeout} s")
            if task.cancelled():
                error = client_closed() if self.is_closed else connection_lost(address)
                error._may_be_carried_out = True
                raise error
            return task.result()
        except grpc.aio.AioRpcError as failure:
            raise from_grpc(failure, address) from None
        finally:
            task.cancel()

    async def _note_failure(self, error: QuireError, address: str, login: object) -> None:
        """Prepares the next attempt, and marks the error as retryable if that attempt will differ."""
        if error.reason in _BROKER_PROBLEMS and address == self._address:
            self._address, self._failed_address = None, address
        if error.reason == "TLS_FAILED":
            error.is_retryable = True
        elif error.reason in ("CREDENTIALS_EXPIRED", "CREDENTIALS_REFUSED"):
            if self._login == login:
                await self._renew_certificates()
                await self._renew_secret()
            error.is_retryable = self._login != login

    async def _renew_certificates(self) -> None:
        """gRPC cannot reload certificates, so changed files need new channels."""
        with suppress(QuireError):  # The files may be half replaced.
            if self._tls and (pems := _read_pems(self._tls)) != self._pems:
                self._pems = pems
                await self._close_channels()

    async def _renew_secret(self) -> None:
        if (secret := self._secret) is None:
            return
        try:
            if callable(secret):
                async with asyncio.timeout(self.timeout):
                    secret = await asyncio.to_thread(secret)
        except Exception as problem:
            raise transient("CREDENTIALS_REQUIRED", f"the function for the secret has failed: {problem!r}") from problem
        if not isinstance(secret, str):
            raise refuse("the type of the secret", type(secret), "use a str, or a plain function that returns one")
        if self._user is not None:
            pair = f"{self._user.replace(':', '%3A')}:{secret}"
            self._headers["authorization"] = f"Basic {base64.b64encode(pair.encode()).decode()}"
        else:
            if not re.fullmatch(r"[!-~]+", secret.strip()):
                raise QuireError("INVALID_SETTING", "the token is empty or has invalid characters; copy it again")
            self._headers["authorization"] = f"Bearer {secret.strip()}"

    async def _choose(self, timeout: float) -> str:
        prepare_process()
        if self.is_closed:
            raise client_closed()
        if self._address is not None:
            return self._address
        if self._search is None or self._search.done():
            self._search = start_task(self._find_broker())
            self._search.add_done_callback(retrieve)
        try:
            return await self._await(asyncio.shield(self._search), ", ".join(self._seeds), round(timeout, 1))
        except QuireError as error:
            error._may_be_carried_out = False
            raise

    async def _find_broker(self) -> str:
        """Asks all brokers, each a little after the one before, so that a silent one costs no timeout."""
        start_poller()
        if "authorization" not in self._headers:
            await self._renew_secret()
        addresses = list(dict.fromkeys(random.sample(self._seeds, len(self._seeds)) + self._discovered))
        addresses.sort(key=lambda address: address == self._failed_address)
        login, errors = self._login, []
        probes = [start_task(self._probe(*each)) for each in enumerate(addresses)]
        try:
            for probe in asyncio.as_completed(probes):
                if isinstance(outcome := await probe, str):
                    self._address = outcome
                    return outcome
                errors.append(outcome)
                if outcome.reason == "FEATURE_LEVEL_UNSUPPORTED":
                    raise outcome
                if outcome.reason.startswith("CREDENTIALS_"):
                    await self._note_failure(outcome, "", login)
                    raise outcome
        finally:
            for each in probes:
                each.cancel()
        # Once TLS has worked, a broker with a bad certificate only counts as unreachable.
        raise min(errors, key=lambda error: error.is_retryable != bool(self._discovered))

    async def _probe(self, position: int, address: str) -> str | QuireError:
        await asyncio.sleep(position * PROBE_STAGGER_SECONDS)
        try:
            metadata = await self._ask_metadata(address, self._silence)
        except QuireError as error:
            if error.reason == "TLS_FAILED":
                await self._renew_certificates()
            return error
        if metadata.feature_level < FEATURE_LEVEL_MIN:
            return _level_refusal(metadata.feature_level, address)
        self._discovered = [broker.address for broker in metadata.brokers if broker.address]
        if not metadata.controller_node_id:
            await asyncio.sleep(UNREADY_DELAY_SECONDS)
        return address

    async def _ask_metadata(self, address: str, timeout: float) -> pb.Metadata:
        request, method = pb.GetMetadataRequest(page_size=1), "ClusterService/GetMetadata"
        metadata = (await self._call_at(address, method, request, pb.GetMetadataResponse, timeout)).metadata
        self._node_ids[address] = metadata.answered_by_node_id
        return metadata

    def _lookout(self, address: str) -> Lookout:
        if address not in self._lookouts:
            self._lookouts[address] = Lookout(partial(self._is_serving, address), partial(self._leave_if_lost, address))
        return self._lookouts[address]

    async def _is_serving(self, address: str) -> bool:
        try:
            check: grpc.aio.UnaryUnaryMultiCallable[bytes, bytes] = self._channel(address).unary_unary(_HEALTH_CHECK)
            return await self._await(check(b"", timeout=CHECK_SECONDS), address) == _SERVING
        except QuireError as error:
            # Any other error is an answer, for example from a proxy that does not pass health checks on.
            return error.reason not in ("DEADLINE", "BROKER_UNREACHABLE")

    async def _leave_if_lost(self, address: str) -> bool:
        """Ends the calls at a broker if another one has a controller, and reports the first as down."""
        others = [other for other in self._discovered if other != address]
        chosen = random.sample(others, min(WITNESSES, len(others)))
        questions = [start_task(self._reports_down(other, self._node_ids.get(address, 0))) for other in chosen]
        try:
            for question in asyncio.as_completed(questions):
                if (witness := await question) is not None:
                    if self._address in (None, address):
                        self._address, self._failed_address = witness, address
                    await self._close_channel(address)
                    return True
        finally:
            for each in questions:
                each.cancel()
        return False

    async def _reports_down(self, witness: str, node_id: int) -> str | None:
        try:
            metadata = await self._ask_metadata(witness, CHECK_SECONDS)
        except QuireError:
            return None  # The next round asks again.
        is_down = any(broker.node_id == node_id and not broker.alive for broker in metadata.brokers)
        return witness if is_down and metadata.controller_node_id else None

    def _channel(self, address: str) -> grpc.aio.Channel:
        if self.is_closed:
            raise client_closed()
        if address not in self._channels:
            ping_ms = round(self._silence * 1000 / 3)
            options: list[tuple[str, Any]] = [
                ("grpc.keepalive_time_ms", ping_ms),
                ("grpc.keepalive_timeout_ms", 2 * ping_ms),
                ("grpc.http2.ping_timeout_ms", 2 * ping_ms),
                ("grpc.http2.max_pings_without_data", 0),
                ("grpc.max_receive_message_length", MESSAGE_BYTES_MAX),
                ("grpc.initial_reconnect_backoff_ms", 100),
                ("grpc.max_reconnect_backoff_ms", 1000),
                ("grpc.dns_min_time_between_resolutions_ms", 1000),
                ("grpc.use_local_subchannel_pool", 1),
                ("grpc.enable_retries", 0),
                # A proxy from the environment would also get the calls to loopback addresses.
                ("grpc.enable_http_proxy", 0),
                ("grpc.primary_user_agent", "quiremq-python"),
            ]
            if self._tls is None:
                self._channels[address] = grpc.aio.insecure_channel(f"dns:///{address}", options)
            else:
                if self._tls.server_name:
                    options.append(("grpc.ssl_target_name_override", self._tls.server_name))
                credentials = grpc.ssl_channel_credentials(*self._pems)
                self._channels[address] = grpc.aio.secure_channel(f"dns:///{address}", credentials, options)
        return self._channels[address]


def _load_tracing() -> Tracing:
    try:
        return Tracing()
    except ImportError:
        raise refuse("tracing", True, "install the package opentelemetry-api") from None


def start_task[T](coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Bypasses the loop's task factory. An eager one would run the task before its caller has stored it."""
    return asyncio.Task(coroutine)


def retrieve(future: asyncio.Future[Any]) -> None:
    """Keeps asyncio from logging the error of a future whose caller has been cancelled."""
    if not future.cancelled():
        future.exception()


def _serialize(message: Message) -> bytes:
    return message.SerializeToString()


async def _write_all(call: grpc.aio.StreamStreamCall[Message, Any], requests: AsyncIterator[Message]) -> None:
    # The reading side reports why a stream has ended.
    with suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):
        async for request in requests:
            await call.write(request)
        await call.done_writing()
