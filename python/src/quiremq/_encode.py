"""Turns the arguments of `send` into a record. The broker checks the ranges of the job options."""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from . import _proto as pb
from ._errors import QuireError
from ._options import SendOptions, check_options, in_range, milliseconds, time_ms
from ._records import Serializer

CHUNK_RECORDS = 5_000
CHUNK_BYTES = 4 << 20
# The largest record that a topic can allow, with room for its job options.
RECORD_BYTES_MAX = (17 << 20) + 1024
DELAY_MS_MAX = 366 * 86_400_000
_RECORD_OPTIONS = {"key", "headers", "partition", "timestamp_ms"}


class Outgoing(NamedTuple):
    record: pb.AppendRecord
    size: int
    partition: int | None
    routing_key: bytes | None


def _bytes(text: str | bytes) -> bytes:
    return text.encode() if isinstance(text, str) else text


def encode[V](serializer: Serializer[V], value: V, options: SendOptions) -> Outgoing:
    if options:
        check_options(options, SendOptions)
    key, partition = options.get("key"), options.get("partition")
    key = None if key is None else _bytes(key)
    record = pb.AppendRecord(key=key, value=serializer.serialize(value))
    # A retry must carry the same timestamp.
    timestamp_ms = options.get("timestamp_ms")
    record.timestamp_ms = time.time_ns() // 1_000_000 if timestamp_ms is None else timestamp_ms
    if headers := options.get("headers"):
        for name, content in headers.items() if isinstance(headers, Mapping) else headers:
            if not isinstance(name, str) or not isinstance(content, (str, bytes)):
                message = f"the header {name!r} is {content!r}; use a str as its name, and a str or bytes as its value"
                raise QuireError("INVALID_FIELD", message)
            record.headers.append(pb.Header(key=name, value=_bytes(content)))
    if not _RECORD_OPTIONS.issuperset(options):
        record.job.CopyFrom(_job_options(options))
        if key is None and record.job.job_id:
            key = record.job.job_id.encode()
    if partition is not None:
        in_range("partition", partition, 0, 9_999)
    if (size := record.ByteSize()) > RECORD_BYTES_MAX:
        message = f"the record is {size} bytes; no topic allows more than 17 MiB; send a reference to the value"
        raise QuireError("RECORD_TOO_LARGE", message, {"bytes": str(size)})
    return Outgoing(record, size, partition, key)


def _job_options(options: SendOptions) -> pb.JobOptions:
    debounce, delay = options.get("debounce"), options.get("delay")
    replaces = options.get("replace") or debounce is not None
    # Several options share the fields `id_mode` and `delay_ms`, so the broker could not say which one is wrong.
    if mode := "debounce" if debounce is not None else "replace" if replaces else options.get("unique") and "unique":
        if not options.get("job_id"):
            raise QuireError("INVALID_FIELD", f"{mode} is set without job_id; set both")
        if options.get("deduplicate"):
            raise QuireError("INVALID_FIELD", f"deduplicate and {mode} are both set; set one of them")
    if debounce is not None:
        in_range("debounce in milliseconds", milliseconds("debounce", debounce), 0, DELAY_MS_MAX)
        if other := next((name for name in ("delay", "deliver_at") if options.get(name) is not None), None):
            raise QuireError("INVALID_FIELD", f"debounce and {other} are both set; set one of them")
    if options.get("unique") and replaces:
        raise QuireError("INVALID_FIELD", "unique keeps the first job, and replace or debounce the last; set one")
    return pb.JobOptions(
        priority=options.get("priority"),
        delay_ms=milliseconds("delay", delay) if debounce is None else milliseconds("debounce", debounce),
        deliver_at_ms=time_ms("deliver_at", options.get("deliver_at")),
        expires_at_ms=time_ms("expires_at", options.get("expires_at")),
        job_id=options.get("job_id"),
        deduplicate_ms=milliseconds("deduplicate", options.get("deduplicate")),
        tenant=options.get("tenant"),
        id_mode=pb.JOB_ID_MODE_REPLACE if replaces else pb.JOB_ID_MODE_UNIQUE if options.get("unique") else None,
        failures_max=options.get("attempts"),
        retry_delay_ms_min=milliseconds("retry_delay_min", options.get("retry_delay_min")),
        retry_delay_ms_max=milliseconds("retry_delay_max", options.get("retry_delay_max")),
    )


def encode_chunks[V](
    serializer: Serializer[V], values: Iterable[V], options: Callable[[V], SendOptions] | None
) -> Iterator[list[Outgoing]]:
    if isinstance(values, (str, bytes, Mapping)):
        raise TypeError(f"send_all got a single {type(values).__name__}; pass a list of values, or call send")
    if options is not None and not callable(options):
        raise TypeError("send_all takes a function that returns the options, like `lambda value: {'priority': 5}`")
    chunk, size = [], 0
    for value in values:
        chunk.append(encode(serializer, value, options(value) if options else {}))
        size += chunk[-1].size
        if len(chunk) >= CHUNK_RECORDS or size >= CHUNK_BYTES:
            yield chunk
            chunk, size = [], 0
    if chunk:
        yield chunk
