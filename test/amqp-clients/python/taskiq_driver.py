"""A driver of application.ts.

The worker runs in this process, because the children of `taskiq worker` outlive a kill.
"""

import asyncio
import itertools
import sys
import time
from typing import Annotated

from taskiq import Context, SimpleRetryMiddleware, TaskiqDepends, TaskiqEvents
from taskiq.api import run_receiver_task
from taskiq_aio_pika import AioPikaBroker, Queue, QueueType

command, url = sys.argv[1:]
broker = AioPikaBroker(url, delay_queue=Queue(name="taskiq.delay")).with_middlewares(SimpleRetryMiddleware())
broker.add_event_handler(TaskiqEvents.WORKER_STARTUP, lambda _: print("started"))


@broker.task("note")
async def note(number):
    print("read", number)


@broker.task("add")
async def add(a, b):
    print("saw sum", a + b)


@broker.task("late")
async def late(sent):
    print("saw delayed", time.time() - sent >= 1)


@broker.task("flaky", retry_on_error=True)
async def flaky(context: Annotated[Context, TaskiqDepends()]):
    retries = int(context.message.labels.get("_retries", 0))
    if retries < 2:
        raise ValueError("the first attempts fail")
    print("saw retries", retries)


async def rank(queue, priorities):
    """Fills a queue that has no worker, and prints the order in which its tasks leave."""
    ranked = AioPikaBroker(url, task_queues=[queue])
    ranked.is_worker_process = True
    await ranked.startup()
    for priority in priorities:
        await note.kicker().with_broker(ranked).with_labels(priority=priority).kiq(priority)
    order = []
    messages = ranked.listen()
    for _ in priorities:
        message = await anext(messages)
        order += ranked.formatter.loads(message.data).args
        await message.ack()
    print("saw priorities", queue.type.value, order)
    await messages.aclose()
    await ranked.shutdown()


async def serve():
    await run_receiver_task(broker, run_startup=True)


async def call():
    await broker.startup()
    await add.kiq(2, 3)
    await late.kicker().with_labels(delay=1).kiq(time.time())
    await flaky.kiq()
    await broker.shutdown()
    await rank(Queue(name="ranked.classic", type=QueueType.CLASSIC, max_priority=20), [1, 12, 0, 20, 11])
    await rank(Queue(name="ranked.quorum"), [1, 9, 3, 8])


async def produce():
    await broker.startup()
    for number in itertools.count():
        try:
            await note.kiq(number)
            print("acked", number)
        except Exception as error:
            print(repr(error.__cause__), file=sys.stderr)
            await asyncio.sleep(0.2)
        await asyncio.sleep(0.02)


asyncio.run({"serve": serve, "call": call, "produce": produce}[command]())
