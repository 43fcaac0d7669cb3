"""The commands of pipeline.ts for confluent-kafka.

Any error that the library does not call retriable or abortable ends the program.
"""

import itertools
import json
import os
import signal
import sys
import threading
import traceback

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer

# `Consumer.committed` passes these errors on without calling them retriable.
COORDINATOR_CHANGES = (
    KafkaError.NOT_COORDINATOR,
    KafkaError.COORDINATOR_NOT_AVAILABLE,
    KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
    KafkaError._TRANSPORT,
)
command, task = sys.argv[1], json.loads(sys.argv[2])
common = {"bootstrap.servers": task["brokers"], "reconnect.backoff.max.ms": 500, **task.get("settings", {})}
stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())


def say(*words):
    print(*words, flush=True)


def say_record(event, error, message):
    if error is not None:
        raise KafkaException(error)
    say(event, message.partition(), message.offset(), message.value().decode())


def produce():
    settings = {**common, "enable.idempotence": True, "batch.num.messages": 5}
    producers = itertools.cycle([Producer({**settings, "compression.type": name}) for name in task["compressions"]])
    numbers = itertools.count()
    while not stopping.wait(0.02):
        producer = next(producers)
        for number in itertools.islice(numbers, 30):
            producer.produce(
                task["topic"],
                str(number),
                task["key"],
                number % 3,
                on_delivery=lambda *result: say_record("acked", *result),
            )
        producer.flush()


def new_consumer(settings):
    return Consumer({**common, "group.id": task["group"], "auto.offset.reset": "earliest", **settings})


def consume():
    consumer = new_consumer({"auto.commit.interval.ms": 1000})
    owned = set()

    def change(operation):
        def changed(_, partitions):
            operation(partition.partition for partition in partitions)
            say("assigned", *owned)

        return changed

    consumer.subscribe([task["topic"]], on_assign=change(owned.update), on_revoke=change(owned.difference_update))
    while not stopping.is_set():
        for message in consumer.consume(100, 0.1):
            say_record("read", message.error(), message)
    consumer.close()


def retry(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            if not failure.args[0].retriable() and failure.args[0].code() not in COORDINATOR_CHANGES:
                raise


def copy():
    consumer = new_consumer({"enable.auto.commit": False})
    consumer.subscribe([task["topic"]])
    # librdkafka can wait for a dead group coordinator until another connection changes its state (its issue 5511).
    producer = Producer({**common, "transactional.id": task["group"], "connections.max.idle.ms": 5000})
    retry(producer.init_transactions)
    attempts = itertools.count(1)
    while not stopping.is_set():
        messages = consumer.consume(1000, 0.1)
        if not messages:
            continue
        try:
            producer.begin_transaction()
            for message in messages:
                producer.produce(task["output"], message.value(), message.key(), message.partition())
            retry(
                producer.send_offsets_to_transaction,
                consumer.position(consumer.assignment()),
                consumer.consumer_group_metadata(),
            )
            producer.flush()
            if next(attempts) % 3 != 0:
                retry(producer.commit_transaction)
                continue
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            say("retry", failure)
        retry(producer.abort_transaction)
        for partition in retry(consumer.committed, consumer.assignment()):
            if partition.offset < 0:
                partition.offset = OFFSET_BEGINNING
            consumer.seek(partition)
    consumer.close()


try:
    {"produce": produce, "consume": consume, "copy": copy}[command]()
except KafkaException:
    traceback.print_exc()
    # After an error in a delivery callback, the interpreter's normal shutdown can end with SIGSEGV.
    os._exit(1)
