"""The settings and the counts of queue groups."""

from typing import NamedTuple

from . import _proto as pb
from ._connection import Connection
from ._options import GroupOptions, choice, milliseconds


class JobCounts(NamedTuple):
    """The jobs of a queue group. The last five numbers count since the group was created."""

    waiting: int
    delayed: int
    running: int
    retrying: int
    dead: int
    oldest_waiting: float
    """Seconds since the oldest waiting job is due."""
    unreported_partitions: int
    """Partitions without a leader, whose jobs are missing from all numbers."""
    done: int
    expired: int
    cancelled: int
    failed_attempts: int
    lost_leases: int


def configuration(topic: str, group: str, options: GroupOptions) -> pb.ConfigureQueueRequest:
    settings = pb.QueueSettings(
        failures_max=options.get("attempts"),
        retry_delay_ms_min=milliseconds("retry_delay_min", options.get("retry_delay_min")),
        retry_delay_ms_max=milliseconds("retry_delay_max", options.get("retry_delay_max")),
        lost_leases_max=options.get("lost_leases"),
        keep_finished_ms=milliseconds("keep_finished", options.get("keep_finished")),
        order_by_key=options.get("order_by_key"),
        hold_keys=options.get("hold_keys"),
        dead_letter_topic=options.get("dead_letter_topic"),
        discard_expired=options.get("discard_expired"),
        strict=options.get("strict"),
        paused=options.get("paused"),
        concurrency_max=options.get("concurrency_max"),
        rate_max=options.get("rate_max"),
        rate_period_ms=milliseconds("rate_period", options.get("rate_period")),
        tenant_concurrency_max=options.get("tenant_concurrency_max"),
        tenant_rate_max=options.get("tenant_rate_max"),
        tenant_rate_period_ms=milliseconds("tenant_rate_period", options.get("tenant_rate_period")),
    )
    from_latest = choice("start", options.get("start"), ("earliest", "latest")) == 1
    return pb.ConfigureQueueRequest(topic=topic, group=group, settings=settings, from_latest=from_latest)


async def configure(connection: Connection, request: pb.ConfigureQueueRequest) -> int:
    """Returns the id of the group."""
    return (await connection.call("QueueService/ConfigureQueue", request, pb.ConfigureQueueResponse)).queue.id


async def counts(connection: Connection, topic: str, group: str) -> JobCounts:
    request = pb.DescribeQueueRequest(topic=topic, group=group)
    status = (await connection.call("QueueService/DescribeQueue", request, pb.DescribeQueueResponse)).queue.status
    return JobCounts(
        waiting=status.waiting,
        delayed=status.delayed,
        running=status.running,
        retrying=status.retrying,
        dead=status.dead,
        oldest_waiting=status.oldest_waiting_ms / 1000,
        unreported_partitions=status.unreported_partitions,
        done=status.totals.done,
        expired=status.totals.expired,
        cancelled=status.totals.cancelled,
        failed_attempts=status.totals.failed_attempts,
        lost_leases=status.totals.lost_leases,
    )
