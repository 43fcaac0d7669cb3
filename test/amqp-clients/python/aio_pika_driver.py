"""A driver of survive.ts."""

import asyncio
import itertools
import sys

import aio_pika

command, urls, name = sys.argv[1:]
numbers = itertools.count()


async def produce(channel, queue):
    exchange = await channel.declare_exchange("shop", "topic", durable=True)
    await queue.bind(exchange, "order.#")

    async def publish(number):
        await exchange.publish(aio_pika.Message(str(number).encode(), delivery_mode=2), "order.eu.placed")
        print("acked", number)

    while True:
        await asyncio.gather(asyncio.sleep(0.02), *[publish(next(numbers)) for _ in range(10)])


async def consume(channel, queue):
    async def handle(message):
        print("read", message.body.decode(), int(message.redelivered))
        await message.ack()

    await channel.set_qos(prefetch_count=20)
    await queue.consume(handle)
    while not channel.is_closed:
        await asyncio.sleep(0.05)


async def main():
    for url in itertools.cycle(urls.split(",")):
        try:
            async with await aio_pika.connect(url) as connection:
                print("connected")
                channel = await connection.channel()
                await (produce if command == "produce" else consume)(
                    channel, await channel.declare_queue(name, durable=True)
                )
        # The library cancels the calls that wait when their connection is lost.
        except (*aio_pika.exceptions.CONNECTION_EXCEPTIONS, asyncio.CancelledError) as error:
            print(repr(error), file=sys.stderr)
        await asyncio.sleep(0.05)


asyncio.run(main())
