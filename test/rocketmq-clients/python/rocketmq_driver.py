"""Makes the calls of ../driver.ts with the official Python client."""

import asyncio
import itertools
import json
import logging
import os
import sys
import threading
from concurrent.futures import Future

import rocketmq
from rocketmq.grpc_protocol import FilterType
from rocketmq.v5.client.connection import RpcClient
from rocketmq.v5.util import Misc

# The client finds its own address by connecting a socket to a public one. These tests stay on loopback.
Misc.get_local_ip = staticmethod(lambda: "127.0.0.1")

objects = {}
refs = itertools.count(1)
output = threading.Lock()


class RouteError(logging.Handler):
    """The client starts even if QueryRoute fails, and only logs why.

    Clients start one after the other, so the last reason is the right one.
    """

    last = ""

    def emit(self, record):
        _, found, reason = record.getMessage().partition("query topic raise exception, ")
        if found:
            RouteError.last = reason


logging.getLogger("rocketmq-python-client").addHandler(RouteError())


def keep(value):
    ref = next(refs)
    objects[ref] = value
    return ref


def write(**line):
    with output:
        print(json.dumps(line))


def describe(message):
    return {
        "ref": keep(message),
        "id": message.message_id,
        "topic": message.topic,
        "body": message.body.decode("latin1"),
        "tag": message.tag or "",
        "keys": sorted(message.keys),
        "properties": message.properties,
        "messageGroup": message.message_group or "",
        "attempt": message.delivery_attempt,
    }


class Callbacks(rocketmq.MessageListener, rocketmq.TransactionChecker):
    def __init__(self, call):
        self.id = call["id"]

    def ask(self, message):
        verdict = Future()
        write(id=self.id, question=keep(verdict), message=describe(message))
        return verdict.result()

    def consume(self, message):
        return rocketmq.ConsumeResult[self.ask(message)]

    def check(self, message):
        return rocketmq.TransactionResolution.Value(
            self.ask(message).replace("UNKNOWN", "TRANSACTION_RESOLUTION_UNSPECIFIED")
        )


def create(call):
    key = call.get("key", {})
    configuration = rocketmq.ClientConfiguration(
        call["address"], rocketmq.Credentials(key.get("id"), key.get("secret"))
    )
    if call["op"] == "producer":
        return rocketmq.Producer(configuration, (call["topic"],), Callbacks(call))
    subscriptions = {
        call["topic"]: rocketmq.FilterExpression(call["filter"], FilterType.SQL if call.get("sql") else FilterType.TAG)
    }
    if call["op"] == "simple":
        return rocketmq.SimpleConsumer(configuration, call["group"], subscriptions, call["seconds"])
    return rocketmq.PushConsumer(configuration, call["group"], Callbacks(call), subscriptions)


def start(client):
    RouteError.last = ""
    # If the route arrives before the client waits for it, this thread opens the Telemetry stream, which needs a loop.
    asyncio.set_event_loop(RpcClient.get_channel_io_loop())
    client.startup()
    if reason := RouteError.last:
        client.shutdown()
        raise Exception(reason)
    return client


def send(producer, call):
    message = rocketmq.Message()
    message.topic = call["topic"]
    message.body = call["body"].encode("latin1")
    if "tag" in call:
        message.tag = call["tag"]
    message.keys.update(call.get("keys", []))
    for name, value in call.get("properties", {}).items():
        message.add_property(name, value)
    if "messageGroup" in call:
        message.message_group = call["messageGroup"]
    if "deliverAtMs" in call:
        message.delivery_timestamp = call["deliverAtMs"] // 1000
    transaction = producer.begin_transaction() if call.get("half") else None
    receipt = producer.send(message, transaction)
    return {"id": receipt.message_id, "recallHandle": receipt.recall_handle, "ref": keep(transaction)}


def perform(call):
    client, target = objects.get(call.get("client")), objects.get(call.get("ref"))
    match call["op"]:
        case "producer" | "simple" | "push":
            return keep(start(create(call)))
        case "send":
            return send(client, call)
        case "recall":
            return client.recall_message(call["topic"], call["recallHandle"])
        case "receive":
            return [describe(message) for message in client.receive(16, call["seconds"]) or []]
        case "commit":
            target.commit()
        case "rollback":
            target.rollback()
        case "ack":
            client.ack(target)
        case "hide":
            client.change_invisible_duration(target, call["seconds"])
        case "answer":
            target.set_result(call["verdict"])
        case "close":
            client.shutdown()
        case other:
            raise ValueError(other)
    return None


def serve(call):
    try:
        write(id=call["id"], result=perform(call))
    except Exception as error:
        write(id=call["id"], error=f"{type(error).__name__}: {error}")


for text in sys.stdin.buffer:
    threading.Thread(target=serve, args=(json.loads(text),)).start()
os._exit(0)
