"""Values, keys, results and errors mean the same in both clients."""

import json
import subprocess
from pathlib import Path
from typing import Any

import quiremq
from quiremq import _proto as pb
from quiremq._errors import from_status

STRINGS = ["", "text", "7", " 7 ", "07", "null", "NaN", "-Infinity", '"quoted"', "{", "[1]", "é😀", "\ud83d", "\ufeff1"]
VALUES: list[Any] = [*STRINGS, None, True, 0, -1.5, 2**53 - 1, [], {}, {"a": [None, "é\n\ud83d"]}]
BINARY = b"\xff\x00"


def test_both_clients_understand_each_other(broker: str, quire: quiremq.Client) -> None:
    topic, jobs = quire.topic("shared"), quire.topic("shared.jobs")
    topic.create(partitions=7)
    jobs.create(partitions=5)
    values: list[Any] = [*VALUES, BINARY]
    keys = ["é" * (at % 3) + "k" * at for at in range(len(values))]
    places = [topic.send(value, key=keys[at], headers={"at": str(at)}) for at, value in enumerate(values)]
    jobs.work("python", lambda job: {"double": 2 * job.value["n"]}, keep_finished=600, attempts=1)
    jobs.send({"n": "é"}, job_id="from-python")

    program = ["node", str(Path(__file__).with_name("typescript.mjs")), broker, topic.name, json.dumps(VALUES)]
    theirs = json.loads(subprocess.run(program, stdout=subprocess.PIPE, check=True).stdout)

    assert theirs["read"] == [{"value": v, "key": k} for v, k in zip([*VALUES, [*BINARY]], keys, strict=True)]
    records = list(topic.read(follow=False))
    for at, value in enumerate(values):
        ours, twin = (record for record in records if record.headers == [("at", str(at).encode())])
        assert (twin.value, twin.raw_value, twin.partition) == (value, ours.raw_value, places[at].partition)
    assert theirs["result"] == {"double": 4}
    assert theirs["failure"].startswith("JOB_FAILED") and theirs["failure"].endswith("KeyError: 'n'")
    assert jobs.result("typescript", "from-python") == {"echo": {"n": "é"}}
    assert jobs.send(1, job_id="from-typescript").duplicate_of is not None

    for reason, code, retry in theirs["reasons"]:
        info = pb.Any(type_url="type/google.rpc.ErrorInfo", value=pb.ErrorInfo(reason=reason).SerializeToString())
        error = from_status(pb.Status(code=code, details=[info]))
        # No broker sends TABLE_FULL.
        assert (error.reason, error.is_retryable) == (reason, retry != "never" or reason == "TABLE_FULL")
