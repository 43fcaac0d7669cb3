"""The application of a Celery worker, and as a program its callers.

`produce` and the task `note` form a driver of survive.ts.
"""

import itertools
import os
import sys
import time

from celery import Celery, chord, signals
from kombu import Exchange, Queue

urls = os.environ["URLS"].split(",")
name = os.environ["QUEUE"]
os.makedirs("results", exist_ok=True)
backend = "rpc://" if os.environ["BACKEND"] == "rpc" else f"file://{os.getcwd()}/results"

app = Celery("celery_driver", broker=";".join(urls), backend=backend)
app.conf.update(
    task_queues=[
        Queue(name, Exchange(name, "topic"), name, queue_arguments={"x-queue-type": os.environ["QUEUE_TYPE"]})
    ],
    task_default_queue=name,
    task_default_exchange=name,
    task_default_exchange_type="topic",
    task_default_routing_key=name,
    task_acks_late=True,
    broker_transport_options={"confirm_publish": True},
    result_chord_retry_interval=0.1,
    worker_redirect_stdouts=False,
)


def say(*words):
    """Writes a line at once, because tasks run in several threads."""
    sys.stdout.write(" ".join(map(str, words)) + "\n")


signals.worker_ready.connect(lambda **_: say("started"), weak=False)


@app.task(name="note", bind=True, ignore_result=True)
def note(self, number):
    say("read", number, int(self.request.delivery_info["redelivered"]))


@app.task(name="add")
def add(a, b):
    return a + b


@app.task(name="total")
def total(numbers):
    return sum(numbers)


@app.task(name="now")
def now():
    return time.time()


@app.task(name="flaky", bind=True)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=1)
    return self.request.retries


def produce():
    numbers = itertools.count()
    for url in itertools.cycle(urls):
        try:
            with app.connection_for_write(url) as connection:
                connection.ensure_connection(max_retries=0)
                for number in numbers:
                    note.apply_async([number], connection=connection, retry=False)
                    say("acked", number)
                    time.sleep(0.01)
        except Exception as error:
            print(repr(error), file=sys.stderr)
            time.sleep(0.05)


def features():
    say("result", add.delay(2, 3).get())
    say("retries", flaky.delay().get())
    start = time.time()
    say("waited", now.apply_async(countdown=3).get() - start >= 2)
    say("pongs", len(app.control.ping(timeout=60, limit=1)))


def sum_in_chord():
    say("sum", chord(add.s(number, number) for number in range(10))(total.s()).get(interval=0.1))


if __name__ == "__main__":
    {"produce": produce, "features": features, "chord": sum_in_chord}[sys.argv[1]]()
