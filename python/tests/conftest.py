"""One broker and one blocking client serve all tests that inject no faults."""

import itertools
from collections.abc import Iterator
from typing import Any

import pytest
from cluster import PATIENCE_SECONDS, Cluster

import quiremq

_numbers = itertools.count()


@pytest.fixture(scope="session")
def broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with Cluster(tmp_path_factory.mktemp("broker"), 1) as cluster:
        quiremq.connect(cluster.addresses, timeout=PATIENCE_SECONDS).close()
        yield cluster.addresses[0]


@pytest.fixture
def quire(broker: str) -> Iterator[quiremq.Client]:
    with quiremq.connect(broker, timeout=PATIENCE_SECONDS) as client:
        yield client


@pytest.fixture
def topic(quire: quiremq.Client) -> quiremq.Topic[Any]:
    made = quire.topic(f"topic-{next(_numbers)}")
    made.create(partitions=3)
    return made
