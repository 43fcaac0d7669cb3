"""The errors of the client, and their conversion from gRPC. The reasons are those of the TypeScript client."""

import re
from collections.abc import Mapping
from typing import override

import grpc
from google.protobuf.message import DecodeError

from . import _proto as pb

_Code = grpc.StatusCode
_CODES = {code.value[0]: code for code in _Code}
_RETRYABLE_CODES = {_Code.UNAVAILABLE, _Code.DEADLINE_EXCEEDED, _Code.RESOURCE_EXHAUSTED}
_RETRYABLE_REASONS = {
    "NOT_LEADER",
    "STALE_TERM",
    "NOT_COORDINATOR",
    "RECONFIGURATION_IN_PROGRESS",
    "CONFLICT",
    "EARLIER_BATCH_REFUSED",
}
_REASONS_WITHOUT_DETAILS = {
    _Code.DEADLINE_EXCEEDED: "DEADLINE",
    _Code.INVALID_ARGUMENT: "INVALID_FIELD",
    _Code.UNIMPLEMENTED: "UNSUPPORTED",
    _Code.RESOURCE_EXHAUSTED: "THROTTLED",
    _Code.UNAUTHENTICATED: "CREDENTIALS_REFUSED",
    _Code.PERMISSION_DENIED: "PERMISSION_DENIED",
}
# gRPC reports a refused certificate only in its message. A connection that breaks during the handshake does not match.
_TLS_FAILURE = re.compile(r"SSL_ERROR_SSL|CERTIFICATE_VERIFY_FAILED|is not in peer certificate|Hostname Verification")
_TLS_PROBLEMS = [
    ("is not in peer certificate|Hostname Verification", "the broker's certificate is for another name"),
    ("certificate has expired", "the broker's certificate has expired"),
    ("CERTIFICATE_VERIFY_FAILED", "the broker's certificate is not trusted"),
    ("WRONG_VERSION_NUMBER", "the broker does not use TLS on this port"),
]
_FAILURES = [
    ("Connection refused", "no connection to the broker could be made: nothing listens at its address"),
    ("DNS resolution failed|errors resolving", "no connection to the broker could be made: its host name is not known"),
    ("failed to connect", "no connection to the broker could be made"),
    ("(?i)ping timeout", "the broker has stopped answering (silence_timeout)"),
]
# The fields of the protocol whose options have other names, apart from the path of their message.
_OPTIONS = {
    "deduplicate_ms": "deduplicate",
    "delay_ms": "delay",
    "deliver_at_ms": "deliver_at",
    "expires_at_ms": "expires_at",
    "failures_max": "attempts",
    "keep_finished_ms": "keep_finished",
    "every_ms": "every",
    "lost_leases_max": "lost_leases",
    "rate_period_ms": "rate_period",
    "tenant_rate_period_ms": "tenant_rate_period",
    "retention_ms": "retention",
    "retry_delay_ms_max": "retry_delay_max",
    "retry_delay_ms_min": "retry_delay_min",
    "offsets": "start",
    "partition": "a partition",
    "jobs": "job",
}
_FIELD = re.compile(r"(?:[\w\[\]]+\.)*(\w+)(?:\[\d+\])?(?: and (\w+))?(?= )")


class QuireError(Exception):
    """A refusal or failure. `reason` is a stable code, such as "TOPIC_NOT_FOUND"; `details` has the values involved."""

    def __init__(self, reason: str, message: str, details: Mapping[str, str] | None = None) -> None:
        super().__init__(reason, message)
        self.reason = reason
        self.message = message
        self.details = dict(details or {})
        self.is_retryable = False
        """Whether the failure may be transient. The client has already retried until its timeout."""
        self.retry_after = 0.0
        """The pause in seconds that the broker has asked for."""
        self._may_be_carried_out = reason in ("WRITE_OUTCOME_UNKNOWN", "BROKER_UNREACHABLE", "DEADLINE")

    @override
    def __str__(self) -> str:
        return f"{self.reason}: {self.message}"


