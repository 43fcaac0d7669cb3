"""Sends, follows and works on streams. The argument is the address of any broker, or of a load balancer."""

import queue
import sys
import time

import grpc
from quire.v1 import (
    admin_pb2,
    admin_pb2_grpc,
    fetch_pb2,
    fetch_pb2_grpc,
    produce_pb2,
    produce_pb2_grpc,
    queue_pb2,
    queue_pb2_grpc,
    records_pb2,
)

TOPIC, COUNT = f"orders-{time.time_ns()}", 100
# The pings detect a silent broker within 15 seconds. Without them, a stream would wait for it forever.
KEEPALIVE = [
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
]
channel = grpc.insecure_channel(sys.argv[1], KEEPALIVE)


def send():
    """Sends without waiting for the responses, which come in the order of the requests."""
    records = (
        produce_pb2.AppendRecord(key=f"{'eu' if n % 10 == 0 else 'us'}.{n}".encode(), value=b"a teapot")
        for n in range(COUNT)
    )
    requests = (produce_pb2.SendRequest(topic=TOPIC, records=[record]) for record in records)
    for response in produce_pb2_grpc.ProduceServiceStub(channel).Send(requests):
        if response.HasField("error"):
            raise RuntimeError(response.error.message)
    print(f"sent {COUNT} records")


def follow(request):
    """Yields the records of all partitions.

    If the broker fails, continues on another one, without a gap or a repetition.
    """
    while True:
        try:
            for response in fetch_pb2_grpc.FetchServiceStub(channel).Follow(request, wait_for_ready=True):
                yield from response.records
                request.topic_id = response.topic_id
                request.offsets.update(response.offsets)
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE:
                raise
            time.sleep(0.1)


def work():
    """Runs jobs until COUNT are confirmed as done. The broker renews the leases meanwhile."""
    requests, done = queue.SimpleQueue(), 0
    requests.put(queue_pb2.StreamJobsRequest(open=queue_pb2.StreamJobsOpen(topic=TOPIC, group="packers"), max_jobs=10))
    for response in queue_pb2_grpc.QueueServiceStub(channel).StreamJobs(iter(requests.get, None)):
        for job in response.jobs:  # do the work here; a failed job gets OUTCOME_FAIL
            requests.put(queue_pb2.StreamJobsRequest(results=[queue_pb2.JobResult(token=job.token)]))
        done += sum(not verdict.HasField("error") for verdict in response.verdicts)
        if response.verdicts and done == COUNT:
            requests.put(queue_pb2.StreamJobsRequest(leave=True))
    requests.put(None)
    print(f"finished {done} jobs")


admin_pb2_grpc.AdminServiceStub(channel).CreateTopic(
    admin_pb2.CreateTopicRequest(topic=admin_pb2.Topic(name=TOPIC, partitions=6)), timeout=30
)
send()
start = records_pb2.Position(named=records_pb2.NAMED_POSITION_EARLIEST)
european = follow(fetch_pb2.FollowRequest(topic=TOPIC, start=start, filter=records_pb2.Filter(key="eu.*")))
print("followed", *sorted(next(european).key.decode() for _ in range(COUNT // 10)))
work()
