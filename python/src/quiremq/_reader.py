"""Reads a topic through Follow streams. Each stream resumes at the offsets of the one before."""

from collections.abc import AsyncGenerator, AsyncIterator, Iterable, Mapping
from contextlib import aclosing
from datetime import datetime
from itertools import islice

from . import _proto as pb
from ._connection import Connection
from ._errors import QuireError, from_status, transient
from ._options import refuse, time_ms

QUERIES_MAX = 1_000


def position_of(start: object) -> pb.Position:
    if isinstance(start, datetime):
        return pb.Position(timestamp_ms=time_ms("start", start))
    if start not in ("earliest", "latest"):
        raise refuse("start", start, 'use "earliest", "latest" or a datetime')
    return pb.Position(named=pb.NAMED_POSITION_LATEST if start == "latest" else pb.NAMED_POSITION_EARLIEST)


def filter_of(key: str, where: str) -> pb.Filter | None:
    return pb.Filter(key=key, where=where) if key or where else None


async def end_offsets(connection: Connection, topic: str, partitions: Iterable[int] = ()) -> dict[int, int]:
    retries, latest = connection.retries(), position_of("latest")
    if not partitions:
        named = pb.GetTopicRequest(name=topic, confirmed=True)
        partitions = range(
            (await connection.call("AdminService/GetTopic", named, pb.GetTopicResponse)).topic.partitions
        )
    ends = dict.fromkeys(partitions, -1)
    while missing := list(islice((partition for partition, end in ends.items() if end < 0), QUERIES_MAX)):
        queries = [pb.OffsetQuery(topic=topic, partition=partition, position=latest) for partition in missing]
        request = pb.ListOffsetsRequest(queries=queries)
        answers = (await connection.call("FetchService/ListOffsets", request, pb.ListOffsetsResponse, retries)).answers
        ends.update((at, each.offset) for at, each in zip(missing, answers, strict=True) if not each.HasField("error"))
        if errors := [from_status(each.error) for each in answers if each.HasField("error")]:
            await retries.pause(errors[0])
    return ends


async def _only(request: pb.FollowRequest) -> AsyncIterator[pb.FollowRequest]:
    yield request


async def read_batches(
    connection: Connection,
    topic: str,
    *,
    start: str | datetime | Mapping[int, int] = "earliest",
    follow: bool = True,
    partitions: Iterable[int] = (),
    key: str = "",
    where: str = "",
) -> AsyncGenerator[list[pb.FollowedRecord]]:
    request = pb.FollowRequest(
        topic=topic,
        partitions=partitions,
        start=position_of("earliest" if isinstance(start, Mapping) else start),
        offsets=start if isinstance(start, Mapping) else None,
        filter=filter_of(key, where),
    )
    ends = None if follow else await end_offsets(connection, topic, list(request.partitions))
    # A time leads to a batch, whose first records may be older.
    start_ms, begun = request.start.timestamp_ms, set[int]()
    retries = connection.retries()
    while True:
        try:
            async with aclosing(connection.stream("FetchService/Follow", _only(request), pb.FollowResponse)) as stream:
                async for response in stream:
                    retries.note_progress()
                    request.topic_id = response.topic_id
                    request.offsets.update(response.offsets)
                    records = list(response.records)
                    if start_ms:
                        records = [record for record in records if _has_begun(record, start_ms, begun)]
                    if ends is not None:
                        records = [record for record in records if record.offset < ends.get(record.partition, 0)]
                    if records:
                        yield records
                    if ends is not None and all(request.offsets.get(at, -1) >= end for at, end in ends.items()):
                        return
            raise transient("BROKER_UNREACHABLE", "the broker has ended the stream")
        except QuireError as error:
            await retries.pause(error)


def _has_begun(record: pb.FollowedRecord, start_ms: int, begun: set[int]) -> bool:
    if record.timestamp_ms >= start_ms:
        begun.add(record.partition)
    return record.partition in begun
