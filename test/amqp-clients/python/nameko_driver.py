"""A driver of application.ts: two instances of one nameko service, and one of another."""

# The patch must precede the other imports.
# ruff: noqa: E402
import eventlet

eventlet.monkey_patch()

import itertools
import sys
import time
import uuid

from kombu import Exchange, Queue
from nameko.containers import ServiceContainer
from nameko.events import BROADCAST, SINGLETON, EventDispatcher, event_handler
from nameko.exceptions import RemoteError, UnknownService
from nameko.messaging import Publisher, consume
from nameko.rpc import RpcProxy, rpc
from nameko.standalone.events import event_dispatcher
from nameko.standalone.rpc import ClusterRpcProxy
from nameko.timer import timer

command, url = sys.argv[1:]
config = {"AMQP_URI": url}
ticks = Exchange("ticks")
due_ticks = []
failed_once = set()
listeners = {}


class Shop:
    name = "shop"
    billing = RpcProxy("billing")
    dispatch = EventDispatcher()
    publish = Publisher(exchange=ticks)

    @rpc
    def order(self, item):
        for kind in ("pooled", "single", "broadcast", "flaky"):
            self.dispatch(kind, item)
        due_ticks.append(item)
        return self.billing.price(item)

    @rpc
    def fail(self):
        raise ValueError("sold out")

    @rpc
    def count_listeners(self, key):
        self.dispatch("ping", key)
        return len(listeners.get(key, ()))

    @timer(interval=0.2)
    def tick(self):
        while due_ticks:
            self.publish(due_ticks.pop())

    @event_handler("shop", "pooled")
    def pooled(self, item):
        print("saw pooled in shop", item)

    @event_handler("shop", "single", handler_type=SINGLETON)
    def single(self, item):
        print("saw singleton", item)


class Billing:
    name = "billing"

    @rpc
    def price(self, item):
        return len(item)

    @event_handler("shop", "pooled")
    def pooled(self, item):
        print("saw pooled in billing", item)

    @event_handler("shop", "single", handler_type=SINGLETON)
    def single(self, item):
        print("saw singleton", item)

    @event_handler("shop", "broadcast", handler_type=BROADCAST, reliable_delivery=False)
    def broadcast(self, item):
        print("saw broadcast", item)

    @event_handler("shop", "flaky", requeue_on_error=True)
    def flaky(self, item):
        failed_once.symmetric_difference_update({item})
        if item in failed_once:
            raise ValueError("the first attempt fails")
        print("saw requeued", item)

    @consume(Queue("ticks", ticks))
    def ticked(self, item):
        print("saw timer", item)

    @event_handler("shop", "note")
    def note(self, number):
        print("read", number)


def billing_instance(number):
    class Instance(Billing):
        @event_handler("shop", "ping", handler_type=BROADCAST, reliable_delivery=False)
        def ping(self, key):
            listeners.setdefault(key, set()).add(number)

    return Instance


def serve():
    containers = [ServiceContainer(service, config) for service in (Shop, billing_instance(1), billing_instance(2))]
    for container in containers:
        container.start()
    print("started")
    containers[0].wait()


def call():
    with ClusterRpcProxy(config) as cluster:
        # Each instance reconnects by itself, and misses broadcasts until then.
        key = uuid.uuid4().hex
        while cluster.shop.count_listeners(key) < 2:
            time.sleep(0.1)
        print("saw nested call", cluster.shop.order("book"))
        replies = [cluster.billing.price.call_async(item) for item in ("a", "bb", "ccc")]
        print("saw parallel calls", [reply.result() for reply in replies])
        for method in (cluster.shop.fail, cluster.nobody.anything):
            try:
                method()
            except (RemoteError, UnknownService) as error:
                print("saw", type(error).__name__, error)


def produce():
    """A message counts if both an event and a call succeed."""
    dispatch = event_dispatcher(config)
    numbers = itertools.count()
    while True:
        try:
            with ClusterRpcProxy(config, timeout=10) as cluster:
                for number in numbers:
                    dispatch("shop", "note", number)
                    cluster.billing.price("book")
                    print("acked", number)
                    time.sleep(0.02)
        except Exception as error:
            print(repr(error), file=sys.stderr)
            time.sleep(0.1)


{"serve": serve, "call": call, "produce": produce}[command]()
