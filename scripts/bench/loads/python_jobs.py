"""The Python worker of Quire or BullMQ: python_jobs.py SYSTEM ADDRESSES

For each line "JOBS CONCURRENCY KIND" of its input, it sends the jobs, starts a worker, and prints the seconds until
that worker has finished all of them and has closed. BullMQ has no other kind of handler than `async`.
"""

import asyncio
import itertools
import sys
import time

lazy from bullmq import Queue, Worker

# Only the library of the measured system is installed.
lazy import quiremq

VALUE = {"text": "x" * 89}
BULK = 1_000


async def quire(addresses):
    topic = (await quiremq.aio.connect(addresses, timeout=120)).topic("jobs")

    async def work(handler, concurrency):
        return await topic.work("workers", handler, concurrency=concurrency)

    return lambda jobs: topic.send_all([VALUE] * jobs), work


async def bullmq(address):
    options = {"connection": f"redis://{address}"}
    queue = Queue("jobs", options)

    def send(jobs):
        return queue.addBulk([{"name": "job", "data": VALUE, "opts": {"removeOnComplete": True}} for _ in range(jobs)])

    async def work(handler, concurrency):
        return Worker("jobs", handler, {**options, "concurrency": concurrency})

    return send, work


async def turn(send, work, jobs, concurrency, kind):
    for sent in range(0, jobs, BULK):
        await send(min(BULK, jobs - sent))
    loop, numbers, has_all = asyncio.get_running_loop(), itertools.count(1), asyncio.Event()

    def plain(job):
        assert job.value == VALUE
        if next(numbers) == jobs:
            loop.call_soon_threadsafe(has_all.set)

    async def awaiting(job, token=None):
        assert (job.data if token else job.value) == VALUE
        if next(numbers) == jobs:
            has_all.set()

    began = time.perf_counter()
    worker = await work(plain if kind == "plain" and sys.argv[1] == "quire" else awaiting, concurrency)
    await has_all.wait()
    await worker.close()
    return time.perf_counter() - began


async def main():
    send, work = await {"quire": quire, "bullmq": bullmq}[sys.argv[1]](sys.argv[2])
    while line := await asyncio.to_thread(sys.stdin.readline):
        jobs, concurrency, kind = line.split()
        print(await turn(send, work, int(jobs), int(concurrency), kind), flush=True)


asyncio.run(main())
