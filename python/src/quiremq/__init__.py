"""The Python client of Quire. `quiremq.connect` returns a blocking client; `quiremq.aio.connect` is for asyncio."""

from . import aio
from ._blocking import Client, Consumer, Topic, Worker, connect
from ._consumer import HandlerFailure
from ._errors import QuireError
from ._job import DeadLetter, Job, Retry
from ._options import SendOptions, Tls
from ._records import BYTES, JSON, TEXT, Record, Serializer
from ._writer import Sent

__all__ = [
    "BYTES",
    "JSON",
    "TEXT",
    "Client",
    "Consumer",
    "DeadLetter",
    "HandlerFailure",
    "Job",
    "QuireError",
    "Record",
    "Retry",
    "SendOptions",
    "Sent",
    "Serializer",
    "Tls",
    "Topic",
    "Worker",
    "aio",
    "connect",
]
