"""The fraud check: passes an order on to the shipping service, or refuses it."""

import json
import os

import grpc
from quire.v1 import produce_pb2, queue_pb2, queue_pb2_grpc, transaction_pb2, transaction_pb2_grpc

# Any broker accepts these calls. proto/README.md shows a channel to several brokers, and which errors to retry.
channel = grpc.insecure_channel(os.environ.get("QUIRE_BROKERS", "localhost:9701").split(",")[0])
queue = queue_pb2_grpc.QueueServiceStub(channel)
transactions = transaction_pb2_grpc.TransactionServiceStub(channel)

while True:
    for job in queue.Take(queue_pb2.TakeRequest(topic="store.orders", group="fraud", max_wait_ms=10_000), timeout=30).jobs:
        order = json.loads(job.value)
        if order["euros"] <= 1000:
            print(f"Python:     {order['euros']} euros look fine")
            topic, value = "store.approved", order
        else:
            print(f"Python:     {order['euros']} euros look suspicious")
            topic, value = "store.outcomes", {"id": order["id"], "text": "refused"}

        # The record is written if and only if the job is done.
        record = produce_pb2.AppendRecord(key=job.key, value=json.dumps(value).encode())
        request = transaction_pb2.TransactRequest(
            topics=[transaction_pb2.TopicRecords(topic=topic, records=[record])],
            progress=transaction_pb2.Progress(job_tokens=[job.token]),
        )
        transactions.Transact(request, timeout=30)
