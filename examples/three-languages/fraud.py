"""The fraud check: passes an order on to the shipping service, or refuses it."""

import os
from typing import Any

import quiremq

quire = quiremq.connect(os.environ.get("QUIRE_BROKERS", "localhost:9701"))


def check(job: quiremq.Job[dict[str, Any]]) -> None:
    order = job.value
    if order["euros"] <= 1000:
        print(f"Python:     {order['euros']} euros look fine")
        # A job can run twice. With a job id, the shipping service skips the second copy of its order.
        quire.topic("store.approved").send(order, key=job.key, job_id=order["id"])
    else:
        print(f"Python:     {order['euros']} euros look suspicious")
        quire.topic("store.outcomes").send({"id": order["id"], "text": "refused"}, key=job.key)


quire.topic("store.orders").work("fraud", check)
quire.run()
