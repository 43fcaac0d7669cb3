"""Runs the records of the topic "greetings" as jobs, until none has come for two seconds.

The argument is a gRPC target.
"""

import sys

import grpc
from quire.v1 import queue_pb2, queue_pb2_grpc

# The pings detect a silent broker within 15 seconds. Without them, the channel would keep using it.
KEEPALIVE = [
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
]
queue = queue_pb2_grpc.QueueServiceStub(grpc.insecure_channel(sys.argv[1], KEEPALIVE))
while jobs := queue.Take(queue_pb2.TakeRequest(topic="greetings", group="greeters", max_wait_ms=2000), timeout=30).jobs:
    result = queue_pb2.JobResult(token=jobs[0].token)
    try:
        print(f"job {jobs[0].offset}, attempt {jobs[0].attempt}: {jobs[0].value.decode()}")
    except Exception as error:
        result.outcome, result.error = queue_pb2.OUTCOME_FAIL, str(error)
    queue.Settle(queue_pb2.SettleRequest(results=[result]), timeout=10)
