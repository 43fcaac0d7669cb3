"""Quire in Django. Add "quiremq.django" to INSTALLED_APPS, and declare queues in the module `jobs` of any app.

The setting QUIRE is a dict of the arguments of `quiremq.App`, in lower or upper case.
"""

from contextlib import AsyncExitStack
from typing import Any, Unpack

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django import db
from django.conf import settings
from django.db import close_old_connections, reset_queries, transaction

from .._app import App, Queue
from .._background import run
from .._blocking import Topic
from .._encode import encode
from .._options import SendOptions

__all__ = ["app", "connections", "send_on_commit"]


class _Connections:
    def __enter__(self) -> None:
        reset_queries()
        close_old_connections()

    def __exit__(self, *_: object) -> None:
        close_old_connections()

    # Like an async request, each async job gets its own thread for queries, and therefore its own connections.
    async def __aenter__(self) -> None:
        self._stack = AsyncExitStack()
        await self._stack.enter_async_context(ThreadSensitiveContext())
        self._stack.push_async_callback(sync_to_async(db.connections.close_all))

    async def __aexit__(self, *_: object) -> None:
        await self._stack.aclose()


def connections(_: object) -> _Connections:
    """The hook that treats a job like a request: it closes database connections that are broken or too old."""
    return _Connections()


def send_on_commit[V](
    target: Queue[V, Any] | Topic[V], value: V, *, using: str | None = None, **options: Unpack[SendOptions]
) -> None:
    """Sends the value when the current transaction commits, or at once if there is none. A rollback sends nothing.

    An invalid value raises now. The job is lost if the process dies or the send fails after the commit.
    """
    if not isinstance(target, (Queue, Topic)):
        raise TypeError(f"send_on_commit got {target!r}; pass a function that has @app.queue, or a topic")
    records = [encode(target._serializer, value, options)]
    write = target._write if isinstance(target, Queue) else target._topic._write
    transaction.on_commit(lambda: run(write(records)), using=using)


app = App(**{name.lower(): value for name, value in getattr(settings, "QUIRE", {}).items()})
app.hooks.insert(0, connections)
