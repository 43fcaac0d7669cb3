"""A driver of survive.ts."""

import itertools
import sys
import time

import pika

command, urls, queue = sys.argv[1:]
numbers = itertools.count()


def produce(channel):
    channel.confirm_delivery()
    for number in numbers:
        channel.basic_publish("", queue, str(number), pika.BasicProperties(delivery_mode=2), mandatory=True)
        print("acked", number)
        time.sleep(0.005)


def consume(channel):
    channel.basic_qos(prefetch_count=20)
    for method, _, body in channel.consume(queue):
        print("read", body.decode(), int(method.redelivered))
        channel.basic_ack(method.delivery_tag)


for url in itertools.cycle(urls.split(",")):
    try:
        channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
        print("connected")
        channel.queue_declare(queue, durable=True)
        (produce if command == "produce" else consume)(channel)
    except pika.exceptions.AMQPConnectionError as error:
        print(repr(error), file=sys.stderr)
        time.sleep(0.05)
