"""Shouts the next record of the topic "greetings" into the topic "shouts", exactly once.

The argument is a gRPC target.
"""

import sys

import grpc
from quire.v1 import (
    admin_pb2,
    admin_pb2_grpc,
    produce_pb2,
    queue_pb2,
    queue_pb2_grpc,
    transaction_pb2,
    transaction_pb2_grpc,
)

channel = grpc.insecure_channel(sys.argv[1])
admin_pb2_grpc.AdminServiceStub(channel).CreateTopic(
    admin_pb2.CreateTopicRequest(topic=admin_pb2.Topic(name="shouts")), timeout=30
)
take = queue_pb2.TakeRequest(topic="greetings", group="shouters", max_wait_ms=10_000)
[job] = queue_pb2_grpc.QueueServiceStub(channel).Take(take, timeout=30).jobs

# The record is written if and only if the job is done.
request = transaction_pb2.TransactRequest(
    topics=[transaction_pb2.TopicRecords(topic="shouts", records=[produce_pb2.AppendRecord(value=job.value.upper())])],
    progress=transaction_pb2.Progress(job_tokens=[job.token]),
)
[record] = transaction_pb2_grpc.TransactionServiceStub(channel).Transact(request, timeout=10).records
print(f"committed {job.value.upper().decode()} at offset {record.offset}")