def transient(reason: str, message: str) -> QuireError:
    error = QuireError(reason, message)
    error.is_retryable = True
    return error


def client_closed() -> QuireError:
    return QuireError("CANCELLED", "the client is closed; connect again")


def connection_lost(address: str) -> QuireError:
    return transient("BROKER_UNREACHABLE", f"{address}: the connection to the broker was lost")


def _with_option_names(message: str) -> str:
    """Renames the one or two fields at the start of a refusal. The rest may quote the user's text."""
    if (match := _FIELD.match(message)) is None:
        return message
    names = " and ".join(_OPTIONS.get(field, field) for field in match.groups() if field)
    rest = message[match.end() :]
    has_other_unit = match[1] in _OPTIONS and "_ms" in match[1] and re.match(r" is -?\d+;", rest)
    return f"{names} in milliseconds{rest}" if has_other_unit else names + rest


def from_status(status: pb.Status) -> QuireError:
    code = _CODES.get(status.code, _Code.UNKNOWN)
    error = QuireError(_REASONS_WITHOUT_DETAILS.get(code, "INTERNAL"), status.message)
    for detail in status.details:
        if detail.type_url.endswith("/google.rpc.ErrorInfo"):
            info = pb.ErrorInfo.FromString(detail.value)
            field = info.metadata.get("field") or info.metadata.get("setting")
            names_field = field is not None and status.message.startswith(field)
            message = _with_option_names(status.message) if names_field else status.message
            if info.reason == "RESULT_NOT_KEPT":
                message = message.replace("keepFinished", "keep_finished")
            error = QuireError(info.reason, message, info.metadata)
        elif detail.type_url.endswith("/google.rpc.RetryInfo"):
            delay = pb.RetryInfo.FromString(detail.value).retry_delay
            error.retry_after = delay.seconds + delay.nanos / 1e9
    error.is_retryable = code in _RETRYABLE_CODES or error.reason in _RETRYABLE_REASONS
    return error


def _describe(code: grpc.StatusCode, text: str) -> str:
    """Puts a failure that gRPC itself reports into words for users. Keeps the explanation of a broker or a proxy."""
    if text.startswith("wrong port: "):
        return text
    if code == _Code.DEADLINE_EXCEEDED:
        return "the broker did not answer in time"
    if code == _Code.UNIMPLEMENTED:
        return "the broker does not implement the request"
    if sizes := re.search(r"larger than max \((\d+) vs\. (\d+)\)", text):
        return f"a message has {sizes[1]} bytes; the limit is {sizes[2]}"
    if status := re.search(r"http2 header with status: (\d+)", text):
        return f"the answer has the HTTP status {status[1]}; check the address and any proxy"
    if code in _REASONS_WITHOUT_DETAILS:
        return text
    return next(
        (said for pattern, said in _FAILURES if re.search(pattern, text)), "the connection to the broker was lost"
    )


def from_grpc(failure: grpc.aio.AioRpcError, address: str) -> QuireError:
    details = (failure.trailing_metadata() or grpc.aio.Metadata()).get("grpc-status-details-bin")
    if isinstance(details, bytes):
        try:
            return from_status(pb.Status.FromString(details))
        except DecodeError:
            pass  # The status code below still describes the failure.
    text = failure.details() or ""
    if _TLS_FAILURE.search(text):
        problem = next(
            (said for pattern, said in _TLS_PROBLEMS if re.search(pattern, text)), "the handshake has failed"
        )
        message = f"{address}: TLS cannot be established: {problem}; check the `tls` option"
        return QuireError("TLS_FAILED", message, {"address": address})
    message = f"{address}: {_describe(failure.code(), text)}"
    # A reset stream can have any of the codes UNAVAILABLE, CANCELLED, INTERNAL and UNKNOWN.
    error = QuireError(_REASONS_WITHOUT_DETAILS.get(failure.code(), "BROKER_UNREACHABLE"), message)
    error.is_retryable = error.reason in ("BROKER_UNREACHABLE", "DEADLINE", "THROTTLED")
    error._may_be_carried_out = True
    return error
