"""A driver of application.ts."""

import asyncio
import itertools
import sys
import uuid

from faststream import AckPolicy
from faststream.rabbit import ExchangeType, QueueType, RabbitBroker, RabbitExchange, RabbitQueue
from faststream.rabbit.annotations import RabbitMessage

command, url = sys.argv[1:]
broker = RabbitBroker(url)
topics = RabbitExchange("topics", ExchangeType.TOPIC)
headers = RabbitExchange("headers", ExchangeType.HEADERS)
fanout = RabbitExchange("fanout", ExchangeType.FANOUT)


def subscribe():
    @broker.subscriber("notes")
    async def note(number: int):
        print("read", number)

    @broker.subscriber("double")
    async def double(number: int):
        return number * 2

    @broker.subscriber(RabbitQueue("logs", routing_key="log.{level}"), topics)
    @broker.publisher("archive")
    async def log(text: str, message: RabbitMessage):
        return f"{message.path['level']} {text}"

    @broker.subscriber(RabbitQueue("archive", QueueType.QUORUM, durable=True))
    async def archive(text: str):
        print("saw forwarded", text)

    @broker.subscriber(RabbitQueue("reports", bind_arguments={"x-match": "all", "kind": "pdf", "pages": 2}), headers)
    async def report(text: str):
        print("saw headers", text)

    @broker.subscriber(RabbitQueue(f"own-{uuid.uuid4()}", exclusive=True, durable=False), fanout)
    @broker.subscriber(RabbitQueue("shared", auto_delete=True), fanout)
    async def announce(text: str):
        print("saw fanout", text)

    @broker.subscriber(
        RabbitQueue("risky", arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    )
    async def risky(_: str):
        raise ValueError("the handler fails")

    @broker.subscriber("dead")
    async def dead(text: str, message: RabbitMessage):
        print("saw dead letter", text, message.headers["x-first-death-reason"], message.headers["x-death"][0]["count"])

    @broker.subscriber(RabbitQueue("flaky", QueueType.QUORUM, durable=True), ack_policy=AckPolicy.NACK_ON_ERROR)
    async def flaky(text: str, message: RabbitMessage):
        if message.headers.get("x-delivery-count", 0) < 2:
            raise ValueError("the first attempts fail")
        print("saw third attempt", text)


async def serve():
    subscribe()
    await broker.start()
    print("started")
    await asyncio.Future()


async def call():
    async with broker:
        print("saw reply", await (await broker.request(21, "double")).decode())
        await broker.publish("disk", exchange=topics, routing_key="log.warn")
        for pages in (1, 2):
            await broker.publish(f"pages {pages}", exchange=headers, headers={"kind": "pdf", "pages": pages})
        await broker.publish("sale", exchange=fanout)
        await broker.publish("bomb", "risky")
        await broker.publish("book", "flaky")


async def produce():
    await broker.connect()
    for number in itertools.count():
        try:
            await broker.publish(number, "notes")
            print("acked", number)
        except Exception as error:
            print(repr(error), file=sys.stderr)
            await asyncio.sleep(0.2)
        await asyncio.sleep(0.02)


asyncio.run({"serve": serve, "call": call, "produce": produce}[command]())
