"""The keyword arguments of the public methods, which the blocking and the asyncio client share."""

import json
import math
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import cache
from numbers import Integral
from typing import Any, Literal, TypeAliasType, TypedDict, Union, get_args, get_origin, get_type_hints, overload

from ._errors import QuireError

type Duration = float | timedelta
"""A number means seconds."""
type Secret = str | Callable[[], str]
"""A function is called again when a broker refuses the secret."""
type Hook = Callable[[Any], AbstractContextManager[object] | AbstractAsyncContextManager[object]]
"""Gets the argument of a handler, and returns a context manager within which the handler runs."""


@dataclass(frozen=True, kw_only=True)
class Tls:
    """PEM files. Without `ca_file`, the public authorities that gRPC knows are trusted."""

    ca_file: str | os.PathLike[str] | None = None
    cert_file: str | os.PathLike[str] | None = None
    key_file: str | os.PathLike[str] | None = None
    server_name: str | None = None


class ConnectOptions(TypedDict, total=False):
    tls: bool | Tls
    user: str | None
    password: Secret | None
    token: Secret | None
    allow_plaintext: bool
    client_id: str
    timeout: Duration
    silence_timeout: Duration
    lazy: bool
    tracing: bool


class CreateOptions(TypedDict, total=False):
    partitions: int
    replicas: int
    write_quorum: int
    read_quorum: int
    retention: Duration
    compact: bool
    record_bytes_max: int
    if_not_exists: bool


class SendOptions(TypedDict, total=False):
    key: str | bytes | None
    headers: Mapping[str, str | bytes] | Iterable[tuple[str, str | bytes]]
    partition: int
    timestamp_ms: int
    priority: int
    delay: Duration
    deliver_at: datetime
    expires_at: datetime
    job_id: str
    deduplicate: Duration
    unique: bool
    replace: bool
    debounce: Duration
    tenant: str
    attempts: int
    retry_delay_min: Duration
    retry_delay_max: Duration


class ReadOptions(TypedDict, total=False):
    start: Literal["earliest", "latest"] | datetime | Mapping[int, int]
    follow: bool
    partitions: Iterable[int]
    key: str
    where: str


class ConsumeOptions(TypedDict, total=False):
    start: Literal["earliest", "latest"] | datetime
    concurrency: int
    attempts: int
    on_failure: Literal["stop", "skip"]
    dead_letter_topic: str
    key: str
    where: str
    session_timeout: Duration
    progress_timeout: Duration
    hooks: Sequence[Hook]


class GroupOptions(TypedDict, total=False):
    start: Literal["earliest", "latest"]
    attempts: int
    retry_delay_min: Duration
    retry_delay_max: Duration
    lost_leases: int
    keep_finished: Duration
    order_by_key: bool
    hold_keys: bool
    dead_letter_topic: str
    discard_expired: bool
    strict: bool
    paused: bool
    concurrency_max: int
    rate_max: int
    rate_period: Duration
    tenant_concurrency_max: int
    tenant_rate_max: int
    tenant_rate_period: Duration


class WorkOptions(GroupOptions, total=False):
    concurrency: int
    timeout: Duration
    lease: Duration
    blocked_max: Duration
    hooks: Sequence[Hook]


class BatchOptions(WorkOptions, total=False):
    batch_size: int
    batch_wait: Duration


class ScheduleOptions(TypedDict, total=False):
    cron: str
    time_zone: str
    every: Duration
    overlap: Literal["allow", "skip", "wait"]
    missed: Literal["recent", "skip", "last", "all"]
    key: str | bytes | None
    headers: Mapping[str, str | bytes] | Iterable[tuple[str, str | bytes]]
    priority: int
    tenant: str


def refuse(name: str, value: object, remedy: str) -> QuireError:
    return QuireError("INVALID_SETTING", f"{name} is {value!r}; {remedy}", {"setting": name})


def without_alias(hint: object) -> object:
    """Returns the type that a `type` statement names, or the hint itself."""
    return without_alias(hint.__value__) if isinstance(hint, TypeAliasType) else hint


def _classes(hint: object) -> tuple[type, ...]:
    hint = without_alias(hint)
    origin = get_origin(hint) or hint
    if origin is Union:
        return tuple(each for member in get_args(hint) for each in _classes(member) if each is not type(None))
    return (origin,) if isinstance(origin, type) else (str,)  # Every Literal is a string.


@cache
def _option_classes(declaration: type) -> dict[str, tuple[type, ...]]:
    return {name: _classes(hint) for name, hint in get_type_hints(declaration).items()}


def check_options(options: Mapping[str, object], declaration: type) -> None:
    """Compares the options with their TypedDict, because the errors of protobuf do not name the option."""
    known = _option_classes(declaration)
    for name, value in options.items():
        if (classes := known.get(name)) is None:
            raise TypeError(f"unexpected option {name!r}; the options are {', '.join(known)}")
        if value is None or type(value) in classes:
            continue
        is_number = isinstance(value, Integral) and (int in classes or float in classes)
        # True is an int, so `keep_finished=True` would mean one second.
        if isinstance(value, bool) or not (is_number or isinstance(value, classes)):
            # The value itself may be a secret.
            message = f"{name} has the type {type(value).__name__}; use {' or '.join(at.__name__ for at in classes)}"
            raise QuireError("INVALID_SETTING", message, {"setting": name})


def seconds(name: str, duration: Duration) -> float:
    number = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not isinstance(number, (int, float)) or not 0 <= number < 1e12:
        raise refuse(name, duration, "use a timedelta or a finite number of seconds, and no negative one")
    return number


@overload
def milliseconds(name: str, duration: Duration) -> int: ...
@overload
def milliseconds(name: str, duration: Duration | None) -> int | None: ...
def milliseconds(name: str, duration: Duration | None) -> int | None:
    return None if duration is None else math.ceil(round(seconds(name, duration) * 1000, 3))


def time_ms(name: str, time: datetime | None) -> int | None:
    if time is None:
        return None
    if not isinstance(time, datetime):
        raise refuse(name, time, "use a datetime")
    # 0 would mean that the time is not set.
    return max(1, round(time.timestamp() * 1000))


def in_range(name: str, number: int, low: int, high: int) -> int:
    if not isinstance(number, int) or not low <= number <= high:
        raise refuse(name, number, f"use a whole number from {low} to {high}")
    return number


def choice(name: str, given: str | None, choices: Sequence[str]) -> int:
    """Returns the position of the given choice. The first is the default."""
    if given is not None and given not in choices:
        raise refuse(name, given, f"use {' or '.join(map(json.dumps, choices))}")
    return 0 if given is None else choices.index(given)
