"""A cluster below feature level 11 is refused before the client sends it anything else."""

from concurrent.futures import ThreadPoolExecutor
from typing import Any, override

import grpc
import pytest
from cluster import PATIENCE_SECONDS

import quiremq
from quiremq import _proto as pb


class OldBroker(grpc.GenericRpcHandler):
    """Answers every request with metadata that has the given level."""

    def __init__(self, level: int) -> None:
        self.methods: list[str] = []
        self._answer = pb.GetMetadataResponse(metadata=pb.Metadata(feature_level=level, controller_node_id=1))

    @override
    def service(self, handler_call_details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler[Any, Any]:
        self.methods.append(handler_call_details.method)
        return grpc.unary_unary_rpc_method_handler(lambda *_: self._answer.SerializeToString())


@pytest.mark.parametrize(("level", "shown", "lazy"), [(0, "1 or 2", False), (10, "10", False), (10, "10", True)])
def test_the_first_answer_of_an_old_cluster_ends_the_connection(level: int, shown: str, lazy: bool) -> None:
    old = OldBroker(level)
    with ThreadPoolExecutor(1) as threads:
        server = grpc.server(threads, [old])
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        try:
            with (
                pytest.raises(quiremq.QuireError, match=f"has feature level {shown}, .*upgrade the cluster") as caught,
                quiremq.connect(address, timeout=PATIENCE_SECONDS, lazy=lazy) as quire,
            ):
                quire.topic("orders").create()
        finally:
            server.stop(None).wait()
    assert caught.value.reason == "FEATURE_LEVEL_UNSUPPORTED"
    assert old.methods == ["/quire.v1.ClusterService/GetMetadata"]
