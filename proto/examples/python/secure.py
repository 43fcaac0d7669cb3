"""Logs in over TLS.

The arguments are the address of a broker and the file of its authority. QUIRE_TOKEN contains an API token.
"""

import os
import pathlib
import sys

import grpc
from quire.v1 import security_pb2, security_pb2_grpc

tls = grpc.ssl_channel_credentials(pathlib.Path(sys.argv[2]).read_bytes())
token = grpc.access_token_call_credentials(os.environ["QUIRE_TOKEN"])

with grpc.secure_channel(sys.argv[1], grpc.composite_channel_credentials(tls, token)) as channel:
    caller = security_pb2_grpc.SecurityServiceStub(channel).GetCaller(security_pb2.GetCallerRequest(), timeout=10)
    print(f"logged in as {caller.user} with a {caller.credential}")
