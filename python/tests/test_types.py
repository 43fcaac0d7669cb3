"""The public types at run time, the annotations of handlers, and the optional libraries."""

import inspect
import pickle
import subprocess
import sys
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING, Any, assert_type, get_args, get_type_hints

import pytest

import quiremq
from quiremq import Job, QuireError, Topic

if TYPE_CHECKING:
    from fractions import Fraction


@dataclass
class Order:
    price: Decimal


type OrderJob = Job[Order]


@pytest.mark.parametrize("module", [quiremq, quiremq.aio])
def test_the_annotations_of_public_names_can_be_evaluated(module: Any) -> None:
    public = [getattr(module, name) for name in module.__all__]
    classes = [each for each in public if inspect.isclass(each)]
    methods = [member for each in classes for name, member in vars(each).items() if not name.startswith("_")]
    functions = [each for each in public + methods if inspect.isfunction(each)]
    assert len(functions) > 15
    for each in classes + functions:
        get_type_hints(each)


@pytest.mark.parametrize("generic", [Job, Topic, quiremq.Record, quiremq.Serializer, quiremq.aio.Topic])
def test_a_generic_class_takes_a_type_and_can_be_pickled_with_it(generic: Any) -> None:
    assert get_args(pickle.loads(pickle.dumps(generic[Order]))) == (Order,)


def test_the_type_checker_knows_what_a_typed_serializer_reads() -> None:
    serializer = quiremq.typed(list[Order] | None)
    read = assert_type(serializer.deserialize(b'[{"price": "9.90"}]'), list[Order] | None)
    assert read == [Order(Decimal("9.90"))]


def test_a_handler_may_name_a_class_that_only_the_type_checker_imports(topic: Topic[Any]) -> None:
    def handle(job: Job[Fraction]) -> str:
        return "done"

    topic.work("g", handle, keep_finished=600)
    assert topic.result("g", topic.send(1)) == "done"


def test_an_alias_selects_the_type_of_a_queue() -> None:
    @quiremq.App().queue("orders")
    def charge(job: OrderJob) -> None: ...

    with pytest.raises(QuireError, match=r"INVALID_FIELD.*no Order"):
        charge.send("nine euros")  # type: ignore[arg-type]


def test_the_package_works_without_its_optional_libraries() -> None:
    program = """
import sys
sys.modules["opentelemetry"] = sys.modules["gevent"] = None
import quiremq
quiremq.connect(lazy=True)
try: quiremq.connect(lazy=True, tracing=True)
except quiremq.QuireError as error: print(error)
"""
    output = subprocess.run([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True, check=True).stdout
    assert output == "INVALID_SETTING: tracing is True; install the package opentelemetry-api\n"
