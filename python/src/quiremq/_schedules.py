"""Sets, lists and deletes the schedules of a topic."""

from datetime import UTC, datetime
from typing import NamedTuple

from . import _proto as pb
from ._connection import Connection
from ._encode import encode
from ._errors import QuireError
from ._options import ScheduleOptions, check_options, choice, milliseconds
from ._records import Serializer

# In the order of the protocol's numbers.
_OVERLAPS = ("allow", "skip", "wait")
_MISSED = ("recent", "skip", "last", "all")


class Schedule(NamedTuple):
    name: str
    cron: str | None
    time_zone: str | None
    every: float | None
    """In seconds."""
    overlap: str
    missed: str
    next_at: datetime | None
    problem: str | None
    """Why a broker cannot interpret the schedule."""


def request_of[V](
    topic: str, name: str, serializer: Serializer[V], value: V, options: ScheduleOptions
) -> pb.SetScheduleRequest:
    check_options(options, ScheduleOptions)
    record = encode(serializer, value, {"key": options.get("key"), "headers": options.get("headers") or ()}).record
    schedule = pb.Schedule(
        topic=topic,
        name=name,
        cron=options.get("cron"),
        time_zone=options.get("time_zone"),
        every_ms=milliseconds("every", options.get("every")),
        overlap=choice("overlap", options.get("overlap"), _OVERLAPS),
        missed=choice("missed", options.get("missed"), _MISSED),
        key=record.key if record.HasField("key") else None,
        value=record.value if record.HasField("value") else None,
        headers=record.headers,
        priority=options.get("priority"),
        tenant=options.get("tenant"),
    )
    return pb.SetScheduleRequest(schedule=schedule)


async def set_schedule(connection: Connection, request: pb.SetScheduleRequest) -> Schedule:
    return _described((await connection.call("QueueService/SetSchedule", request, pb.SetScheduleResponse)).schedule)


async def delete_schedule(connection: Connection, topic: str, name: str) -> bool:
    request = pb.DeleteScheduleRequest(topic=topic, name=name)
    try:
        await connection.call("QueueService/DeleteSchedule", request, pb.DeleteScheduleResponse)
    except QuireError as error:
        if error.reason != "SCHEDULE_NOT_FOUND":
            raise
        return False
    return True


async def list_schedules(connection: Connection, topic: str) -> list[Schedule]:
    request = pb.ListSchedulesRequest(topic=topic)
    schedules: list[Schedule] = []
    while True:
        page = await connection.call("QueueService/ListSchedules", request, pb.ListSchedulesResponse)
        schedules += map(_described, page.schedules)
        if not page.next_page_token:
            return schedules
        request.page_token = page.next_page_token


def _described(schedule: pb.Schedule) -> Schedule:
    return Schedule(
        name=schedule.name,
        cron=schedule.cron or None,
        time_zone=schedule.time_zone or None,
        every=schedule.every_ms / 1000 or None,
        overlap=_OVERLAPS[schedule.overlap],
        missed=_MISSED[schedule.missed],
        next_at=datetime.fromtimestamp(schedule.next_ms / 1000, UTC) if schedule.next_ms else None,
        problem=schedule.problem or None,
    )
