"""Writes a record and reads it back.

The argument is a gRPC target, which can contain the addresses of several brokers.
"""

import sys

import grpc
from google.rpc import error_details_pb2
from grpc_status import rpc_status
from quire.v1 import admin_pb2, admin_pb2_grpc, fetch_pb2, fetch_pb2_grpc, produce_pb2, produce_pb2_grpc, records_pb2

# The pings detect a silent broker within 15 seconds. Without them, the channel would keep using it.
KEEPALIVE = [
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
]


def info_of(error: grpc.RpcError) -> error_details_pb2.ErrorInfo:
    """Returns the reason of an error and the values involved. The result is empty if no broker answered."""
    info = error_details_pb2.ErrorInfo()
    status = rpc_status.from_call(error)
    for detail in status.details if status else []:
        detail.Unpack(info)
    return info


# The channel uses the first broker that it can reach. If that broker fails, it uses the next one.
with grpc.insecure_channel(sys.argv[1], KEEPALIVE) as channel:
    admin = admin_pb2_grpc.AdminServiceStub(channel)
    producer = produce_pb2_grpc.ProduceServiceStub(channel)
    consumer = fetch_pb2_grpc.FetchServiceStub(channel)

    try:
        admin.CreateTopic(admin_pb2.CreateTopicRequest(topic=admin_pb2.Topic(name="greetings")), timeout=30)
    except grpc.RpcError as error:
        info = info_of(error)
        if info.reason != "TOPIC_ALREADY_EXISTS":
            raise
        print(f"{info.reason}: {info.metadata['topic']}")

    record = produce_pb2.AppendRecord(key=b"python", value=b"hello")
    written = producer.Append(produce_pb2.AppendRequest(topic="greetings", records=[record]), timeout=10).records[0]
    place = f"partition {written.partition}, offset {written.offset}"
    print(f"written: {place}, on disk on {written.replicas_on_disk} brokers")

    request = fetch_pb2.FetchRequest(topic="greetings", partition=written.partition, offset=written.offset)
    for batch in consumer.Fetch(request, timeout=10).batches:
        for offset, record in enumerate(records_pb2.Records.FromString(batch.records).records, batch.base_offset):
            if offset >= request.offset:  # the first batch may begin before the requested offset
                print(f"read: offset {offset}, {record.key.decode()}: {record.value.decode()}")
