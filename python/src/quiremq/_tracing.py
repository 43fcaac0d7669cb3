"""OpenTelemetry spans, with the names and attributes of the TypeScript client. Imported only for `tracing=True`."""

from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager
from typing import Any

from opentelemetry import context, propagate, trace
from opentelemetry.trace import Link, Span, SpanKind, StatusCode

from . import _proto as pb
from ._encode import Outgoing
from ._errors import QuireError
from ._job import Job, Retry
from ._records import Record
from ._writer import Sent

HEADERS_MAX = 100
# The size of a record that a topic allows by default.
RECORD_BYTES = 1 << 20
LINKS_MAX = 128


class Tracing:
    """Creates nothing until the application has set a tracer provider."""

    def __init__(self) -> None:
        self._tracer = trace.get_tracer("quiremq", schema_url="https://opentelemetry.io/schemas/1.45.0")

    async def send(
        self, topic: str, records: list[Outgoing], write: Callable[[list[Outgoing]], Awaitable[list[Sent]]]
    ) -> list[Sent]:
        span = self._tracer.start_span(f"send {topic}", kind=SpanKind.PRODUCER, attributes=_attributes("send", topic))
        with _ending(span):
            carrier: dict[str, str] = {}
            propagate.inject(carrier, trace.set_span_in_context(span))
            headers = [pb.Header(key=name, value=value.encode()) for name, value in carrier.items()]
            sent = await write([_with_headers(record, headers) for record in records] if headers else records)
            span.set_attributes(_place(sent[0]) if len(sent) == 1 else {"messaging.batch.message_count": len(sent)})
            return sent

    @contextmanager
    def process(
        self, topic: str, group: str, member_id: str, argument: Record[Any] | tuple[Job[Any], ...]
    ) -> Generator[None]:
        """The hook around a handler. The span of a batch has links to its jobs' traces, but no parent."""
        attributes = _attributes("process", topic)
        attributes |= {"messaging.consumer.group.name": group, "messaging.client.id": member_id}
        if isinstance(argument, tuple):
            parent, senders = context.Context(), [_context_of(job) for job in argument[:LINKS_MAX]]
            attributes["messaging.batch.message_count"] = len(argument)
        else:
            parent = _context_of(argument)
            senders = [parent]
            attributes |= _place(argument)
            if isinstance(argument, Job):
                attributes["messaging.quire.attempt"] = argument.attempt
        linked = [trace.get_current_span(sender).get_span_context() for sender in senders]
        links = [Link(each) for each in linked if each.is_valid]
        span = self._tracer.start_span(f"process {topic}", parent, SpanKind.CONSUMER, attributes, links)
        token = context.attach(trace.set_span_in_context(span, parent))
        try:
            with _ending(span):
                yield
        finally:
            context.detach(token)


@contextmanager
def _ending(span: Span) -> Generator[None]:
    try:
        yield
    except Retry:
        raise
    except Exception as error:
        span.set_attribute("error.type", error.reason if isinstance(error, QuireError) else type(error).__name__)
        span.set_status(StatusCode.ERROR, str(error))
        span.record_exception(error)
        raise
    finally:
        span.end()


def _attributes(operation: str, topic: str) -> dict[str, str | int]:
    return {
        "messaging.system.name": "quire",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": topic,
    }


def _place(record: Sent | Record[Any]) -> dict[str, str | int]:
    return {"messaging.destination.partition.id": str(record.partition), "messaging.quire.offset": record.offset}


def _context_of(record: Record[Any]) -> context.Context:
    return propagate.extract({name: value.decode(errors="replace") for name, value in record.headers})


def _with_headers(outgoing: Outgoing, headers: list[pb.Header]) -> Outgoing:
    """Leaves a record unchanged that has its own context, or no room."""
    names = {header.key for header in headers}
    own = outgoing.record.headers
    if len(own) + len(headers) > HEADERS_MAX or any(header.key in names for header in own):
        return outgoing
    size = outgoing.size + sum(header.ByteSize() + 4 for header in headers)
    if size > RECORD_BYTES:
        return outgoing
    own.extend(headers)
    return outgoing._replace(size=size)
