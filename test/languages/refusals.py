"""Meets every refusal of a secured cluster with nothing but generated stubs.

The argument is a JSON file with the brokers, the certificates and the forbidden requests.
"""

import base64
import json
import pathlib
import queue
import sys
import time

import grpc
from google.protobuf import json_format, message_factory
from google.rpc import error_details_pb2
from grpc_status import rpc_status
from quire.v1 import (
    admin_pb2,
    amqp_pb2,
    backup_pb2,
    cluster_pb2,
    connection_pb2,
    copy_pb2,
    fetch_pb2,
    group_pb2,
    mqtt_pb2,
    operations_pb2,
    produce_pb2,
    queue_pb2,
    security_pb2,
    statistics_pb2,
    transaction_pb2,
)

given = json.loads(pathlib.Path(sys.argv[1]).read_text())
MODULES = [
    admin_pb2,
    amqp_pb2,
    backup_pb2,
    cluster_pb2,
    connection_pb2,
    copy_pb2,
    fetch_pb2,
    group_pb2,
    mqtt_pb2,
    operations_pb2,
    produce_pb2,
    queue_pb2,
    security_pb2,
    statistics_pb2,
    transaction_pb2,
]
METHODS = {
    f"{service.name}.{method.name}": method
    for module in MODULES
    for service in module.DESCRIPTOR.services_by_name.values()
    for method in service.methods
}


def read(path):
    return pathlib.Path(path).read_bytes()


def channel(address, files=None):
    own = (read(files["keyFile"]), read(files["certFile"])) if files else ()
    return grpc.secure_channel(address, grpc.ssl_channel_credentials(read(given["caFile"]), *own))


def request_of(name, fields):
    return json_format.ParseDict(fields, message_factory.GetMessageClass(METHODS[name].input_type)())


def call(over, name, request, authorization=None):
    """Calls a unary method with a request's fields, or opens a bidirectional stream with an iterator of requests."""
    method = METHODS[name]
    path = f"/{method.containing_service.full_name}/{method.name}"
    codecs = (
        lambda message: message.SerializeToString(),
        message_factory.GetMessageClass(method.output_type).FromString,
    )
    metadata = [("authorization", authorization)] if authorization else []
    if isinstance(request, dict):
        return over.unary_unary(path, *codecs)(request_of(name, request), metadata=metadata, timeout=60)
    return over.stream_stream(path, *codecs)(request, metadata=metadata, timeout=60)


def reason_in(status):
    info = error_details_pb2.ErrorInfo()
    for detail in status.details:
        detail.Unpack(info)
    return info.reason


def refusal(run, *arguments):
    try:
        run(*arguments)
    except grpc.RpcError as error:
        status = rpc_status.from_call(error)
        return reason_in(status) if status else error.code().name
    return "no refusal"


def expect(actual, expected, what):
    assert actual == expected, f"{what}: {actual}, not {expected}"


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def caller(over, authorization=None):
    return call(over, "SecurityService.GetCaller", {}, authorization).user


def change(method, **fields):
    return call(admin, f"SecurityService.{method}", fields)


admin = channel(given["brokers"][0], given["admin"])
plain = [channel(address) for address in given["brokers"]]
call(admin, "AdminService.CreateTopic", {"topic": {"name": "shop", "partitions": 3}})
call(admin, "QueueService.ConfigureQueue", {"topic": "shop", "group": "mailer"})
change("SetUser", name="python", password="pässword: long")
token = change("CreateToken", user="python")
bearer = f"Bearer {token.secret}"
expired = change("CreateToken", user="python", lifetimeMs=1)

for address, over in zip(given["brokers"], plain, strict=True):
    expect([caller(over, basic("python", "pässword: long")), caller(over, bearer)], ["python", "python"], "logins")
    for authorization, reason in [
        (None, "CREDENTIALS_REQUIRED"),
        (basic("python", "a wrong password"), "CREDENTIALS_REFUSED"),
        (basic("nobody", "a wrong password"), "CREDENTIALS_REFUSED"),
        (bearer[:-4] + "AAAA", "CREDENTIALS_REFUSED"),
        ("Bearer not.a.jwt", "CREDENTIALS_REFUSED"),
        (f"Bearer {expired.secret}", "CREDENTIALS_EXPIRED"),
    ]:
        expect(refusal(caller, over, authorization), reason, authorization)
    stranger = channel(address, given["stranger"])
    expect(refusal(caller, stranger), "CREDENTIALS_REFUSED", "the certificate of a user that is not stored")
    without_tls = refusal(caller, grpc.insecure_channel(address), bearer)
    assert without_tls in ["ENCRYPTION_REQUIRED", "UNAVAILABLE"], "a call without TLS"
    for name, request in given["forbidden"]:
        expect(refusal(call, over, name, request, bearer), "PERMISSION_DENIED", name)

rules = [
    {"principal": "user:python", "operation": "read", "resource": resource, "name": "*"}
    for resource in ["topic", "group"]
]
change("ChangeRules", add=rules)
leader = call(admin, "AdminService.GetTopic", {"name": "shop"}).topic.partition_states[0].leader_node_id
over = plain[leader - 1]
# A refused call makes the broker ask for the newest rules, so the streams below find them.
call(over, "FetchService.Fetch", {"topic": "shop"}, bearer)


def open_stream(name, first):
    requests = queue.Queue()
    requests.put(request_of(name, first))
    return call(over, name, iter(requests.get, None), bearer)


subscription = open_stream(
    "FetchService.Subscribe", {"add": {"subscriptionId": 1, "topic": "shop", "position": {"named": 1}}}
)
work = open_stream("QueueService.Work", {"open": {"queueId": 1, "workerId": "python"}, "ping": 1})
next(response for response in subscription if response.HasField("started"))
next(work)
began = time.monotonic()
change("ChangeRules", remove=rules)
expect(
    reason_in(next(response.end.error for response in subscription if response.HasField("end"))),
    "PERMISSION_DENIED",
    "a subscription",
)
expect(refusal(list, work), "PERMISSION_DENIED", "a worker")
change("DeleteToken", user="python", id=token.token.id)
expect(refusal(list, subscription), "CREDENTIALS_REFUSED", "a stream with a revoked token")
seconds = time.monotonic() - began
print(f"{len(given['forbidden'])} forbidden requests were refused by each broker; streams ended after {seconds:.2f} s")
